import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Client, connect } from "../../../client/index.ts";
import { type LocalNetwork, startNetwork } from "../../../local/index.ts";
import { longWait } from "../../support/eventually.ts";

const cases = [
  { destination: "queue://routed", rounds: 16 },
  { destination: "queue://direct.now", rounds: 16 },
  { destination: "topic://news", rounds: 16 },
  { destination: "queue://direct.scheduled", delayMs: 1, rounds: 18 },
  { destination: "queue://allowed", rounds: 18 },
];
const lines: string[] = [];
let network: LocalNetwork;
let us: Client;

beforeAll(async () => {
  const queues = ["direct.now", "direct.scheduled"];
  const destinationPolicies = [{ destination: "queue://direct.>", direct: true }];
  network = await startNetwork(
    { network: "shop", brokers: { us: { region: "us-east-1", queues, destinationPolicies } } },
    {
      onHandlerOutput: (line) => lines.push(line),
      handlers: cases.map(({ destination }) => ({
        broker: "us",
        destination,
        module: "test/local/handlers/loop.mjs",
        ...(destination === "queue://allowed" && { recursiveLoop: "Allow" }),
      })),
    },
  );
  us = await connect({ network: "shop", broker: "us", env: network.environmentFor("us-east-1") });
});

afterAll(async () => {
  await us?.close();
  await network?.stop();
});

test.each(cases)("a handler that feeds $destination runs $rounds rounds", async (each) => {
  const { destination, delayMs, rounds } = each;
  const functionName = `local-handler-${cases.indexOf(each) + 1}`;
  const findFailure = () => network.failures().find((failure) => failure.function === functionName);
  const first = { destination, delayMs, round: 1 };
  await (destination.startsWith("topic")
    ? us.publish(destination, first)
    : us.send(destination, first));
  await vi.waitUntil(() => findFailure() || lines.includes(`${destination} 18`), longWait);
  await vi.waitUntil(() => lines.includes(`${destination} 16`), longWait);
  expect(lines.findLast((line) => line.startsWith(`${destination} `))).toBe(
    `${destination} ${rounds}`,
  );
  if (rounds === 16) expect(lines).toContainEqual(expect.stringContaining("has invoked 16 times"));
});
