import { readFileSync } from "node:fs";
import { beforeAll, describe, expect, test } from "vitest";
import { toReceivedMessage } from "../../client/message/received.ts";
import {
  advisoryPrefix,
  getConsumerAdvisoryName,
  getDeadLetterAdvisoryName,
  getDestinationAdvisoryName,
  getExpiryAdvisoryName,
  isAdvisoryTopic,
  networkBridgeAdvisoryName,
} from "../../core/destination/advisory-topic.ts";
import { type Destination, toDestination } from "../../core/destination/destination.ts";
import type { Message } from "../../core/message/message.ts";
import type { ConsumerOptions } from "../support/simulator/client.ts";
import { simulate } from "../support/simulator/network.ts";
import { consume } from "../support/simulator/shortcuts.ts";
import { selectCases } from "./name-cases.ts";
import { activeMqDefaults } from "./network-input.ts";

interface RecordedAdvisory {
  readonly topic: string;
  readonly properties: Readonly<Record<string, unknown>>;
}

const differences = readFileSync("docs/reference/differences.md", "utf8");

/** Returns whether brokers send the advisory. If not, docs/reference/differences.md must name it. */
function isSentOrDocumented(topic: string): boolean {
  if (isAdvisoryTopic({ kind: "topic", name: topic })) return true;
  const [kind, subkind] = topic.slice(advisoryPrefix.length).split(".");
  expect(differences).toContain(`\`${kind === "NetworkBridge" ? `${kind}.${subkind}` : kind}\``);
  return false;
}

function listTopics(destination: Destination): string[] {
  return [getConsumerAdvisoryName, getExpiryAdvisoryName, getDeadLetterAdvisoryName].map(
    (getName) => getName(destination),
  );
}

async function startWatchedBroker() {
  const net = await simulate({
    defaults: activeMqDefaults,
    network: "oracle",
    brokers: { a: { region: "eu-west-1", autoCreateDestinations: ["queue://>", "topic://>"] } },
  });
  const watcher = await consume(net, "a", `topic://${advisoryPrefix}>`);
  async function collect(): Promise<Message[]> {
    await net.run();
    return watcher.received.splice(0).map(({ message }) => message);
  }
  return { net, collect };
}

describe("advisory topic names", () => {
  const builders: Record<string, (destination: Destination) => string | string[]> = {
    AllDestination: listTopics,
    Consumer: getConsumerAdvisoryName,
    Destination: getDestinationAdvisoryName,
    ExpiredMessage: getExpiryAdvisoryName,
    ExpiredQueueMessage: ({ name }) => getExpiryAdvisoryName({ kind: "queue", name }),
    ExpiredTopicMessage: ({ name }) => getExpiryAdvisoryName({ kind: "topic", name }),
    MessageDLQd: getDeadLetterAdvisoryName,
    NetworkBridge: () => networkBridgeAdvisoryName,
  };
  for (const { id, input, output } of selectCases("advisory-topic")) {
    const build = builders[String(input.advisory)];
    test(`${id}: ${input.advisory} ${build ? "matches" : "is documented as not sent"}`, () => {
      if (!build) return expect(isSentOrDocumented(String(output))).toBe(false);
      const expected = Array.isArray(output) ? output.filter(isSentOrDocumented) : output;
      expect(build(toDestination(String(input.dest ?? "unused")))).toEqual(expected);
    });
  }
});

describe("advisory constants", () => {
  let messages: Message[] = [];
  beforeAll(async () => {
    const { net, collect } = await startWatchedBroker();
    for (const destination of ["queue://x", "topic://x"]) {
      await consume(net, "a", destination);
      net.send("a", destination, ["expired"], { expiration: 1 });
    }
    messages = await collect();
  });

  test.for(selectCases("advisory-constant"))("$id: $output is sent or documented", ({ output }) => {
    const topics = [
      networkBridgeAdvisoryName,
      ...messages.map(({ destination }) => destination.name),
    ];
    const names = messages.flatMap(({ type, properties }) => [type, ...Object.keys(properties)]);
    const isSent = (value: string): boolean =>
      names.includes(value) ||
      topics.some((topic) => (value.endsWith(".") ? topic.startsWith(value) : topic === value));
    for (const value of String(output).split(",")) {
      if (value.startsWith(advisoryPrefix))
        expect(isSent(value) || !isSentOrDocumented(value), value).toBe(true);
      else expect(isSent(value) || differences.includes(`\`${value}\``), value).toBe(true);
    }
  });
});

describe("the advisories of a client session", () => {
  const durable = { clientID: "client", subscriptionName: "sub" };
  const consumers: readonly [string, string, ConsumerOptions?][] = [
    ["create consumer on queue://Q.X", "queue://Q.X"],
    [
      "create second consumer on queue://Q.X with selector a = 1",
      "queue://Q.X",
      { selector: "a = 1" },
    ],
    ["create consumer on topic://T.X", "topic://T.X"],
    ["create durable subscriber sub on topic://T.D", "topic://T.D", { durable }],
    ["create wildcard consumer on queue://w.>", "queue://w.>"],
    ["create composite consumer on queue://x1,x2", "queue://x1,x2"],
    [
      "create virtual topic consumer on queue://Consumer.A.VirtualTopic.Y",
      "queue://Consumer.A.VirtualTopic.Y",
    ],
  ];
  const observed = new Map<string, Message[]>();

  beforeAll(async () => {
    const { net, collect } = await startWatchedBroker();
    // ActiveMQ creates Q.P with its producer. The composite's parts are compared as consumers only.
    net.send("a", "queue://Q.P,x1,x2", ["first"]);
    await collect();
    const client = net.connect("a");
    for (const [operation, destination, options] of consumers) {
      await client.consume(destination, options);
      observed.set(operation, await collect());
    }
    net.send("a", "queue://Q.P", ["second"]);
    observed.set("send to queue://Q.P", await collect());
    await client.close();
    observed.set("close connection", await collect());
  });

  test.for(selectCases("advisory-live"))("$id: $input.operation", ({ input, output }) => {
    const expected = (output as { advisories: RecordedAdvisory[] }).advisories
      .filter(({ topic }) => isSentOrDocumented(topic))
      .flatMap(splitCompositeAdvisory);
    // An operation that is not replayed, such as creating a temporary queue, calls no broker.
    const actual = (observed.get(String(input.operation)) ?? []).map(toRecordedAdvisory);
    expect(actual).toEqual(expect.arrayContaining(expected));
    expect(actual).toHaveLength(expected.length);
  });
});

/** See parts-by-themselves in README.md. Each part has a count of its own. */
function splitCompositeAdvisory(advisory: RecordedAdvisory): RecordedAdvisory[] {
  const [, prefix, names] = /^(.*?\.(?:Queue|Topic)\.)(.*&sbquo;.*)$/.exec(advisory.topic) ?? [];
  if (!names) return [advisory];
  const properties = { ...advisory.properties, consumerCount: expect.any(Number) };
  return names.split("&sbquo;").map((name) => ({ ...advisory, topic: prefix + name, properties }));
}

function toRecordedAdvisory(message: Message) {
  const { type, text, properties } = toReceivedMessage(message, 1);
  const masked = Object.entries(properties).map(([name, value]) => [
    name,
    typeof value === "string" ? "<String>" : value,
  ]);
  return {
    topic: message.destination.name,
    JMSType: type,
    dataStructure: JSON.parse(text).type,
    properties: Object.fromEntries(masked),
  };
}
