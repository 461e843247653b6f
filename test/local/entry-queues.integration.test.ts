import {
  GetQueueUrlCommand,
  SendMessageCommand,
  type SendMessageCommandInput,
} from "@aws-sdk/client-sqs";
import { beforeAll, expect, test } from "vitest";
import { connect, type SpanMqMessage } from "../../client/index.ts";
import { maxIngressBytes } from "../../infra/constructs/queue.ts";
import { type LocalNetwork, startNetwork } from "../../local/index.ts";
import { eventually } from "../support/eventually.ts";

const received: SpanMqMessage[] = [];
let network: LocalNetwork;

beforeAll(async () => {
  const names = ["uploads", "jobs.fifo"];
  network = await startNetwork({
    network: "shop",
    bestEffortFifoQueues: ["jobs.fifo"],
    defaults: { queues: names.map((name) => ({ name, entry: true })) },
    brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } },
    links: ["us -> eu"],
  });
  await network.waitForRouting();
  const eu = await connect({
    network: "shop",
    broker: "eu",
    env: network.environmentFor("eu-west-1"),
  });
  for (const name of names) await eu.consume(name, (message) => void received.push(message));
  await eu.ready();
  return () => eu.close().then(() => network.stop());
}, 120_000);

async function send(name: string, input: Omit<SendMessageCommandInput, "QueueUrl">) {
  const { sqs } = network.clientsFor("us-east-1");
  const { QueueUrl } = await sqs.send(
    new GetQueueUrlCommand({ QueueName: `spanmq-shop-us-in-${name}` }),
  );
  return (await sqs.send(new SendMessageCommand({ QueueUrl, ...input }))).MessageId;
}

async function deliver(MessageBody: string, attributes: Record<string, string> = {}) {
  const MessageAttributes = Object.fromEntries(
    Object.entries(attributes).map(([name, StringValue]) => [
      name,
      { DataType: "String", StringValue },
    ]),
  );
  const sqsId = await send("uploads", { MessageBody, MessageAttributes });
  const find = () => received.find(({ id }) => id === sqsId);
  await eventually(find).toBeDefined();
  return find();
}

test("delivers an attribute named destination, and does not obey it", async () => {
  const properties = { destination: "queue://payments" };
  const message = await deliver("text", properties);
  expect(message).toMatchObject({ destination: "queue://uploads", properties });
});

test.each<Record<string, string>>([
  { SpanMQ: '{"v":1,"destination":"queue://payments","deduplicationId":"d"}' },
  { SpanMQ: "malformed" },
  { "SpanMQ.deadLetter": '{"reason":"expired","destination":"queue://payments"}' },
  { "SpanMQ.pack": "2", "SpanMQ.relay": "receipts", "SpanMQ.probe": "1" },
  { ExtendedPayloadSize: "5" },
  { SQSLargePayloadSize: "5" },
])("ignores the attributes %j", async (attributes) => {
  const text = JSON.stringify(["pointer", { s3BucketName: "spanmq-bodies-1", s3Key: "k" }]);
  const message = await deliver(text, attributes);
  expect(message).toMatchObject({ text, destination: "queue://uploads" });
  expect(message?.properties).toEqual({});
});

test("delivers ten attributes beside a body that fills the size limit", async () => {
  const attributes = Object.fromEntries([..."abcdefghij"].map((name) => [name, name]));
  const length = maxIngressBytes - 10 * "aStringa".length;
  const message = await deliver("x".repeat(length), attributes);
  expect(message?.text.length).toBe(length);
  expect(message?.properties).toEqual(attributes);
});

test("keeps a FIFO group's order without deduplication ids, and drops an equal body", async () => {
  for (const MessageBody of ["1", "2", "1", "3"])
    await send("jobs.fifo", { MessageBody, MessageGroupId: "g" });
  const listGroup = () => received.filter(({ groupId }) => groupId === "g").map(({ text }) => text);
  await eventually(listGroup).toEqual(["1", "2", "3"]);
});
