import { InvokeCommand } from "@aws-sdk/client-lambda";
import {
  ListSubscriptionsByTopicCommand,
  PublishCommand,
  SubscribeCommand,
} from "@aws-sdk/client-sns";
import {
  CreateQueueCommand,
  GetQueueAttributesCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SetQueueAttributesCommand,
} from "@aws-sdk/client-sqs";
import middy from "@middy/core";
import type { Context } from "aws-lambda";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createAddressResolver } from "../../aws/addresses.ts";
import { sha256 } from "../../aws/crypto/keys.ts";
import { createResourceManager } from "../../aws/destinations/resources.ts";
import { findBroker } from "../../client/broker/lookup.ts";
import {
  connect,
  type SpanMqMessage,
  type WorkerEvent,
  workerMiddleware,
} from "../../client/index.ts";
import type { PolledMessage } from "../../local/lambda/polled-queue.ts";
import { toSqsEvent } from "../../local/lambda/sqs-event.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { eventually } from "../support/eventually.ts";

const regions = { us: "us-east-1", eu: "eu-west-1" };
const brokers = ["us", "eu"] as const;
type Broker = keyof typeof regions;
let network: LocalNetwork;

beforeAll(async () => {
  const consumers = ["queue://jobs", "topic://prices.fifo"].map((destination) => ({ destination }));
  // A bridge by ARN has an event source mapping, but declares no consumer.
  const bridge = {
    name: "worker",
    source: { arn: getArn("sqs", "eu", "my-tasks") },
    target: { arn: getArn("sqs", "eu", "done") },
    qualityOfServiceMode: "DUPLICATES_OK",
  } as const;
  network = await startNetwork(
    {
      network: "shop",
      brokers: { us: defineBroker("us"), eu: { ...defineBroker("eu"), consumers } },
      links: ["us <-> eu"],
      jmsBridges: [bridge],
    },
    { standIns: true, subscriptionGraceSeconds: 0, tick: false },
  );
  expect(await network.waitForRouting(120_000)).toEqual([]);
  for (const broker of brokers) await subscribe(broker, "my-prices", "inbox");
  await subscribe("eu", "my-prices.fifo", "inbox.fifo");
  await getClients("us").sqs.send(
    new SendMessageCommand({ QueueUrl: getUrl("my-tasks"), MessageBody: "task" }),
  );
  for (const broker of brokers) await network.tickNow(broker);
});
afterAll(() => network?.stop());

test("an undeclared Lambda consumer attracts a plain producer's message", async () => {
  expect(await receive("eu", "done")).toMatchObject([{ Body: "task" }]);
});

test("existing topics replicate in both directions", async () => {
  for (const broker of brokers) await eventually(() => listEndpoints(broker)).toHaveLength(2);
  for (const broker of brokers)
    await getClients(broker).sns.send(
      new PublishCommand({ TopicArn: getArn("sns", broker, "my-prices"), Message: broker }),
    );
  for (const broker of brokers) {
    const messages = await receive(broker, "inbox", 2);
    expect(messages.map(({ Body }) => Body).toSorted()).toEqual(["eu", "us"]);
  }
});

test("an existing FIFO topic replicates", async () => {
  const TopicArn = getArn("sns", "us", "my-prices.fifo");
  await getClients("us").sns.send(
    new PublishCommand({ TopicArn, Message: "1", MessageGroupId: "g" }),
  );
  expect(await receive("eu", "inbox.fifo")).toMatchObject([{ Body: "1" }]);
});

test("the middleware decodes the same message as the client", async () => {
  await using us = await connect(getOptions("us"));
  await using eu = await connect(getOptions("eu"));
  await us.send("queue://jobs", new Uint8Array([0, 255]), { properties: { n: 7n }, type: "job" });
  const event = toSqsEvent(await receive("eu", "my-jobs", 1, 0), getArn("sqs", "eu", "my-jobs"));
  const seen: SpanMqMessage[] = [];
  const handler = middy()
    .use(workerMiddleware(getOptions("eu")))
    .handler(({ consume }) => consume((message) => seen.push(message)));
  expect(await handler(event as WorkerEvent, {} as Context)).toEqual({ batchItemFailures: [] });
  await eu.consume("queue://jobs", (message) => seen.push(message));
  await eventually(() => seen).toHaveLength(2);
  expect(seen[0]).toMatchObject({ brokerPath: ["us"], properties: { n: 7n } });
  // A first delivery that succeeds is not recorded, so the count stays at 1.
  expect(seen[1]).toEqual({ ...seen[0], redelivered: true });
});

test("a client queue that predates an existing topic gets a policy for it", async () => {
  const { resources, addresses } = await openResources();
  const { sqs } = getClients("us");
  const { url: QueueUrl } = addresses.queueOf({ to: "own-queue", queue: "old" });
  await resources.make({ kind: "own-queue", queue: "old" });
  await sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes: { Policy: "{}" } }));
  await resources.make({ kind: "own-queue", queue: "old" });
  const { Attributes } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["Policy"] }),
  );
  expect(Attributes?.Policy).toContain(getArn("sns", "us", "my-prices"));
});

test("cleanup and teardown leave existing resources as they were", async () => {
  const { resources, config } = await openResources();
  const { sqs, lambda } = getClients("us");
  await sqs.send(new SendMessageCommand({ QueueUrl: getUrl("my-idle"), MessageBody: "kept" }));
  await resources.remove({ kind: "destination", destination: { kind: "queue", name: "idle" } });
  const Payload = JSON.stringify({
    RequestType: "Delete",
    ResourceProperties: { slice: JSON.stringify(config) },
  });
  await lambda.send(new InvokeCommand({ FunctionName: "spanmq-shop-us-deployment", Payload }));
  expect(network.failures()).toEqual([]);
  expect(await listEndpoints("us")).toEqual([getArn("sqs", "us", "inbox")]);
  expect(await receive("us", "my-idle")).toMatchObject([{ Body: "kept" }]);
});

function defineBroker(broker: Broker) {
  const toEntries = (service: string, names: string[]) =>
    names.map((name) => ({ name, arn: getArn(service, broker, `my-${name}`) }));
  return {
    region: regions[broker],
    queues: toEntries("sqs", ["jobs", "tasks", "idle"]),
    topics: toEntries("sns", ["prices", "prices.fifo"]),
  };
}

function getArn(service: string, broker: Broker, name: string): string {
  return `arn:aws:${service}:${regions[broker]}:000000000000:${name}`;
}

function getUrl(queue: string): string {
  return `${network.endpoints.sqs}/000000000000/${queue}`;
}

function getClients(broker: Broker) {
  return network.clientsFor(regions[broker]);
}

function getOptions(broker: Broker) {
  return { network: "shop", broker, env: network.environmentFor(regions[broker]) };
}

async function openResources() {
  const { config } = await findBroker(getOptions("us"));
  const addresses = createAddressResolver(config, sha256);
  const resources = createResourceManager({
    ...getClients("us"),
    network: "shop",
    addressResolver: async () => addresses,
  });
  return { config, addresses, resources };
}

async function subscribe(broker: Broker, topic: string, queue: string): Promise<void> {
  const { sqs, sns } = getClients(broker);
  const Attributes = queue.endsWith(".fifo") ? { FifoQueue: "true" } : {};
  await sqs.send(new CreateQueueCommand({ QueueName: queue, Attributes }));
  await sns.send(
    new SubscribeCommand({
      TopicArn: getArn("sns", broker, topic),
      Protocol: "sqs",
      Endpoint: getArn("sqs", broker, queue),
      Attributes: { RawMessageDelivery: "true" },
    }),
  );
}

async function listEndpoints(broker: Broker): Promise<unknown[]> {
  const command = new ListSubscriptionsByTopicCommand({
    TopicArn: getArn("sns", broker, "my-prices"),
  });
  const { Subscriptions = [] } = await getClients(broker).sns.send(command);
  return Subscriptions.map(({ Endpoint }) => Endpoint);
}

async function receive(
  broker: Broker,
  queue: string,
  count = 1,
  visibilitySeconds = 600,
): Promise<PolledMessage[]> {
  const command = new ReceiveMessageCommand({
    QueueUrl: getUrl(queue),
    WaitTimeSeconds: 1,
    VisibilityTimeout: visibilitySeconds,
    MessageAttributeNames: ["All"],
    MessageSystemAttributeNames: ["All"],
  });
  const received: PolledMessage[] = [];
  await eventually(async () => {
    const { Messages = [] } = await getClients(broker).sqs.send(command);
    return received.push(...(Messages as unknown as PolledMessage[]));
  }).toBe(count);
  return received;
}
