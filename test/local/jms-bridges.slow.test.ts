import { PublishCommand, SubscribeCommand } from "@aws-sdk/client-sns";
import {
  CreateQueueCommand,
  DeleteMessageBatchCommand,
  GetQueueAttributesCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  type SQSClient,
} from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { connect, type SpanMqMessage } from "../../client/index.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { eventually } from "../support/eventually.ts";
import { subscriberQueues, waitForIdleNetwork } from "../support/idle-network.ts";
import { queueUrl } from "../support/queue-url.ts";
import { runsReleaseTests } from "../support/release-only.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const modes = ["AT_MOST_ONCE", "DUPLICATES_OK", "ONCE_AND_ONLY_ONCE"] as const;

function toPrefix(mode: string) {
  return mode.toLowerCase().replaceAll("_", ".");
}

function toMeshEnd(name: string) {
  return { broker: name === "c" ? "eu" : "us", destination: `topic://mesh.${name}` };
}

/** A loop through a topic that the link carries too, a second topic and a queue. */
const mixedRoutes = {
  "us-hub": [
    ["us", "topic://linked"],
    ["us", "topic://hub"],
  ],
  "eu-hub": [
    ["eu", "topic://linked"],
    ["us", "topic://hub"],
  ],
  "hub-eu": [
    ["us", "topic://hub"],
    ["eu", "topic://linked"],
  ],
  "us-detour": [
    ["us", "topic://linked"],
    ["eu", "queue://detour"],
  ],
  "detour-hub": [
    ["eu", "queue://detour"],
    ["us", "topic://hub"],
  ],
} as const;

const archive = "arn:aws:sqs:eu-west-1:000000000000:archive";

let network: LocalNetwork;
beforeAll(async () => {
  const common = {
    maxBatchSize: 10,
    maxBatchTime: 1,
    addMessageIDInHeader: true,
    failureRetryInterval: 1_000,
  };
  network = await startNetwork({
    network: "net",
    brokers: {
      us: { region: "us-east-1", subscriptionGrace: 0 },
      eu: { region: "eu-west-1", subscriptionGrace: 0 },
    },
    links: ["us <-> eu"],
    jmsBridges: [
      ...["ab", "ac", "ba", "bc", "ca", "cb"].map((name) => ({
        name: `mesh-${name}`,
        source: toMeshEnd(name.charAt(0)),
        target: toMeshEnd(name.charAt(1)),
        qualityOfServiceMode: "DUPLICATES_OK" as const,
      })),
      ...Object.entries(mixedRoutes).map(([name, [source, target]]) => ({
        name,
        source: { broker: source[0], destination: source[1] },
        target: { broker: target[0], destination: target[1] },
        qualityOfServiceMode: "DUPLICATES_OK" as const,
      })),
      ...modes.flatMap((qualityOfServiceMode) => {
        const prefix = toPrefix(qualityOfServiceMode);
        return [
          {
            ...common,
            name: `${prefix.replaceAll(".", "-")}-near`,
            source: { broker: "us", destination: `${prefix}.source` },
            target: { broker: "us", destination: `${prefix}.target` },
            qualityOfServiceMode,
          },
          {
            ...common,
            name: `${prefix.replaceAll(".", "-")}-far`,
            source: { broker: "us", destination: `topic://${prefix}` },
            target: { broker: "eu", destination: `${prefix}.far` },
            qualityOfServiceMode,
          },
        ];
      }),
      {
        ...common,
        name: "queue-to-topic",
        source: { broker: "us", destination: "told.source" },
        target: { broker: "us", destination: "topic://told" },
        qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      },
      {
        ...common,
        name: "topic-to-topic",
        source: { broker: "us", destination: "topic://heard" },
        target: { broker: "eu", destination: "topic://heard.there" },
        qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      },
      {
        ...common,
        name: "archive",
        source: { broker: "us", destination: "orders" },
        target: { arn: archive },
        qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      },
    ],
  });
}, 180_000);
afterAll(() => network?.stop());

function physicalName(broker: string, kind: string, name: string) {
  return `spanmq-net-${broker}-${kind}-${name.replaceAll(".", "-")}`;
}

async function receiveAndDelete(sqs: SQSClient, name: string) {
  const { Messages = [] } = await sqs.send(
    new ReceiveMessageCommand({
      QueueUrl: queueUrl(name),
      MaxNumberOfMessages: 10,
      WaitTimeSeconds: 1,
      MessageAttributeNames: ["All"],
      MessageSystemAttributeNames: ["MessageGroupId"],
    }),
  );
  const Entries = Messages.map(({ ReceiptHandle }, i) => ({ Id: String(i), ReceiptHandle }));
  if (Entries.length > 0)
    await sqs.send(new DeleteMessageBatchCommand({ QueueUrl: queueUrl(name), Entries }));
  return Messages;
}

/** Polls until the expected number arrives, then once more to catch a duplicate. */
async function collectMessages(sqs: SQSClient, name: string, expected: number) {
  const arrived: Awaited<ReturnType<typeof receiveAndDelete>> = [];
  await eventually(async () =>
    arrived.push(...(await receiveAndDelete(sqs, name))),
  ).toBeGreaterThanOrEqual(expected);
  arrived.push(...(await receiveAndDelete(sqs, name)));
  return arrived;
}

describe.for(modes)("%s", (mode) => {
  test("transfers between queues in one region, keeping attributes and the group, and assigning a new id", async () => {
    const { sqs } = network.clientsFor("us-east-1");
    const QueueUrl = queueUrl(physicalName("us", "q", `${toPrefix(mode)}.source`));
    const MessageAttributes = { shop: { DataType: "String", StringValue: "north" } };
    const sent = await sqs.send(
      new SendMessageCommand({ QueueUrl, MessageBody: "one", MessageAttributes }),
    );
    await sqs.send(
      new SendMessageCommand({
        QueueUrl,
        MessageBody: "two",
        MessageAttributes,
        MessageGroupId: "tenant-7",
      }),
    );
    const arrived = await collectMessages(
      sqs,
      physicalName("us", "q", `${toPrefix(mode)}.target`),
      2,
    );
    expect(arrived.map(({ Body }) => Body).toSorted()).toEqual(["one", "two"]);
    expect(arrived.find(({ Body }) => Body === "two")?.Attributes?.MessageGroupId).toBe("tenant-7");
    const first = arrived.find(({ Body }) => Body === "one")?.MessageAttributes ?? {};
    expect(first.shop?.StringValue).toBe("north");
    const header = JSON.parse(first.SpanMQ?.StringValue ?? "{}");
    expect(header).toMatchObject({
      id: expect.stringMatching(/^[0-9a-f]{32}$/),
      properties: {
        AMQ_BRIDGE_MSG_ID_LIST: sent.MessageId,
        ACTIVEMQ_BRIDGE_MSG_ID_LIST: sent.MessageId,
      },
    });
  });

  test("transfers from a topic to a queue in another region", async () => {
    const { sns } = network.clientsFor("us-east-1");
    const TopicArn = `arn:aws:sns:us-east-1:000000000000:${physicalName("us", "t", toPrefix(mode))}`;
    await sns.send(new PublishCommand({ TopicArn, Message: "news" }));
    const { sqs } = network.clientsFor("eu-west-1");
    const arrived = await collectMessages(sqs, physicalName("eu", "q", `${toPrefix(mode)}.far`), 1);
    expect(arrived.map(({ Body }) => Body)).toEqual(["news"]);
  });
});

describe("to a topic", () => {
  const subscribe = async (broker: string, region: string, topic: string) => {
    const connection = await connect({
      network: "net",
      broker,
      env: network.environmentFor(region),
    });
    const received: SpanMqMessage[] = [];
    await connection.subscribe(`topic://${topic}`, (message) => received.push(message));
    await connection.ready();
    return {
      received,
      texts: () => received.map(({ text }) => text),
      [Symbol.asyncDispose]: () => connection.close(),
    };
  };

  test("each local subscriber receives a queue's message once, with the same id", async () => {
    await using first = await subscribe("us", "us-east-1", "told");
    await using second = await subscribe("us", "us-east-1", "told");
    const { sqs } = network.clientsFor("us-east-1");
    const QueueUrl = queueUrl(physicalName("us", "q", "told.source"));
    const { MessageId } = await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "news" }));
    await waitForIdleNetwork(network, /-q-told-source$/, subscriberQueues);
    expect([first.texts(), second.texts()]).toEqual([["news"], ["news"]]);
    expect(first.received[0]).toMatchObject({
      id: second.received[0]?.id,
      properties: { AMQ_BRIDGE_MSG_ID_LIST: MessageId, ACTIVEMQ_BRIDGE_MSG_ID_LIST: MessageId },
    });
  });

  test("a plain subscriber with a filter policy receives the subject and attributes", async () => {
    const { sqs, sns } = network.clientsFor("eu-west-1");
    await sqs.send(new CreateQueueCommand({ QueueName: "filtered" }));
    await sns.send(
      new SubscribeCommand({
        TopicArn: `arn:aws:sns:eu-west-1:000000000000:${physicalName("eu", "t", "heard.there")}`,
        Protocol: "sqs",
        Endpoint: "arn:aws:sqs:eu-west-1:000000000000:filtered",
        Attributes: { FilterPolicy: JSON.stringify({ kind: ["fx"] }) },
      }),
    );
    const names = ["kind", "Content-Type", "traceparent", ..."abcde"];
    await network.clientsFor("us-east-1").sns.send(
      new PublishCommand({
        TopicArn: `arn:aws:sns:us-east-1:000000000000:${physicalName("us", "t", "heard")}`,
        Message: "order",
        Subject: "OrderPlaced",
        MessageAttributes: Object.fromEntries(
          names.map((name) => [name, { DataType: "String", StringValue: "fx" }]),
        ),
      }),
    );
    const arrived = await collectMessages(sqs, "filtered", 1);
    const attributes = Object.fromEntries(names.map((name) => [name, { Value: "fx" }]));
    expect(arrived.map(({ Body = "" }) => JSON.parse(Body))).toMatchObject([
      {
        Subject: "OrderPlaced",
        MessageAttributes: {
          ...attributes,
          SpanMQ: { Value: expect.stringMatching(/^[A-Za-z\d+/]+=*$/) },
        },
      },
    ]);
  });

  test("a remote subscriber receives a topic's message with the id that the bridge assigned", async () => {
    // Once this subscriber is ready, eu has received the public keys of us.
    await using _first = await subscribe("eu", "eu-west-1", "heard.there");
    await using remote = await subscribe("eu", "eu-west-1", "heard.there");
    const { sns } = network.clientsFor("us-east-1");
    const TopicArn = `arn:aws:sns:us-east-1:000000000000:${physicalName("us", "t", "heard")}`;
    await sns.send(new PublishCommand({ TopicArn, Message: "news" }));
    await eventually(remote.texts).toEqual(["news"]);
    expect(remote.received[0]?.id).toMatch(/^[0-9a-f]{32}$/);
  });
});

test("J08 holds messages while the target is missing and delivers them once it exists", async () => {
  const [{ sqs: us }, { sqs: eu }] = [
    network.clientsFor("us-east-1"),
    network.clientsFor("eu-west-1"),
  ];
  const QueueUrl = queueUrl(physicalName("us", "q", "orders"));
  await us.send(new SendMessageCommand({ QueueUrl, MessageBody: "early" }));
  const undeliveredUrl = queueUrl("spanmq-net-us-sys-bridge-archive-undelivered");
  const parked = async () => {
    const AttributeNames = ["ApproximateNumberOfMessages" as const];
    const { Attributes } = await us.send(
      new GetQueueAttributesCommand({ QueueUrl: undeliveredUrl, AttributeNames }),
    );
    return Attributes?.ApproximateNumberOfMessages;
  };
  await eventually(parked).toBe("1");
  await us.send(new SendMessageCommand({ QueueUrl, MessageBody: "late" }));
  await eu.send(new CreateQueueCommand({ QueueName: "archive" }));
  expect((await collectMessages(eu, "archive", 2)).map(({ Body }) => Body).toSorted()).toEqual([
    "early",
    "late",
  ]);
  expect(network.failures()).toEqual([]);
});

test("six bridges among three topics in two regions deliver once to each", async () => {
  const TopicArn = `arn:aws:sns:us-east-1:000000000000:${physicalName("us", "t", "mesh.a")}`;
  await network.clientsFor("us-east-1").sns.send(new PublishCommand({ TopicArn, Message: "m" }));
  const env = network.environmentFor("us-east-1");
  const admin = await connectAdmin({ network: "net", broker: "us", env });
  await waitForIdleNetwork(network, /mesh/);
  for (const name of ["ab", "ac", "ba", "bc", "ca", "cb"]) {
    const bridge = await admin.getBridge(`mesh-${name}`);
    const messageCount = name.startsWith("a") ? 1 : 0;
    await eventually(() => bridge.status()).toMatchObject({
      counters: { messageCount, echoCount: 1 - messageCount },
    });
  }
});

test.runIf(runsReleaseTests)(
  "a loop through a link, two topics and a queue delivers once to each topic",
  async () => {
    const us = await connect({
      network: "net",
      broker: "us",
      env: network.environmentFor("us-east-1"),
    });
    const eu = await connect({
      network: "net",
      broker: "eu",
      env: network.environmentFor("eu-west-1"),
    });
    const received: string[] = [];
    await us.subscribe("topic://linked", ({ text }) => void received.push(`${text} at us`));
    await eu.subscribe("topic://linked", ({ text }) => void received.push(`${text} at eu`));
    await us.subscribe("topic://hub", ({ text }) => void received.push(`${text} at hub`));
    await Promise.all([us.ready(), eu.ready()]);

    await us.publish("topic://linked", "us");
    await eu.publish("topic://linked", "eu");
    await us.publish("topic://hub", "hub");

    const env = network.environmentFor("us-east-1");
    const admin = await connectAdmin({ network: "net", broker: "us", env });
    const bridges = await Promise.all(
      Object.keys(mixedRoutes).map((name) => admin.getBridge(name)),
    );
    async function countUnfinished() {
      const statuses = await Promise.all(bridges.map((bridge) => bridge.status()));
      // Each of the five bridges gets each message once, and sends it or drops it as an echo.
      return statuses.filter(({ counters }) => counters.messageCount + counters.echoCount !== 3)
        .length;
    }
    await eventually(countUnfinished).toBe(0);
    const listExpected = (...texts: string[]) =>
      texts.flatMap((text) => ["eu", "hub", "us"].map((at) => `${text} at ${at}`));
    await waitForIdleNetwork(network, subscriberQueues);
    expect(received.toSorted()).toEqual(listExpected("eu", "hub", "us"));

    // The bridges alone reach every topic from us.
    for (const { link } of (await admin.listLinks()).items) await admin.stopLink(link);
    await us.publish("topic://linked", "without links");
    await eventually(() => received.length).toBeGreaterThanOrEqual(12);
    await waitForIdleNetwork(network, subscriberQueues);
    expect(received.toSorted()).toEqual(listExpected("eu", "hub", "us", "without links"));
    await Promise.all([us.close(), eu.close()]);
  },
);
