import { PublishCommand } from "@aws-sdk/client-sns";
import type { Client } from "../../../client/index.ts";
import type { NetworkInput } from "../../../infra/index.ts";
import { currentCheckout } from "./checkout.ts";
import { account, brokers, regions, resourceArn } from "./queues.ts";
import { takeSnapshot } from "./snapshot.ts";
import { SteppedNetwork, type SteppedNetworkOptions } from "./stepped-network.ts";
import { sendPlain, type WriteResult } from "./write-scenario.ts";
import { describeWrites } from "./written-formats.ts";

const common = { account, subscriptionGrace: 0, topics: ["feed.fifo", "VirtualTopic.sales"] };

const laterConfiguration: NetworkInput = {
  network: "compat",
  brokers: {
    us: {
      ...common,
      region: regions.us,
      queues: ["packed.fifo", "sharded", "retried", "Consumer.billing.VirtualTopic.sales"],
      topics: [...common.topics, "a", "b", "c"],
      consumers: [{ destination: "queue://grouped" }],
      networkConnectors: [{ name: "link", to: "eu", duplex: true }],
      destinationPolicies: [{ destination: "queue://retried", redeliveryPolicy: {} }],
    },
    eu: {
      ...common,
      region: regions.eu,
      queues: ["packed.fifo"],
      consumers: ["packed.fifo", "batched", "grouped"].map((name) => ({
        destination: `queue://${name}`,
      })),
    },
  },
  jmsBridges: [
    {
      name: "archive",
      source: { broker: "us", destination: "queue://legacy" },
      target: { broker: "us", destination: "queue://archive" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
    // Two routes lead from a to c. Their selectors differ, so the bridges use route claims.
    { ...connectTopics("a", "c"), selector: "kind IS NULL" },
    connectTopics("a", "b"),
    connectTopics("b", "c"),
    connectTopics("c", "a"),
  ],
};

export const laterSubscriptions = [
  { broker: "us", topic: "c", name: "mesh" },
  { broker: "eu", topic: "feed.fifo", name: "fed" },
] as const;

/** Stops a network in the middle of the work that uses the formats added after 0.1. */
export function runLaterWriteScenario(checkout: string): Promise<Omit<WriteResult, "events">> {
  return SteppedNetwork.run(getLaterOptions(checkout), async (network) => {
    for (const broker of brokers) await network.deploy(broker, "Create");
    await network.runFor(4);
    await network.tick();
    await failOneDelivery(network);
    const connections = { us: await network.connect("us"), eu: await network.connect("eu") };
    const replyTo = await holdLeases(network, connections);
    const producer = connections.us;
    await buildBacklogs(network, producer, replyTo);
    await expireOneMessage(network, producer);
    await pauseBridge(network);
    await interruptMesh(network, producer);
    await interruptBatches(network, producer);
    await fillFifoFeed(network, producer);
    await producer.send(replyTo, "reply on its way");
    const snapshot = await takeSnapshot(network);
    return { snapshot, formats: describeWrites(network, snapshot) };
  });
}

/** The emulators of 0.2 return one message of a FIFO group at a time, which never fills a pack. */
export function getLaterOptions(checkout: string): SteppedNetworkOptions {
  const brokerCheckouts = { us: checkout, eu: checkout };
  return { checkout: currentCheckout, brokerCheckouts, configuration: laterConfiguration };
}

export function sendBridgeCommand(network: SteppedNetwork, command: string): Promise<unknown> {
  return network.invoke("us", "bridge-archive", { command });
}

function connectTopics(from: string, to: string) {
  return {
    name: `${from}${to}`,
    source: { broker: "us", destination: `topic://${from}` },
    target: { broker: "us", destination: `topic://${to}` },
    qualityOfServiceMode: "DUPLICATES_OK",
  } as const;
}

/** Leaves a message whose first delivery is counted in the audit table. */
async function failOneDelivery(network: SteppedNetwork): Promise<void> {
  const failed = Promise.withResolvers<unknown>();
  const connection = await network.connect("us", { onProblem: failed.resolve });
  await network.runDuring(
    connection.consume("retried", () => {
      throw new Error("planned failure");
    }),
  );
  await connection.send("retried", "failed once");
  await network.runDuring(failed.promise);
  await network.runDuring(connection.close());
}

/** Starts consumers that are still connected in the snapshot. Returns a temporary queue's name. */
async function holdLeases(
  network: SteppedNetwork,
  connections: Record<"us" | "eu", Client>,
): Promise<string> {
  const ignore = () => {};
  const { eu } = connections;
  for (const { broker, topic, name } of laterSubscriptions)
    await network.runDuring(connections[broker].subscribeDurable(topic, name, ignore));
  await network.runDuring(eu.consume("leased", ignore, { selector: "kind = 'fx'" }));
  await network.runDuring(eu.subscribe("ActiveMQ.Advisory.Consumer.Queue.leased", ignore));
  const { name } = await network.runDuring(eu.createTemporaryQueue());
  await network.runFor(4);
  return name;
}

async function buildBacklogs(
  network: SteppedNetwork,
  producer: Client,
  replyTo: string,
): Promise<void> {
  await producer.send("leased", "in a private queue", { properties: { kind: "fx" } });
  await producer.send(replyTo, "reply in the inbox");
  await producer.publish("VirtualTopic.sales", "copied", { subject: "subject" });
  await producer.send("grouped", "owned 1", { groupId: "group" });
  await network.runFor(2);
  network.throttledCounters = /"counter#resting#/;
  await producer.send("sharded", "counted in a shard");
  await network.runFor(2);
  network.throttledCounters = undefined;
}

/** A non-persistent message that expires becomes a dead letter. Up to 0.12, it was dropped. */
async function expireOneMessage(network: SteppedNetwork, producer: Client): Promise<void> {
  await producer.send("sharded", "expired", { timeToLive: 1, deliveryMode: "NON_PERSISTENT" });
  await network.runFor(2);
}

async function pauseBridge(network: SteppedNetwork): Promise<void> {
  await sendPlain(network, "us", "q-legacy", "bridged before the pause");
  await network.runFor(2);
  await sendBridgeCommand(network, "pause");
}

/** One route has delivered the message to topic c. The copy on the other route is still waiting. */
async function interruptMesh(network: SteppedNetwork, producer: Client): Promise<void> {
  await producer.publish("a", "two routes");
  for (const bridge of ["ac", "ab"]) await network.runBatch("us", `s-bridge-${bridge}`);
}

/** Leaves a batch and a pack that were delivered but not deleted, and a pack that is waiting. */
async function interruptBatches(network: SteppedNetwork, producer: Client): Promise<void> {
  for (const number of [1, 2, 3]) await producer.send("batched", `batched ${number}`);
  await network.runBatch("us", "sys-ingress");
  await network.runBatch("eu", "in-us-link", { deletes: false });

  for (const first of [1, 4]) {
    for (const number of [first, first + 1, first + 2])
      await producer.send("packed.fifo", `packed ${number}`, { groupId: "group" });
    while (await network.runBatch("us", "sys-ingress.fifo"));
    if (first === 1) await network.runBatch("eu", "in-us-link.fifo", { deletes: false });
  }
  await producer.send("grouped", "owned 2", { groupId: "group" });
  await sendPlain(network, "us", "q-legacy", "waiting for the paused bridge");
}

async function fillFifoFeed(network: SteppedNetwork, producer: Client): Promise<void> {
  for (const number of [1, 2])
    await producer.publish("feed.fifo", `fed ${number}`, { groupId: "group" });
  await network.clients("us").sns.send(
    new PublishCommand({
      TopicArn: resourceArn("sns", "us", "t-feed.fifo"),
      Message: "fed 3",
      MessageGroupId: "group",
      MessageDeduplicationId: "plain",
    }),
  );
}
