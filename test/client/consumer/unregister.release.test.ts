import { ListSubscriptionsByTopicCommand } from "@aws-sdk/client-sns";
import { GetQueueAttributesCommand } from "@aws-sdk/client-sqs";
import { describe, expect, test, vi } from "vitest";
import { createDynamoStateStore } from "../../../aws/dynamodb/state-store.ts";
import type { SpanMqMessage } from "../../../client/index.ts";
import { longWait } from "../../support/eventually.ts";
import { twoRegions, useEmulatedNetwork } from "../test-network.ts";

const { clients, connectTo, running } = useEmulatedNetwork(twoRegions());

/** Counts a queue's routing candidates in us: local private queues, and eu if it has demand. */
async function countCandidates(queue: string): Promise<number | undefined> {
  const stateStore = createDynamoStateStore({
    dynamo: clients("us").dynamodb,
    table: "spanmq-test-us-sys-brain",
    now: Date.now,
  });
  return (await stateStore.read("view", "", queue))?.value.candidates.length;
}

/** Lists the queues subscribed to a topic in eu. */
async function listSubscribedQueues(topic: string): Promise<readonly string[]> {
  const TopicArn = `arn:aws:sns:eu-west-1:000000000000:spanmq-test-eu-t-${topic}`;
  const { Subscriptions = [] } = await clients("eu").sns.send(
    new ListSubscriptionsByTopicCommand({ TopicArn }),
  );
  return Subscriptions.map(({ Endpoint = "" }) => Endpoint.split(":").at(-1) ?? "");
}

function isMissing(queue: string): Promise<boolean> {
  return clients("eu")
    .sqs.send(new GetQueueAttributesCommand({ QueueUrl: `http://sqs/000000000000/${queue}` }))
    .then(
      () => false,
      ({ name }: Error) => name === "QueueDoesNotExist",
    );
}

describe.concurrent("closing", () => {
  test("a consumer or connection withdraws its demand", async () => {
    const eu = await connectTo("eu");
    const first = await eu.consume("queue://one", () => {});
    await eu.consume("queue://two", () => {});
    await eu.ready();
    expect([await countCandidates("queue://one"), await countCandidates("queue://two")]).toEqual([
      1, 1,
    ]);
    await first.close();
    await vi.waitUntil(async () => (await countCandidates("queue://one")) === 0, longWait);
    expect(await countCandidates("queue://two")).toBe(1);
    await eu.close();
    await vi.waitUntil(async () => (await countCandidates("queue://two")) === 0, longWait);
  });

  test("a subscriber removes its subscription, and the next tick removes its queue", async () => {
    const eu = await connectTo("eu");
    await eu.subscribe("topic://news", () => {});
    await eu.ready();
    const [queue = "", ...others] = await listSubscribedQueues("news");
    expect([others, await isMissing(queue)]).toEqual([[], false]);
    await eu.close();
    await vi.waitUntil(async () => (await listSubscribedQueues("news")).length === 0, longWait);
    await running().tickNow("eu");
    await vi.waitUntil(() => isMissing(queue), longWait);
  });

  test("a consumer reroutes the backlog of its private queue", async () => {
    const [us, eu] = [await connectTo("us"), await connectTo("eu")];
    const hold = Promise.withResolvers<void>();
    const localBodies: string[] = [];
    const handler = async ({ text }: SpanMqMessage): Promise<void> => {
      localBodies.push(text);
      await hold.promise;
    };
    const narrow = await us.consume("queue://narrow", handler, { prefetchSize: 1 });
    await us.ready();
    const sent = ["1", "2", "3"];
    await Promise.all(sent.map((body) => us.send("narrow", body)));
    const QueueUrl = `http://sqs/000000000000/spanmq-test-us-s-${us.id}-c1`;
    const waiting = new GetQueueAttributesCommand({
      QueueUrl,
      AttributeNames: ["ApproximateNumberOfMessages"],
    });
    await vi.waitUntil(
      async () =>
        (await clients("us").sqs.send(waiting)).Attributes?.ApproximateNumberOfMessages === "2",
      longWait,
    );

    const remoteBodies: string[] = [];
    await eu.consume("queue://narrow", ({ text }) => void remoteBodies.push(text));
    await eu.ready();
    const closing = narrow.close();
    hold.resolve();
    await closing;
    await vi.waitUntil(async () => (await countCandidates("queue://narrow")) === 1, longWait);
    // A later tick restarts a drain that was throttled.
    const arrived = async (): Promise<boolean> => {
      await running().tickNow("us");
      return remoteBodies.length === 2;
    };
    await vi.waitUntil(arrived, { ...longWait, interval: 1_000 });
    expect(localBodies).toHaveLength(1);
    expect([...localBodies, ...remoteBodies].toSorted()).toEqual(sent);
  });
});
