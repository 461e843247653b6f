import { expect } from "vitest";
import { collectInto, type Inbox, waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import { listTexts, type Scenario, type SentIds, upgradeBrokers } from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

/** Leaves both kinds of shared subscription, each with an approved member and an unread message. */
export const sharedScenario: Scenario = {
  name: "shared",
  claim: "a new member of a shared subscription receives its unread messages",
  configuration: configurePair({ topics: ["prices"], deployment: { restrictConsumers: true } }),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  await joinSubscriptions(network);
  await publish(network, "before");
  return {};
}

async function finish(network: SteppedNetwork): Promise<void> {
  await upgradeBrokers(network);
  await publish(network, "after");
  const inbox = await joinSubscriptions(network);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  expect(listTexts(inbox)).toEqual({ history: ["after", "before"], cache: ["after", "before"] });
}

async function joinSubscriptions(network: SteppedNetwork): Promise<Inbox> {
  const inbox: Inbox = {};
  const member = await network.connect("eu");
  await network.runDuring(
    member.subscribeDurable("prices", "history", collectInto(inbox, "history"), { shared: true }),
  );
  await network.runDuring(
    member.subscribe("prices", collectInto(inbox, "cache"), { shared: "cache" }),
  );
  await network.runFor(4);
  return inbox;
}

async function publish(network: SteppedNetwork, text: string): Promise<void> {
  const publisher = await network.connect("us");
  await publisher.publish("prices", text);
  await network.runFor(2);
}
