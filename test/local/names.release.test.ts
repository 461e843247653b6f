import { PublishCommand } from "@aws-sdk/client-sns";
import { SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Client, connect, type SpanMqMessage } from "../../client/index.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

let network: LocalNetwork;
let near: Client;
let far: Client;
const inboxes: Record<"queue" | "topic" | "bridged" | "legacy", SpanMqMessage[]> = {
  queue: [],
  topic: [],
  bridged: [],
  legacy: [],
};

beforeAll(async () => {
  network = await startNetwork({
    network: "orders-prod",
    brokers: {
      "us-east": { region: "us-east-1", subscriptionGrace: 0, topics: ["prices"] },
      us: { region: "us-east-1", subscriptionGrace: 0 },
      broker_A: { region: "eu-west-1", subscriptionGrace: 0 },
    },
    links: [
      { link: "us-east -> us", networkTTL: 2 },
      { link: "us -> broker_A", networkTTL: 2 },
    ],
    jmsBridges: [
      {
        name: "copy",
        source: { broker: "us-east", destination: "outbox" },
        target: { broker: "broker_A", destination: "bridged" },
        qualityOfServiceMode: "DUPLICATES_OK",
      },
    ],
  });
  near = await connect({
    network: "orders-prod",
    broker: "us-east",
    env: network.environmentFor("us-east-1"),
  });
  far = await connect({
    network: "orders-prod",
    broker: "broker_A",
    env: network.environmentFor("eu-west-1"),
  });
  await far.consume("queue://jobs", (message) => void inboxes.queue.push(message));
  await far.consume("queue://Queue://jobs", (message) => void inboxes.legacy.push(message));
  await far.consume("Queue://bridged", (message) => void inboxes.bridged.push(message));
  await far.subscribe("TOPIC://prices", (message) => void inboxes.topic.push(message));
  await far.ready();
});

afterAll(async () => {
  await Promise.all([near?.close(), far?.close()]);
  await network?.stop();
});

async function expectBodies(
  inbox: readonly SpanMqMessage[],
  bodies: readonly string[],
): Promise<void> {
  await expect
    .poll(() => inbox.map(({ text }) => text).sort(), { timeout: 90_000 })
    .toEqual(bodies);
}

test("Queue://jobs crosses two links from the client and from a plain SDK producer", async () => {
  await near.send("Queue://jobs", "client");
  await network.clientsFor("us-east-1").sqs.send(
    new SendMessageCommand({
      QueueUrl: "http://sqs/000000000000/spanmq-orders_prod-us_east-sys-ingress",
      MessageBody: "plain",
      MessageAttributes: { destination: { DataType: "String", StringValue: "QUEUE://jobs" } },
    }),
  );
  await expectBodies(inboxes.queue, ["client", "plain"]);
  expect(inboxes.queue[0]?.brokerPath).toEqual(["us-east", "us"]);
});

test("a topic crosses two links from the client and from a plain SDK producer", async () => {
  await near.publish("Topic://prices", "client");
  const topicArn = "arn:aws:sns:us-east-1:000000000000:spanmq-orders_prod-us_east-t-prices";
  await network
    .clientsFor("us-east-1")
    .sns.send(new PublishCommand({ TopicArn: topicArn, Message: "plain" }));
  await expectBodies(inboxes.topic, ["client", "plain"]);
});

test("a JMS bridge delivers between brokers with separators in their names", async () => {
  await near.send("outbox", "bridged");
  await network.tickNow("us-east");
  await expectBodies(inboxes.bridged, ["bridged"]);
});

test("the queue that version 0.1 created for Queue://jobs stays reachable", async () => {
  await near.send("queue://Queue://jobs", "old");
  await expectBodies(inboxes.legacy, ["old"]);
});
