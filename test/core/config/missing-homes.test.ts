import { parse } from "jsonc-parser";
import { expect, test } from "vitest";
import { renderProject } from "../../../cli/project/project-template.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { aNetwork, listFaults, parseValidNetwork } from "./parse.ts";

const name = "orders.fifo";
const queues = [name];
const wildcardHome = { destination: "queue://>", home: "us" };
const refusal = expect.stringMatching(/^`brokers.\w+` .*: queue:..orders.fifo has no home/);
const bridge = {
  name: "feed",
  qualityOfServiceMode: "DUPLICATES_OK",
  source: { broker: "us", destination: "queue://in" },
  target: { broker: "us", destination: `queue://${name}` },
};

test.for([
  { queue: "of one broker", us: { queues } },
  { queue: "of all brokers, once", rest: { defaults: { queues } } },
  { queue: "that only a consumer declares", us: { consumers: [{ destination: name }] } },
  { queue: "that only a bridge declares", rest: { jmsBridges: [bridge] } },
  { queue: "that no filter matches", us: { queues }, rest: { bestEffortFifoQueues: ["logs.>"] } },
  {
    queue: "that only one broker removes",
    us: { queues: [{ name, removed: true }] },
    rest: { defaults: { queues } },
  },
])("refuses a FIFO queue $queue", ({ us, rest }) => {
  expect(listFaults(aNetwork(us, rest))).toEqual([refusal]);
});

test.for([
  { what: "a home from a wildcard policy", us: { queues, destinationPolicies: [wildcardHome] } },
  { what: "best effort by name", us: { queues }, bestEffortFifoQueues: queues },
  { what: "best effort by filter", us: { queues }, bestEffortFifoQueues: ["queue://*.fifo"] },
  { what: "a queue that is being removed", us: { queues: [{ name, removed: true }] } },
  { what: "FIFO topics and standard queues", us: { queues: ["orders"], topics: queues } },
])("accepts $what", ({ us, bestEffortFifoQueues }) => {
  expect(listFaults(aNetwork(us, { bestEffortFifoQueues }))).toEqual([]);
});

test("names a narrower policy that takes the home away", () => {
  const destinationPolicies = [wildcardHome, { destination: name, replayDelay: 5 }];
  expect(listFaults(aNetwork({ queues, destinationPolicies }))).toEqual([
    expect.stringContaining('add "home": "us" to the policy for queue://orders.fifo'),
  ]);
});

test("init's file refuses a new FIFO queue until it has the policy that the error gives", () => {
  const file = parse(renderProject(".", "network.jsonc")["network.jsonc"] ?? "");
  file.defaults.queues.push(name);
  const faults = listFaults(file);
  expect(faults).toEqual([expect.stringContaining("queue://orders.fifo has no home")]);
  file.defaults.destinationPolicies = [parse(/\{.*\}/.exec(faults.join())?.[0] ?? "")];
  expect(listFaults(file)).toEqual([]);
});

test.for(["orders", "topic://prices.fifo", "a.fifo,b"])(
  "bestEffortFifoQueues refuses %s",
  (entry) => {
    expect(listFaults(aNetwork({}, { bestEffortFifoQueues: [entry] }))).toEqual([
      expect.stringContaining("must be a queue whose name ends in .fifo"),
    ]);
  },
);

test("bestEffortFifoQueues does not change the stored configuration, even of a listed queue with a home", () => {
  const us = {
    queues: [name, "logs.fifo"],
    destinationPolicies: [{ destination: name, home: "us" }],
  };
  const store = (rest: object): string =>
    JSON.stringify(getBrokerConfig(parseValidNetwork(aNetwork(us, rest)), brokerId("us")));
  expect(store({ bestEffortFifoQueues: [">"] })).toBe(
    store({ bestEffortFifoQueues: ["logs.fifo"] }),
  );
});
