import {
  CreateQueueCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SetQueueAttributesCommand,
} from "@aws-sdk/client-sqs";
import { describe, expect, test, vi } from "vitest";
import { countQueueMessages } from "../../aws/sqs/depths.ts";
import type { SendOptions } from "../../client/index.ts";
import { useNetwork } from "../client/test-network.ts";
import { eventually, longWait } from "../support/eventually.ts";
import { subscriberQueues, waitForIdleNetwork } from "../support/idle-network.ts";
import { runsReleaseTests } from "../support/release-only.ts";

const declared = {
  queues: ["owned.fifo", "poisoned.fifo", "moved.fifo"],
  topics: ["prices.fifo"],
};
const { clients, connectTo, running } = useNetwork(
  {
    network: "test",
    bestEffortFifoQueues: declared.queues,
    brokers: {
      us: {
        ...{ region: "us-east-1", subscriptionGrace: 0, ...declared },
        networkConnectors: [{ name: "us-eu", to: "eu", duplex: true }],
      },
      eu: { region: "eu-west-1", subscriptionGrace: 0, ...declared },
    },
  },
  ["throttling"],
);

const groups = ["1", "2", "3"];
/** `1a` is the first message of group 1. */
const messages = ["a", "b", "c", "d", "e"].flatMap((letter) =>
  groups.map((group) => group + letter),
);
const inOrder = Object.fromEntries(
  groups.map((group) => [group, messages.filter((message) => message.startsWith(group))]),
);

function byGroup(texts: readonly string[]) {
  return Object.fromEntries(Map.groupBy(texts, ([group = ""]) => group));
}

/** Sends sequentially, to fix the order within each group. */
async function sendAll(
  send: (destination: string, text: string, options: SendOptions) => Promise<string>,
  destination: string,
): Promise<void> {
  for (const text of messages) await send(destination, text, { groupId: text.slice(0, 1) });
}

describe("FIFO destinations across a link", () => {
  test.runIf(runsReleaseTests)(
    "a group stays in order when its exclusive owner closes while the producer sends",
    async () => {
      const [us, eu] = [await connectTo("us"), await connectTo("eu")];
      const sent = Array.from({ length: 20 }, (_, n) => String(n));
      const send = async (texts: readonly string[]) => {
        for (const text of texts) await us.send("owned.fifo", text, { groupId: "g" });
      };
      const handled: string[] = [];
      const third = Promise.withResolvers<void>();
      const closing = Promise.withResolvers<void>();
      const owner = await eu.consume(
        "owned.fifo",
        async ({ text }) => {
          if (handled.push(text) < 3) return;
          third.resolve();
          await closing.promise;
        },
        { exclusive: true, priority: 1 },
      );
      await eu.consume("owned.fifo", ({ text }) => handled.push(text), { exclusive: true });
      await eu.ready();
      await Promise.all([send(sent.slice(0, 10)), third.promise]);
      const closed = owner.close();
      closing.resolve();
      await Promise.all([closed, send(sent.slice(10))]);
      await eventually(() => handled.length).toBeGreaterThanOrEqual(sent.length);
      await waitForIdleNetwork(running(), /-q-owned/);
      expect(handled).toEqual(sent);
      await eu.close();
    },
  );

  test.runIf(runsReleaseTests)(
    "a consumer with default options does not read a backlog ahead of a peer's earlier messages",
    async () => {
      const [us, eu] = [await connectTo("us"), await connectTo("eu")];
      const sent = Array.from({ length: 20 }, (_, n) => String(n));
      const handled: string[] = [];
      const closing = Promise.withResolvers<void>();
      const former = await eu.consume("moved.fifo", async ({ text }) => {
        handled.push(text);
        await closing.promise;
      });
      await eu.ready();
      for (const text of sent.slice(0, 10)) await us.send("moved.fifo", text, { groupId: "g" });
      const ingress = "http://sqs/000000000000/spanmq-test-us-sys-ingress.fifo";
      await eventually(() => countQueueMessages(clients("us").sqs, ingress)).toBe(0);
      await eventually(() => handled).toEqual(["0"]);
      // These stand for the part of a backlog that has not crossed the link yet.
      for (const text of sent.slice(10))
        await clients("us").sqs.send(
          new SendMessageCommand({
            QueueUrl: "http://sqs/000000000000/spanmq-test-us-q-moved.fifo",
            MessageBody: text,
            MessageGroupId: "g",
            MessageDeduplicationId: text,
          }),
        );
      const closed = former.close();
      closing.resolve();
      await closed;
      await us.consume("moved.fifo", ({ text }) => handled.push(text));
      await eventually(() => handled.length).toBeGreaterThanOrEqual(sent.length);
      await waitForIdleNetwork(running(), /-q-moved/);
      expect(handled).toEqual(sent);
      await Promise.all([us.close(), eu.close()]);
    },
  );

  test("a FIFO topic's groups reach local and remote subscribers in order, each message once", async () => {
    const [us, eu] = [await connectTo("us"), await connectTo("eu")];
    const received: Record<"us" | "eu", string[]> = { us: [], eu: [] };
    await us.subscribe("prices.fifo", ({ text }) => received.us.push(text));
    await eu.subscribe("prices.fifo", ({ text }) => received.eu.push(text));
    await Promise.all([us.ready(), eu.ready()]);
    await sendAll(us.publish, "prices.fifo");
    await eventually(() => received.eu.length).toBeGreaterThanOrEqual(messages.length);
    await waitForIdleNetwork(running(), subscriberQueues);
    expect([byGroup(received.us), byGroup(received.eu)]).toEqual([inOrder, inOrder]);
    await Promise.all([us.close(), eu.close()]);
  });

  test("C06: a poison message blocks only its own group, until it is dead-lettered", async () => {
    const { sqs } = clients("eu");
    const queueUrl = (name: string) => `http://sqs/000000000000/${name}`;
    await sqs.send(
      new CreateQueueCommand({ QueueName: "letters.fifo", Attributes: { FifoQueue: "true" } }),
    );
    const RedrivePolicy = JSON.stringify({
      deadLetterTargetArn: "arn:aws:sqs:eu-west-1:000000000000:letters.fifo",
      maxReceiveCount: 3,
    });
    await sqs.send(
      new SetQueueAttributesCommand({
        QueueUrl: queueUrl("spanmq-test-eu-q-poisoned.fifo"),
        Attributes: { RedrivePolicy, VisibilityTimeout: "4" },
      }),
    );
    const [us, eu] = [await connectTo("us"), await connectTo("eu")];
    const handled: string[] = [];
    await eu.consume("poisoned.fifo", async ({ text }) => {
      handled.push(text);
      if (text !== "2b") return;
      // The last failure unblocks the group, so it waits until another group has finished.
      const isLastDelivery = handled.filter((each) => each === text).length === 3;
      if (isLastDelivery) await vi.waitUntil(() => handled.includes("1e"), longWait);
      throw new Error("poison");
    });
    await eu.ready();
    await sendAll(us.send, "poisoned.fifo");
    await eventually(() => handled.filter((text) => text.endsWith("e")).toSorted()).toEqual([
      "1e",
      "2e",
      "3e",
    ]);
    expect(byGroup(handled)).toEqual({ ...inOrder, 2: ["2a", "2b", "2b", "2b", "2c", "2d", "2e"] });
    expect(handled.indexOf("1e")).toBeLessThan(handled.indexOf("2c"));
    const { Messages = [] } = await sqs.send(
      new ReceiveMessageCommand({ QueueUrl: queueUrl("letters.fifo"), MaxNumberOfMessages: 10 }),
    );
    expect(Messages.map(({ Body }) => Body)).toEqual(["2b"]);
    await eu.close();
  });
});
