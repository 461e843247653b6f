import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ClientRequest } from "node:http";
import { PublishCommand, SubscribeCommand } from "@aws-sdk/client-sns";
import { CreateQueueCommand, ReceiveMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import { type Client, connect } from "../../client/index.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { eventually } from "../support/eventually.ts";
import { subscriberQueues, waitForIdleNetwork } from "../support/idle-network.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const regions = { us: "us-east-1", eu: "eu-west-1" } as const;

function topicArn(broker: keyof typeof regions) {
  return `arn:aws:sns:${regions[broker]}:000000000000:spanmq-net-${broker}-t-prices`;
}

let network: LocalNetwork;
let connection: Client | undefined;
beforeAll(async () => {
  const broker = { subscriptionGrace: 0 };
  network = await startNetwork({
    network: "net",
    // A broker that declares the topic never delivers it directly.
    brokers: {
      us: { ...broker, region: regions.us, topics: ["prices"] },
      eu: { ...broker, region: regions.eu },
    },
    links: ["us <-> eu"],
  });
}, 60_000);
afterAll(async () => {
  await connection?.close();
  await network?.stop();
});

function eu() {
  return network.clientsFor(regions.eu);
}

function publish(Message: string) {
  return network
    .clientsFor(regions.us)
    .sns.send(new PublishCommand({ TopicArn: topicArn("us"), Message }));
}

/** Returns the topic's subscribers in eu, once every dispatch instance's cache has expired. */
async function readSubscribers() {
  const stateStore = createDynamoStateStore({
    dynamo: eu().dynamodb,
    table: "spanmq-net-eu-sys-brain",
    now: Date.now,
  });
  const view = (await stateStore.read("view", "", "topic://prices"))?.value;
  return view && view.changedAt + 2_000 < Date.now() ? view.subscribers : undefined;
}

/** Counts dispatch's publishes to eu's topic. Direct delivery needs none. */
let publishes = 0;

function countPublishes(message: unknown): void {
  const { request } = message as { readonly request: ClientRequest };
  const end = request.end.bind(request);
  request.end = (body?: unknown): ClientRequest => {
    const text = String(body);
    if (text.includes("Action=PublishBatch") && text.includes(encodeURIComponent(topicArn("eu"))))
      publishes += 1;
    return end(body);
  };
}

beforeAll(() => subscribe("http.client.request.created", countPublishes));
afterAll(() => void unsubscribe("http.client.request.created", countPublishes));

async function readAuditQueue(): Promise<readonly string[]> {
  const QueueUrl = "http://sqs/000000000000/audit";
  const { Messages = [] } = await eu().sqs.send(
    new ReceiveMessageCommand({ QueueUrl, VisibilityTimeout: 0, WaitTimeSeconds: 1 }),
  );
  return Messages.map(({ Body = "{}" }) => JSON.parse(Body).Message);
}

test("sends directly to a client's queue, and through SNS once an external queue subscribes", async () => {
  const deliveries: string[] = [];
  connection = await connect({
    network: "net",
    broker: "eu",
    env: network.environmentFor(regions.eu),
  });
  await connection.subscribe("prices", ({ text, brokerPath, destination }) =>
    deliveries.push([text, ...brokerPath, destination].join(" ")),
  );
  await connection.ready();
  await eventually(async () => {
    await network.tickNow("eu");
    return readSubscribers();
  }).toMatchObject({
    queues: [expect.any(String)],
    links: [expect.any(String)],
    foreign: false,
  });
  await publish("direct");
  await eventually(() => deliveries).toEqual(["direct us topic://prices"]);
  expect(publishes).toBe(0);

  await eu().sqs.send(new CreateQueueCommand({ QueueName: "audit" }));
  const Endpoint = `arn:aws:sqs:${regions.eu}:000000000000:audit`;
  await eu().sns.send(
    new SubscribeCommand({ TopicArn: topicArn("eu"), Protocol: "sqs", Endpoint }),
  );
  await eventually(async () => {
    await network.tickNow("eu");
    return readSubscribers();
  }).toMatchObject({ foreign: true });
  await publish("published");
  await eventually(() => deliveries.length).toBeGreaterThanOrEqual(2);
  await waitForIdleNetwork(network, subscriberQueues);
  expect(deliveries).toEqual(["direct us topic://prices", "published us topic://prices"]);
  await eventually(readAuditQueue).toEqual(["published"]);
  expect(publishes).toBe(1);
  expect(network.failures()).toEqual([]);
}, 120_000);
