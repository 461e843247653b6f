import { expect } from "vitest";
import { collectInto, waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import {
  expectOriginalIds,
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
  upgradeBrokers,
} from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const common = { queues: ["clicks", "jobs"], topics: ["news"] };
const consumers = [{ destination: "queue://jobs", worker: true }];

/** Leaves a worker's backlog, a message without a consumer, and a topic's grouped messages. */
export const editionScenario: Scenario = {
  name: "edition",
  claim: "the edition's messages reach a container worker and a durable subscriber",
  configuration: {
    ...configurePair(common, { ...common, consumers }),
    edition: 2026,
    defaults: { policy: { direct: "auto" } },
  },
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  const subscriber = await network.connect("eu");
  await network.runDuring(subscriber.subscribeDurable("news", "history", () => {}));
  await network.runDuring(subscriber.close());
  await network.runFor(4);
  const producer = await network.connect("us");
  const job = await producer.send("jobs", "job");
  const click = await producer.send("clicks", "click");
  const routed = await producer.publish("news", "routed");
  await network.runFor(4);
  const unread = await producer.publish("news", "unread");
  return { job, click, routed, unread };
}

async function finish(network: SteppedNetwork, ids: SentIds): Promise<void> {
  await upgradeBrokers(network);
  const { inbox } = await startConsumers(network, "eu", ["clicks", "jobs"]);
  const subscriber = await network.connect("eu");
  await network.runDuring(
    subscriber.subscribeDurable("news", "history", collectInto(inbox, "news")),
  );
  await network.runFor(4);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  expect(listTexts(inbox)).toEqual({
    clicks: ["click"],
    jobs: ["job"],
    news: ["routed", "unread"],
  });
  expectOriginalIds(Object.values(inbox).flat(), ids);
}
