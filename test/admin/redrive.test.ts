import type { Message } from "@aws-sdk/client-sqs";
import { expect, test } from "vitest";
import { listDeadLetters } from "../../admin/dead-letters/list.ts";
import { redrive } from "../../admin/dead-letters/redrive.ts";
import { toAttributes } from "../../aws/transport/codec.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { encodePack } from "../../core/message/formats/pack.ts";
import { createFakeBroker, region, type SqsInput, toNetwork } from "./fake-broker.ts";

const input = {
  network: "n",
  brokers: {
    a: {
      region,
      queues: [{ name: "uploads", entry: true }],
      consumers: [{ destination: "topic://prices", function: "Team/Ticker" }],
    },
    b: { region },
  },
  links: ["b -> a"],
  jmsBridges: [
    {
      name: "copy",
      source: { broker: "a", destination: "topic://in" },
      target: { broker: "b", destination: "out" },
      qualityOfServiceMode: "DUPLICATES_OK" as const,
    },
  ],
};
const movedFrom = { DeadLetterQueueSourceArn: `arn:aws:sqs:${region}:000000000000:spanmq-n-a-q-x` };

test.for<[string, Message]>([
  ["sys-control", withReason("control")],
  ["sys-feed", withReason("feed")],
  ["in-b-", withReason("inbound b:b-a")],
  ["s-bridge-copy", withReason("bridge copy")],
  ["sys-ingress", withReason("queue://x")],
  ["sys-ingress.fifo", withReason("queue://x.fifo")],
  ["in-b-", inEnvelopeFrom("b")],
  ["q-x", { ...withReason("control"), Attributes: movedFrom }],
])("returns a system dead letter to %s, and only then deletes it", async ([target, message]) => {
  const { calls } = await runRedrive([message]);
  expect(calls).toEqual([expect.stringContaining(`send spanmq-n-a-${target}`), "delete"]);
});

test.for<[string, Message]>([
  ["comes from a removed link", withReason("inbound gone:link")],
  ["comes from a removed bridge", withReason("bridge gone")],
  ["arrived after the start", { Attributes: { ...movedFrom, SentTimestamp: "9000000000000" } }],
])("keeps a dead letter that %s", async ([, message]) => {
  expect(await runRedrive([message])).toMatchObject({ redriven: 0, calls: ["release"] });
});

test.for([
  { reason: "redelivery-limit" },
  { reason: "redelivery-limit", subscription: "app:gone" },
  { reason: "expired", consumer: "gone/c1" },
])("does not publish a missing subscriber's dead letter to the others: %j", async (fields) => {
  const value = JSON.stringify({ ...fields, why: "failed", destination: "topic://x" });
  const letter = {
    MessageAttributes: toAttributes({ "SpanMQ.deadLetter": { type: "String", value } }),
  };
  expect(await runRedrive([letter])).toMatchObject({
    calls: ["release"],
    failed: [{ error: expect.stringContaining("--to topic://x") }],
  });
  expect(await runRedrive([letter], undefined, "topic://x")).toMatchObject({ redriven: 1 });
});

test("keeps a FIFO group whose first send gets no response", async () => {
  const message = { Attributes: { ...movedFrom, MessageGroupId: "g", SequenceNumber: "1" } };
  const { calls, failed } = await runRedrive([message, message], "send");
  expect(calls).toEqual(["send spanmq-n-a-q-x", "release"]);
  expect(failed.map(({ error }) => error).join()).toMatch(/may or may not.*earlier message/);
});

test("stops after a failed delete, and reports the possible duplicate", async () => {
  expect(await runRedrive([withReason("control")], "delete")).toMatchObject({
    redriven: 0,
    complete: false,
    failed: [{ error: expect.stringContaining("sent but not deleted") }],
  });
});

test("returns a pack to its link, and refuses to send it anywhere else", async () => {
  const { body, attributes } = encodePack([{ body: "a", attributes: {} }], "queue://x.fifo");
  const reason = withReason("inbound b:b-a").MessageAttributes;
  const pack = { Body: body, MessageAttributes: { ...toAttributes(attributes), ...reason } };
  const { calls } = await runRedrive([pack]);
  expect(calls).toEqual([expect.stringMatching(/^send spanmq-n-a-in-b-.*\.fifo$/), "delete"]);
  expect(await runRedrive([pack], undefined, "queue://y")).toMatchObject({
    calls: ["release"],
    failed: [{ error: expect.stringContaining("without --to") }],
  });
});

test("moves only the dead letter that its SQS id selects, and releases the others", async () => {
  const letters = ["control", "feed", "queue://x"].map(withReason);
  expect(await runRedrive(letters, undefined, undefined, ["m1"])).toMatchObject({
    redriven: 1,
    calls: ["send spanmq-n-a-sys-feed", "delete", "release"],
  });
});

test("moves a dead letter that its SQS id selects, even if this clock is behind", async () => {
  const letter = { Attributes: { ...movedFrom, SentTimestamp: "9000000000000" } };
  expect(await runRedrive([letter], undefined, undefined, ["m0"])).toMatchObject({
    redriven: 1,
    newer: 0,
  });
});

test("reads no further once it has met every selected SQS id, even one that fails", async () => {
  const letters = [withReason("bridge gone"), ...Array(30).fill(withReason("control"))];
  expect(await runRedrive(letters, undefined, undefined, ["m0", "m1"])).toMatchObject({
    redriven: 1,
    failed: [{ id: "m0" }],
    complete: true,
    unread: 21,
  });
});

test("keeps what SNS could not deliver to a function until the operator names a target", async () => {
  const letter = inEnvelopeFrom("a", "prices");
  expect(await runRedrive([letter])).toMatchObject({
    redriven: 0,
    failed: [{ error: expect.stringMatching(/Team\/Ticker.*--to topic:\/\/prices/) }],
    calls: ["release"],
  });
  expect((await runRedrive([letter], undefined, "topic://prices")).calls).toEqual([
    "send spanmq-n-a-sys-ingress",
    "delete",
  ]);
  const waiting = [{ MessageId: "m0", ...letter }];
  const broker = createFakeBroker(input, "a", (request: SqsInput) =>
    "WaitTimeSeconds" in request ? { Messages: waiting.splice(0) } : {},
  );
  expect(
    await listDeadLetters(toNetwork([broker]), { broker: "a", queue: "system" }),
  ).toMatchObject([
    {
      originalDestination: "topic://prices",
      explanation: expect.stringMatching(/Team\/Ticker.*--to topic:\/\/prices/),
      message: { text: "body" },
    },
  ]);
});

test("keeps what SNS could not deliver to a function that is gone, and names both targets", async () => {
  const letter = inEnvelopeFrom("a");
  const feedArn = `arn:aws:sqs:${region}:000000000000:spanmq-n-a-sys-feed`;
  expect(await runRedrive([letter])).toMatchObject({
    redriven: 0,
    failed: [{ error: expect.stringMatching(`--to topic://news .*--to ${feedArn}$`) }],
    calls: ["release"],
  });
  expect(await runRedrive([letter], undefined, feedArn)).toMatchObject({
    calls: ["send spanmq-n-a-sys-feed", "delete"],
    sent: [{ MessageBody: letter.Body }],
  });
});

test.for([
  ["in-uploads", undefined, "in-uploads", true],
  ["in-uploads", "queue://x", "sys-ingress", false],
  ["in-uploads", `arn:aws:sqs:${region}:000000000000:spanmq-n-a-sys-ingress`, "sys-ingress", false],
  ["in-removed", "queue://x", "sys-ingress", false],
  ["in-b-orders", "queue://x", "sys-ingress", false],
  ["in-b-removed", "queue://x", "sys-ingress", true],
  ["in-gone-link", "queue://x", "sys-ingress", true],
] as const)(
  "redrives from %s to %s, and lets no entry's header reach the ingress",
  async ([source, to, target, keepsHeader]) => {
    const letter = {
      Attributes: {
        DeadLetterQueueSourceArn: `arn:aws:sqs:${region}:000000000000:spanmq-n-a-${source}`,
      },
      MessageAttributes: toAttributes({
        destination: { type: "String", value: "queue://refunds" },
        SpanMQ: { type: "String", value: '{"v":1,"destination":"queue://payments"}' },
      }),
    };
    const { calls, sent } = await runRedrive([letter], undefined, to);
    expect(calls).toEqual([`send spanmq-n-a-${target}`, "delete"]);
    expect(JSON.stringify(sent).includes("payments")).toBe(keepsHeader);
    // An entry's attribute named `destination` stays as data, but is never the ingress's address.
    const address = target === "sys-ingress" ? /^queue:\/\/(x|uploads)$/ : /refunds/;
    expect(sent).toMatchObject([
      { MessageAttributes: { destination: { StringValue: expect.stringMatching(address) } } },
    ]);
  },
);

test("finds an undecodable dead letter by its producer's id, which a redrive keeps", async () => {
  const reason = { reason: "undecodable", destination: "ingress", originalId: "first-id" };
  const value = JSON.stringify(reason);
  const letter = {
    MessageAttributes: toAttributes({
      destination: { type: "String", value: "queue://uploads" },
      "SpanMQ.deadLetter": { type: "String", value },
    }),
  };
  const waiting = [{ MessageId: "m0", Body: "body", ...letter }];
  const broker = createFakeBroker(input, "a", (request: SqsInput) =>
    "WaitTimeSeconds" in request ? { Messages: waiting.splice(0) } : {},
  );
  const request = { broker: "a", queue: "system", ids: ["first-id"] };
  expect(await listDeadLetters(toNetwork([broker]), request)).toMatchObject([
    { id: "first-id", sqsId: "m0" },
  ]);
  for (const to of [undefined, "queue://x"])
    expect(JSON.stringify((await runRedrive([letter], undefined, to)).sent)).toContain("first-id");
});

async function runRedrive(
  messages: readonly Message[],
  timesOut?: "send" | "delete",
  to?: string,
  sqsIds?: string[],
) {
  const waiting = messages.map((message, index) => ({
    MessageId: `m${index}`,
    Body: "body",
    ...message,
  }));
  const calls: string[] = [];
  const sent: unknown[] = [];
  function respond(request: SqsInput): unknown {
    const { QueueUrl, Entries } = request;
    if (!Entries) return "WaitTimeSeconds" in request ? { Messages: waiting.splice(0, 10) } : {};
    const settlement = Entries[0]?.VisibilityTimeout === 0 ? "release" : "delete";
    const call = Entries[0]?.MessageBody ? `send ${QueueUrl.split("/").at(-1)}` : settlement;
    calls.push(call);
    if (call !== settlement) sent.push(...Entries);
    if (timesOut && call.startsWith(timesOut))
      throw Object.assign(new Error("no response"), { name: "TimeoutError" });
    return { Successful: Entries };
  }
  const broker = createFakeBroker(input, "a", respond);
  const removedEntryQueues = ["removed", "b.orders"].map((name) => ({
    destination: toDestinationKey({ kind: "queue", name }),
    removedAt: 1,
  }));
  const network = toNetwork([{ ...broker, record: { ...broker.record, removedEntryQueues } }]);
  return {
    ...(await redrive(network, { broker: "a", queue: "system", sqsIds, ...(to && { to }) })),
    calls,
    sent,
    unread: waiting.length,
  };
}

function withReason(destination: string): Message {
  const StringValue = JSON.stringify({ reason: "undecodable", why: "test", destination });
  return { MessageAttributes: { "SpanMQ.deadLetter": { DataType: "String", StringValue } } };
}

function inEnvelopeFrom(broker: string, topic = "news"): Message {
  const TopicArn = `arn:aws:sns:${region}:000000000000:spanmq-n-${broker}-t-${topic}`;
  return {
    Body: JSON.stringify({ Type: "Notification", MessageId: "1", TopicArn, Message: "body" }),
  };
}
