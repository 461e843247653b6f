import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { bodies, simulate } from "../../support/simulator/network.ts";
import { brokerWithConnector, importXml, listEntries, readFixture } from "./support.ts";

const toB = 'uri="static:(tcp://b:61616)"';

/** Sends 30 messages at broker a, and counts those received there and at b. */
async function measureSplit(network: NetworkInput, remoteConsumers: number): Promise<number[]> {
  const net = await simulate(network);
  const local = net.connect("a");
  const remotes = Array.from({ length: remoteConsumers }, () => net.connect("b"));
  for (const client of [local, ...remotes]) await client.consume("queue://Q.TEST");
  await net.run();
  net.send("a", "queue://Q.TEST", bodies("m", 30));
  await net.run();
  expect(net.problems()).toEqual([]);
  return [local.received.length, remotes.flatMap(({ received }) => received).length];
}

describe("an imported network", () => {
  test("leaves the defaults to SpanMQ, and reports those that differ from ActiveMQ's", () => {
    const { network, warnings } = importXml("<broker/>");
    expect(Object.keys(network)).toEqual(["network", "brokers"]);
    expect(warnings.join()).toMatch(/NON_PERSISTENT.*becomes a dead letter.*replayWhenNoConsumers/);
  });

  test("keeps a FIFO queue without a home, and asks for a choice", () => {
    const { network, warnings } = importXml(
      '<broker><destinations><queue physicalName="orders.fifo"/></destinations></broker>',
    );
    expect(network.brokers.a?.queues).toEqual([expect.stringContaining("orders.fifo")]);
    expect(network.bestEffortFifoQueues).toEqual(["orders.fifo"]);
    expect(warnings).toContainEqual(expect.stringContaining("queue://orders.fifo has no home"));
  });

  test.for([
    { conduit: true, split: [15, 15] },
    { conduit: false, split: [10, 20] },
  ])("splits the manual's example $split with conduit $conduit", async ({ conduit, split }) => {
    const a = brokerWithConnector(
      `${toB} conduitSubscriptions="${conduit}" decreaseNetworkConsumerPriority="false"`,
    );
    expect(await measureSplit(importXml([a, "<broker/>"]).network, 2)).toEqual(split);
  });

  test.for([
    { activemqVersion: "5.9", value: false, split: [15, 15] },
    { activemqVersion: "5.15", value: false, split: [15, 15] },
    { activemqVersion: "5.18", value: true, split: [30, 0] },
    { activemqVersion: "6.1", value: true, split: [30, 0] },
  ])("keeps the priorities of $activemqVersion", async ({ activemqVersion, value, split }) => {
    const result = importXml(brokerWithConnector(toB), { activemqVersion });
    expect(listEntries(result)).toContain(`${value}, the default of ActiveMQ ${activemqVersion}`);
    expect(await measureSplit(result.network, 1)).toEqual(split);
  });

  test("copies a composite queue to the recovery region", async () => {
    const net = await simulate(
      importXml(readFixture("activemq/11-dr-copy-composite-static.xml")).network,
    );
    await net.run();
    net.send("a", "queue://ORDERS", bodies("m", 3));
    await net.run();
    expect([net.depth("a", "queue://ORDERS"), net.depth("dr-1", "queue://ORDERS.DR")]).toEqual([
      3, 3,
    ]);
  });
});

describe("peers", () => {
  test.for([
    ["static:(tcp://x:1,tcp://y:1)?maxReconnectDelay=5", ["x", "y"]],
    ["masterslave:(tcp://x:1,tcp://y:1)", ["x"]],
    ["static:(failover:(tcp://x:1,tcp://y:1)?randomize=false,tcp://z:1)", ["x", "z"]],
    ["static:(tcp://mq.eu.example:1,tcp://mq.ap.example:1)", ["mq", "mq-2"]],
    ["static:(tcp://a:1,tcp://b.example:1)", ["b"]],
    ["static:(tcp://localhost:62616)", ["b"]],
    ["multicast://default", ["b"]],
  ] as const)("%s leads to %j", ([uri, peers]) => {
    const b = `<broker><transportConnectors>
      <transportConnector uri="tcp://0.0.0.0:62616" discoveryUri="multicast://default"/>
    </transportConnectors></broker>`;
    const { network } = importXml([brokerWithConnector(`uri="${uri}"`), b]);
    expect(network.brokers.a?.networkConnectors).toMatchObject(peers.map((to) => ({ to })));
  });

  test("an Amazon MQ host gives the region", () => {
    const a = brokerWithConnector('uri="static:(ssl://b-1.mq.eu-west-1.amazonaws.com:61617)"');
    expect(importXml([a, "<broker/>"]).network.brokers.b?.region).toBe("eu-west-1");
  });

  test("a flag replaces discovery, and a misspelt flag is refused", () => {
    const text = readFixture("activemq/08-multicast-group.xml");
    const { network } = importXml(text, { peers: new Map([["nc1", "eu, ap"]]) });
    expect(network.brokers.a?.networkConnectors).toMatchObject([{ to: "eu" }, { to: "ap" }]);
    expect(() => importXml(text, { peers: new Map([["nc2", "eu"]]) })).toThrow("--peer nc2");
    expect(() => importXml(text, { regions: new Map([["x", "eu-west-1"]]) })).toThrow("--region x");
  });
});

test("reads the version from the schema location", () => {
  const text = `<beans xsi:schemaLocation="activemq-core-5.8.0.xsd">${brokerWithConnector(toB)}</beans>`;
  expect(listEntries(importXml(text))).toContain("false, the default of ActiveMQ 5.8");
});

test("reports elements and attributes at their lines", () => {
  const entries = listEntries(importXml(readFixture("activemq/01-topic-queue-pair-duplex.xml")));
  expect(entries).toContain(
    "19 carried policyEntry@inactiveTimoutBeforeGC: inactiveTimeoutBeforeGC",
  );
  expect(entries).toContain("34 unsupported authorizationPlugin: users and their permissions");
  expect(entries).toContain("53 carried networkConnector@duplex: duplex: true");
});

test.for(["excludedDestinations", "dynamicallyIncludedDestinations"])(
  "stops a connector whose %s cannot be read",
  (key) => {
    const result = importXml(
      brokerWithConnector(toB, `<${key}><queue physicalName="%%Q%%"/></${key}>`),
    );
    expect(result.network.brokers.a?.networkConnectors).toMatchObject([{ autoStart: false }]);
    expect(listEntries(result)).toContain("--set Q=VALUE");
  },
);

test("imports every kind of virtual destination", () => {
  const { network } = importXml(readFixture("activemq/12-interceptor-catalogue.xml"));
  expect(network.brokers.a).toMatchObject({
    useVirtualTopics: false,
    virtualDestinations: [
      { mirroredQueue: ">", prefix: "", postfix: ".qmirror" },
      { virtualTopic: ">", prefix: "VirtualTopicConsumers.*." },
      { compositeQueue: "MY.QUEUE", forwardTo: ["queue://FOO", "topic://BAR"] },
      {
        forwardOnly: false,
        forwardTo: [{ selector: "kind = 'odd' AND size < 10" }, { destination: "topic://BAR.ACC" }],
      },
    ],
  });
});

test.for([0, 10_000])("removes idle destinations only with a purge period (%i)", (periodMs) => {
  const { network } = importXml(`<broker schedulePeriodForDestinationPurge="${periodMs}">
    <destinationPolicy><policyEntry queue=">" gcInactiveDestinations="true"/></destinationPolicy>
  </broker>`);
  expect(JSON.stringify(network).includes('"gcInactiveDestinations":true')).toBe(periodMs > 0);
});

test("says what becomes of schedulerSupport", () => {
  const result = importXml(`<broker schedulerSupport="true"/>`);
  expect(JSON.stringify(result)).toContain("every broker obeys AMQ_SCHEDULED_DELAY");
});

test("combines redelivery policies with the closest policy entries", () => {
  const { network } = importXml(`<broker>
    <destinationPolicy><policyMap><policyEntries><policyEntry queue="orders.>">
      <deadLetterStrategy><sharedDeadLetterStrategy>
        <deadLetterQueue><queue physicalName="failed"/></deadLetterQueue>
      </sharedDeadLetterStrategy></deadLetterStrategy>
    </policyEntry></policyEntries></policyMap></destinationPolicy>
    <plugins><redeliveryPlugin><redeliveryPolicyMap>
      <redeliveryPolicyEntries>
        <redeliveryPolicy queue="orders.new" backOffMultiplier="1.5"/>
      </redeliveryPolicyEntries>
      <defaultEntry><redeliveryPolicy maximumRedeliveries="2"/></defaultEntry>
    </redeliveryPolicyMap></redeliveryPlugin></plugins>
  </broker>`);
  const deadLetterStrategy = { sharedDeadLetterStrategy: { deadLetterQueue: "queue://failed" } };
  const ofPlugin = { useExponentialBackOff: false, retryRejected: true };
  const redeliveryPolicy = { maximumRedeliveries: 2, ...ofPlugin };
  expect(network.brokers.a?.destinationPolicies).toEqual([
    { destination: "queue://orders.>", deadLetterStrategy, redeliveryPolicy },
    { destination: "queue://>", redeliveryPolicy },
    { destination: "topic://>", redeliveryPolicy },
    {
      destination: "queue://orders.new",
      deadLetterStrategy,
      redeliveryPolicy: { backOffMultiplier: 1.5, ...ofPlugin },
    },
  ]);
});

test("does not report useVirtualTopics as carried over when interceptors replace it", () => {
  const result = importXml(readFixture("activemq/13-prefixed-two-brokers.xml"));
  expect(result.network.brokers.B1?.useVirtualTopics).toBe(false);
  expect(listEntries(result)).not.toContain("useVirtualTopics: true");
});
