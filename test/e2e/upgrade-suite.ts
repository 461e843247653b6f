import { realpathSync } from "node:fs";
import { DescribeTableCommand } from "@aws-sdk/client-dynamodb";
import {
  InvokeCommand,
  ListEventSourceMappingsCommand,
  UpdateEventSourceMappingCommand,
} from "@aws-sdk/client-lambda";
import { ListSubscriptionsByTopicCommand, PublishCommand } from "@aws-sdk/client-sns";
import {
  DeleteMessageCommand,
  GetQueueAttributesCommand,
  ListQueuesCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { expect, type TestContext } from "vitest";
import { sha256 } from "../../aws/crypto/keys.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { getBrokerAddresses } from "../../core/destination/addresses.ts";
import { brokerId } from "../../core/ids.ts";
import { type Cloud, startMiniStackCloud } from "../support/e2e/cloud.ts";
import { prepareMiniStack } from "../support/e2e/may-run.ts";
import { startTraffic } from "../support/e2e/traffic.ts";
import { shortenVisibility } from "../support/e2e/visibility.ts";
import { extractRelease, hasCommit, releases, type Version } from "../support/release.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const regions = { us: "us-east-1", eu: "eu-west-1" } as const;
const polling = { timeout: 150_000, interval: 250 };

const common = { queues: ["declared"], topics: ["prices", "ordered.fifo"], subscriptionGrace: 0 };
const brokers = {
  us: { ...common, region: regions.us, consumers: [{ destination: "to.us" }] },
  eu: {
    ...common,
    region: regions.eu,
    consumers: [
      { destination: "to.eu" },
      { destination: "topic://ordered.fifo", clientID: "app", subscriptionName: "ordered" },
    ],
  },
};
const before: NetworkInput = {
  network: "up",
  brokers,
  links: ["us <-> eu"],
  jmsBridges: [
    {
      name: "archive",
      source: { broker: "eu", destination: "topic://prices" },
      target: { broker: "eu", destination: "queue://archive" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
  ],
};
/** The upgrade also declares a queue that the released broker created on first use. */
const after: NetworkInput = {
  ...before,
  brokers: {
    ...brokers,
    eu: { ...brokers.eu, queues: ["declared", "late"], adoptedDestinations: ["late"] },
  },
};

const fifoBacklog = ["before 1", "before 2", "before 3"];

/** Deploys a released version, and upgrades its brokers to this checkout while messages flow. */
export async function upgradeUnderTraffic(version: Version, context: TestContext): Promise<void> {
  const release = releases[version];
  context.skip(
    !hasCommit(release),
    `The git history does not contain the release, commit ${release}.`,
  );
  const prepared = await prepareMiniStack(process.env);
  if ("why" in prepared) return context.skip(prepared.why);
  const cloud = await startMiniStackCloud(prepared.command);
  context.onTestFinished(() => cloud.stop());
  const upgrade = await deployRelease(cloud, release);
  const [us, eu] = [openBroker(cloud, "us"), openBroker(cloud, "eu")];

  for (const broker of [us, eu]) await broker.shortenVisibility();
  // The link from us may have started before eu existed. A tick retries it.
  await us.tick();
  await expect.poll(() => us.listSubscriptions("prices"), polling).not.toEqual([]);
  for (const broker of [us, eu])
    for (const queue of ["declared", "late"]) await broker.send(queue, `waiting in ${queue}`);
  await expect.poll(() => us.listSubscriptions("ordered.fifo"), polling).not.toEqual([]);
  await us.setFifoFeedEnabled(false);
  for (const body of fifoBacklog) await us.publishInOrder("ordered.fifo", body);
  const traffic = startTraffic({
    "us to eu": { send: (body) => us.send("to.eu", body), receive: () => eu.receive("to.eu") },
    "eu to us": { send: (body) => eu.send("to.us", body), receive: () => us.receive("to.us") },
    bridged: { send: (body) => us.publish("prices", body), receive: () => eu.receive("archive") },
  });
  context.onTestFinished(() => traffic.stop());
  async function expectNewMessagesToArrive(): Promise<void> {
    const count = traffic.listSent().length;
    await expect.poll(() => traffic.listSent().length, polling).toBeGreaterThan(count + 3);
    const sent = traffic.listSent();
    await expect.poll(() => traffic.listMissing(sent), polling).toEqual([]);
  }

  await expectNewMessagesToArrive();
  expect(await us.countFifoFeed()).toBe(fifoBacklog.length);
  for (const broker of ["us", "eu"]) {
    await cloud.deployStack(upgrade, `spanmq-up-${broker}`);
    if (broker === "us") await us.publishInOrder("ordered.fifo", "after");
    await expectNewMessagesToArrive();
  }
  await us.setFifoFeedEnabled(true);
  const ordered: string[] = [];
  async function receiveOrdered(): Promise<string[]> {
    ordered.push(...(await eu.receiveDurable()));
    return ordered;
  }
  await expect.poll(receiveOrdered, polling).toContain("after");
  expect(ordered).toEqual([...fifoBacklog, "after"]);
  await traffic.stopSending();
  await expect.poll(() => traffic.listMissing(traffic.listSent()), polling).toEqual([]);
  for (const broker of [us, eu]) {
    for (const queue of ["declared", "late"])
      await expect.poll(() => broker.receive(queue), polling).toEqual([`waiting in ${queue}`]);
    expect(await broker.isProtected()).toBe(true);
  }
}

/** Deploys the released version, and returns the cloud assembly of the current one. */
async function deployRelease(cloud: Cloud, release: string): Promise<string> {
  const checkout = realpathSync(scratchFolder());
  extractRelease(release, checkout);
  const [released] = await Promise.all([
    cloud.synthesise(before, checkout),
    cloud.bootstrap(Object.values(regions)),
  ]);
  const [current] = await Promise.all([
    cloud.synthesise(after),
    cloud.deployStack(released, "spanmq-up-*"),
  ]);
  return current;
}

function openBroker(cloud: Cloud, id: keyof typeof regions) {
  const location = { id: brokerId(id), region: regions[id], account: cloud.account };
  const names = getBrokerAddresses("up", location, sha256);
  const { sqs, sns, lambda, dynamodb } = cloud.clientsFor(location.region);
  const toArn = (topic: string) => names.topicArn(names.topic(topic));
  async function receiveFrom(QueueUrl: string | undefined): Promise<string[]> {
    const command = new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10 });
    const { Messages = [] } = await sqs.send(command);
    for (const { ReceiptHandle } of Messages)
      await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));
    return Messages.map(({ Body = "" }) => Body);
  }
  /** The queue through which the released versions pass every FIFO topic to its links. */
  const fifoFeed = `${names.prefix}sys-feed.fifo`;
  return {
    send: (queue: string, MessageBody: string) =>
      sqs.send(
        new SendMessageCommand({
          QueueUrl: names.queueUrl(names.ingressQueue),
          MessageBody,
          MessageAttributes: { destination: { DataType: "String", StringValue: queue } },
        }),
      ),
    publish: (topic: string, Message: string) =>
      sns.send(new PublishCommand({ TopicArn: toArn(topic), Message })),
    publishInOrder: (topic: string, Message: string) =>
      sns.send(
        new PublishCommand({
          TopicArn: toArn(topic),
          Message,
          MessageGroupId: "group",
          MessageDeduplicationId: sha256(Message),
        }),
      ),
    receive: (queue: string) => receiveFrom(names.queueUrl(names.queue(queue))),
    /** Receives from the broker's only durable subscription. */
    receiveDurable: async () => {
      const command = new ListQueuesCommand({ QueueNamePrefix: `${names.prefix}s-durable` });
      const bodies = await receiveFrom((await sqs.send(command)).QueueUrls?.[0]);
      return bodies.map((body) => (body.startsWith("{") ? JSON.parse(body).Message : body));
    },
    setFifoFeedEnabled: async (Enabled: boolean) => {
      const command = new ListEventSourceMappingsCommand({ FunctionName: names.dispatchRole });
      for (const { UUID, EventSourceArn } of (await lambda.send(command)).EventSourceMappings ?? [])
        if (EventSourceArn?.endsWith(fifoFeed))
          await lambda.send(new UpdateEventSourceMappingCommand({ UUID, Enabled }));
    },
    countFifoFeed: async () => {
      const command = new GetQueueAttributesCommand({
        QueueUrl: names.queueUrl(fifoFeed),
        AttributeNames: ["ApproximateNumberOfMessages"],
      });
      return Number((await sqs.send(command)).Attributes?.ApproximateNumberOfMessages);
    },
    listSubscriptions: async (topic: string) => {
      const command = new ListSubscriptionsByTopicCommand({ TopicArn: toArn(topic) });
      return (await sns.send(command)).Subscriptions ?? [];
    },
    shortenVisibility: () => shortenVisibility(sqs, names.prefix),
    tick: () =>
      lambda.send(new InvokeCommand({ FunctionName: names.controlRole, Payload: '{"tick":true}' })),
    isProtected: async () => {
      const command = new DescribeTableCommand({ TableName: names.stateTable });
      return (await dynamodb.send(command)).Table?.DeletionProtectionEnabled;
    },
  };
}
