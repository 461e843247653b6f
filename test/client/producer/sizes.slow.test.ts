import { PublishCommand } from "@aws-sdk/client-sns";
import {
  GetQueueAttributesCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { beforeAll, describe, expect, test, vi } from "vitest";
import type { Client, SpanMqMessage } from "../../../client/index.ts";
import { longWait } from "../../support/eventually.ts";
import { twoRegions, useEmulatedNetwork } from "../test-network.ts";

const { clients, connectTo, running } = useEmulatedNetwork(twoRegions({ queues: ["straight"] }));

const maxQueueBytes = 1_016 * 1_024;
const maxTopicBytes = 240 * 1_024;
/** Space for a plain producer's `destination` attribute. */
const attributeBytes = 64;

const consumed = [
  "queue://large",
  "topic://large",
  "queue://plain",
  "queue://straight",
  "topic://brimful",
];
/** The length of the first message of each destination that eu consumes. */
const receivedSizes = new Map<string, Promise<number>>();
let us: Client;

// The brokers and emulators share this thread. If the tests started their own consumers, control
// would have to start the links and serve all of them at once, within the client's timeout.
beforeAll(async () => {
  expect(await running().waitForRouting(longWait.timeout)).toEqual([]);
  us = await connectTo("us");
  const eu = await connectTo("eu");
  for (const destination of consumed) {
    const { promise: size, resolve } = Promise.withResolvers<number>();
    receivedSizes.set(destination, size);
    const handler = ({ text }: SpanMqMessage) => resolve(text.length);
    await (destination.startsWith("topic")
      ? eu.subscribe(destination, handler)
      : eu.consume(destination, handler));
  }
  await eu.ready({ timeout: longWait.timeout });
});

/** Returns the message size that a rejected send's error reports. */
async function readRejectedSize(sending: Promise<string>): Promise<number> {
  const { message } = await sending.then(
    () => new Error("the send was accepted"),
    (error: Error) => error,
  );
  expect(message).toContain('set "largeMessages": true');
  return Number(/has (\d+) bytes/.exec(message)?.[1]);
}

function queueUrl(broker: string, queue: string): string {
  return `http://sqs/000000000000/spanmq-test-${broker}-${queue}`;
}

/** Sends `size` characters to a queue in us with the plain SDK. */
function sendPlain(queue: string, size: number, destination: string) {
  return clients("us").sqs.send(
    new SendMessageCommand({
      QueueUrl: queueUrl("us", queue),
      MessageBody: "x".repeat(size),
      MessageAttributes: { destination: { DataType: "String", StringValue: destination } },
    }),
  );
}

describe.concurrent("C20: a message near the limit", () => {
  test.for([
    { destination: "queue://large", largest: maxQueueBytes },
    { destination: "topic://large", largest: maxTopicBytes },
  ])(
    "of $destination arrives intact, and one more byte is rejected at the sender",
    async ({ destination, largest }) => {
      const send = (length: number) =>
        destination.startsWith("topic")
          ? us.publish(destination, "x".repeat(length))
          : us.send(destination, "x".repeat(length));
      const header = (await readRejectedSize(send(largest))) - largest;
      expect(await readRejectedSize(send(largest - header + 1))).toBe(largest + 1);
      await send(largest - header);
      expect(await receivedSizes.get(destination)).toBe(largest - header);
    },
  );

  test("can still be dead-lettered when it expires", async () => {
    const problems: Error[] = [];
    const eu = await connectTo("eu", problems);
    const send = (length: number) => eu.send("late", "x".repeat(length), { timeToLive: 8_000 });
    let length = 2 * maxQueueBytes - (await readRejectedSize(send(maxQueueBytes)));
    while (!(await send(length).catch(() => false))) length -= 1_024;
    const expiredAt = Date.now() + 8_500;
    await vi.waitUntil(() => Date.now() > expiredAt, longWait);
    const dead: number[] = [];
    await eu.consume("queue://late", () => {});
    await eu.consume("queue://ActiveMQ.DLQ", ({ text }) => dead.push(text.length));
    await vi.waitUntil(() => dead.length + problems.length > 0, longWait);
    expect([problems.map(({ cause }) => String(cause)), dead]).toEqual([[], [length]]);
  });

  test("of the ingress arrives intact from a plain producer, and a larger one is rejected", async () => {
    await expect(sendPlain("sys-ingress", maxQueueBytes, "queue://plain")).rejects.toThrow(
      "shorter than",
    );
    await sendPlain("sys-ingress", maxQueueBytes - attributeBytes, "queue://plain");
    expect(await receivedSizes.get("queue://plain")).toBe(maxQueueBytes - attributeBytes);
  });

  test("sent directly to a queue is forwarded only if its header fits", async () => {
    await sendPlain("q-straight", 1_024 * 1_024 - attributeBytes, "queue://straight");
    await sendPlain("q-straight", maxQueueBytes, "queue://straight");
    await running().tickNow("us");
    expect(await receivedSizes.get("queue://straight")).toBe(maxQueueBytes);
    const depth = new GetQueueAttributesCommand({
      QueueUrl: queueUrl("us", "q-straight"),
      AttributeNames: ["ApproximateNumberOfMessages"],
    });
    const readDepth = async () =>
      (await clients("us").sqs.send(depth)).Attributes?.ApproximateNumberOfMessages;
    await vi.waitUntil(async () => (await readDepth()) === "1", longWait);
  });

  test("is dead-lettered if its header makes it too large for the remote topic", async () => {
    const Message = "x".repeat(256 * 1_024); // The emulator enforces only the default SNS limit.
    await clients("us").sns.send(
      new PublishCommand({
        TopicArn: "arn:aws:sns:us-east-1:000000000000:spanmq-test-us-t-brimful",
        Message,
      }),
    );
    const deadLetters = new ReceiveMessageCommand({
      QueueUrl: queueUrl("eu", "sys-dead-letters"),
      MessageAttributeNames: ["All"],
      WaitTimeSeconds: 1,
    });
    const receive = async () => (await clients("eu").sqs.send(deadLetters)).Messages?.[0];
    const deadLetter = await vi.waitUntil(receive, longWait);
    expect(deadLetter.Body?.length).toBe(Message.length);
    expect(
      JSON.parse(deadLetter.MessageAttributes?.["SpanMQ.deadLetter"]?.StringValue ?? "{}").reason,
    ).toBe("too-large");
  });
});
