import { expect } from "vitest";
import { waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import {
  expectOriginalIds,
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
  storeConfigurations,
} from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const common = {
  queues: ["clicks"],
  destinationPolicies: [{ destination: "queue://clicks", direct: true }],
};

/** Leaves a direct route, a message that took it, and one that fell back to the ingress queue. */
export const directScenario: Scenario = {
  name: "direct",
  claim: "a client takes the stored direct route, and direct messages keep their ids",
  configuration: configurePair(common, {
    ...common,
    consumers: [{ destination: "queue://clicks" }],
  }),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  const producer = await network.connect("us", { onProblem: () => {} });
  const direct = await producer.send("clicks", "direct");
  network.failingQueues.set(/q-clicks$/, "inDoubt");
  const fallback = await producer.send("clicks", "fallback");
  return { direct, fallback };
}

async function finish(network: SteppedNetwork, ids: SentIds): Promise<void> {
  await storeConfigurations(network);
  // Control has not run yet, so the route comes from the stored view.
  const producer = await network.connect("us");
  const stored = await producer.send("clicks", "stored route");
  await network.runFor(4);
  await network.tick();
  const upgraded = await producer.send("clicks", "upgraded route");
  const directSends = network.calls.filter(
    ({ accessKeyId, action, input }) =>
      accessKeyId.includes("application") &&
      action.startsWith("SendMessage") &&
      String(input.QueueUrl).endsWith("-eu-q-clicks"),
  );
  expect(directSends).toHaveLength(2);

  const { inbox } = await startConsumers(network, "eu", ["clicks"]);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  expect(listTexts(inbox).clicks).toEqual(["direct", "fallback", "stored route", "upgraded route"]);
  const allIds = { ...ids, "stored route": stored, "upgraded route": upgraded };
  expectOriginalIds(Object.values(inbox).flat(), allIds);
}
