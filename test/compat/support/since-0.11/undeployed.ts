import { expect } from "vitest";
import { waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import type { ReleasedInput } from "../released-input.ts";
import {
  expectOriginalIds,
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
} from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

/** Leaves a message that waits at `eu` for the deployment that declares its queue. */
export const undeployedScenario: Scenario = {
  name: "undeployed",
  claim: "a peer's message waits until the broker's deployment declares its queue",
  configuration: configure(["jobs", "news.sport"]),
  firstDeployments: { eu: configure([]) },
  start,
  finish,
};

/** The link forwards `news.>` without demand, and `eu` cannot create those queues. */
function configure(queues: string[]): ReleasedInput {
  const consumers = [{ destination: "queue://jobs" }];
  return {
    ...configurePair({ queues, consumers }, { queues, autoCreateDestinations: ["queue://jobs"] }),
    links: [{ link: "us -> eu", staticallyIncludedDestinations: ["queue://news.>"] }, "eu -> us"],
  };
}

async function start(network: SteppedNetwork): Promise<SentIds> {
  const producer = await network.connect("us");
  const waiting = await producer.send("news.sport", "waiting");
  await network.tickFor(2);
  return { waiting };
}

async function finish(network: SteppedNetwork, ids: SentIds): Promise<void> {
  await network.tickFor(3);
  expect(network.telemetry).toContainEqual(expect.objectContaining({ reason: "not-declared" }));
  await network.deploy("eu", "Update");
  await network.tickFor(3);
  const { inbox } = await startConsumers(network, "eu", ["news.sport"]);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  expect(listTexts(inbox)).toEqual({ "news.sport": ["waiting"] });
  expectOriginalIds(Object.values(inbox).flat(), ids);
}
