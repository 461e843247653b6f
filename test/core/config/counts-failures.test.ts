import { expect, test } from "vitest";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";

function parse(consumer: object) {
  const us = { region: "us-east-1", consumers: [consumer] };
  return parseNetworkOrThrow({
    network: "n",
    bestEffortFifoQueues: [">"],
    brokers: { us },
  });
}

test.for([
  [{ destination: "topic://news", countsFailures: true }, "only to a queue or a durable"],
  [{ destination: "jobs", worker: true, countsFailures: false }, "does not apply to a worker"],
  [{ destination: "jobs", countsFailures: "yes" }, "true or false"],
] as const)("refuses the consumer %j", ([consumer, message]) => {
  expect(() => parse(consumer)).toThrow(message);
});

test.for([true, false])(
  "warns of FIFO batches only where SQS counts (countsFailures: %s)",
  (countsFailures) => {
    const { warnings } = parse({ destination: "jobs.fifo", countsFailures });
    expect(warnings.some(({ warning }) => warning === "fifo-batch")).toBe(!countsFailures);
  },
);
