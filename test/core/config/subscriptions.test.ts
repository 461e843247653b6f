import { describe, expect, test } from "vitest";
import { listFeedLanes } from "../../../core/config/feeds.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { describeConfigWarning } from "../../../core/config/warning.ts";
import { suggestLocalSubscribers } from "../../../core/config/warnings/subscriptions.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { findRules } from "../../../core/destination/virtual.ts";
import { brokerId } from "../../../core/ids.ts";
import { listFaults, parseValidNetwork } from "./parse.ts";

interface Changes {
  readonly us?: object;
  readonly eu?: object;
  readonly policies?: readonly object[];
  readonly [key: string]: unknown;
}

function createFile({ us, eu, policies = [], ...rest }: Changes = {}) {
  return {
    network: "shop",
    defaults: {
      topics: ["payments", "payments.fifo", "VirtualTopic.a"],
      destinationPolicies: policies,
    },
    subscriptions: { ledger: { topic: "payments" } },
    brokers: { us: { region: "us-east-1", ...us }, eu: { region: "eu-west-1", ...eu } },
    links: ["us <-> eu"],
    ...rest,
  };
}

const getConfig = (changes: Changes, broker = "us") =>
  getBrokerConfig(parseValidNetwork(createFile(changes)), brokerId(broker));
const withLedger = (ledger: unknown) => ({ subscriptions: { ledger } });
const withLink = (options: object) => ({ links: [{ link: "us <-> eu", ...options }] });
const withBridge = (source: string, options = {}) => ({
  jmsBridges: [
    {
      name: "copy",
      qualityOfServiceMode: "DUPLICATES_OK",
      source: { broker: "us", destination: source },
      target: { broker: "eu", destination: "topic://payments" },
      ...options,
    },
  ],
});
const protect = (destination: string, mode = "async") => ({
  destination,
  standby: { broker: "eu", mode },
});
const fifo = {
  subscriptions: { "ledger.fifo": { topic: "payments.fifo" } },
  policies: [{ destination: "queue://ledger.fifo", home: "us" }],
};

describe("expansion", () => {
  test.for(["us", "eu"])("gives %s the queue, and a rule after the written ones", (broker) => {
    const own = { queues: ["jobs"], virtualDestinations: [{ mirroredQueue: "jobs" }] };
    const entry = withLedger({ topic: "topic://payments", selector: "kind = 'paid'" });
    expect(getConfig({ [broker]: own, ...entry }, broker)).toMatchObject({
      queues: ["jobs", "ledger"],
      virtualDestinations: [
        { type: "mirror" },
        {
          type: "composite",
          source: "topic://payments",
          forwardTo: [{ destination: "queue://ledger", selector: "kind = 'paid'" }],
          forwardOnly: false,
          sendWhenNotMatched: false,
          subscription: "ledger",
        },
      ],
    });
  });

  test("leaves only an ordinary queue of a removed subscription", () => {
    const removed = getConfig(withLedger({ topic: "gone", removed: true }));
    expect(removed).toEqual(getConfig({ subscriptions: undefined, us: { queues: ["ledger"] } }));
  });

  test("stores nothing for an empty key", () => {
    const [empty, absent] = [{}, undefined].map((subscriptions) => getConfig({ subscriptions }));
    expect(JSON.stringify(empty)).toBe(JSON.stringify(absent));
    expect(absent).not.toHaveProperty("virtualDestinations");
  });

  test("applies only the subscription's rule to a FIFO topic, and none to its queue", () => {
    const virtualDestinations = [
      { compositeTopic: ">", forwardTo: ["all"], forwardOnly: false },
      { virtualTopic: ">" },
      { mirroredQueue: "ledger.>" },
    ];
    const config = getConfig({ ...fifo, us: { virtualDestinations } });
    expect(findRules(config, toDestination("topic://payments.fifo"))).toMatchObject([
      { subscription: "ledger.fifo" },
    ]);
    expect(findRules(config, toDestination("queue://ledger.fifo"))).toEqual([]);
  });

  test("gives a single broker only the FIFO feed for a FIFO subscription", () => {
    const us = {
      region: "us-east-1",
      topics: ["payments.fifo"],
      destinationPolicies: fifo.policies,
    };
    const file = { network: "shop", subscriptions: fifo.subscriptions, brokers: { us } };
    expect(listFeedLanes(getBrokerConfig(parseValidNetwork(file), brokerId("us")))).toEqual([true]);
  });
});

describe("refusals", () => {
  const many = Array.from({ length: 101 }, (_, index) => [`s${index}`, { topic: "payments" }]);
  const composite = (entry: object) => ({
    eu: { virtualDestinations: [{ forwardTo: ["audit"], ...entry }] },
  });

  test.for<[string, Changes, string]>([
    ["a list", { subscriptions: [] }, "`subscriptions` (a list): must be an object"],
    ["a bare topic", withLedger("payments"), 'must be an object such as { "topic"'],
    ["no topic", withLedger({}), "`subscriptions.ledger.topic`: is missing"],
    ["a misspelt key", withLedger({ topc: "payments" }), "did you mean `topic`?"],
    ["a wildcard", withLedger({ topic: "payments.>" }), "without a wildcard"],
    ["two topics", withLedger({ topic: "a,b" }), "must be one destination"],
    ["a queue as topic", withLedger({ topic: "queue://payments" }), "must be a topic"],
    ["a bad selector", withLedger({ topic: "payments", selector: "a =" }), "must be a selector"],
    ...["", "a.*", "a,b", "queue://a", "topic://a"].map((name): [string, Changes, string] => [
      `the name "${name}"`,
      { subscriptions: { [name]: { topic: "payments" } } },
      "must have the name of one queue",
    ]),
    ["a queue's name", { eu: { queues: ["queue://ledger"] } }, "`brokers.eu.queues` already has"],
    ["too many", { subscriptions: Object.fromEntries(many) }, "at most 100 entries for one topic"],
    [
      "an undeclared topic",
      withLedger({ topic: "payment" }),
      'add "payment" to `defaults.topics`, or did you mean "payments"?',
    ],
    [
      "a topic that one broker lacks",
      { ...withLedger({ topic: "local" }), us: { topics: ["local"] } },
      "eu does not declare topic://local",
    ],
    [
      "a removed topic",
      { eu: { topics: [{ name: "payments", removed: true }] } },
      "eu is removing topic://payments",
    ],
    [
      "a FIFO name",
      { subscriptions: { "ledger.fifo": { topic: "payments" } } },
      "remove .fifo from the name",
    ],
    [
      "a FIFO queue without a home",
      { ...fifo, policies: [], bestEffortFifoQueues: ["ledger.fifo"] },
      '{ "destination": "queue://ledger.fifo", "home": "us" }',
    ],
    [
      "the built-in virtual topic",
      withLedger({ topic: "VirtualTopic.a" }),
      '{ "virtualTopic": "VirtualTopic.a" } to `brokers.us.virtualDestinations`',
    ],
    [
      "a forward-only topic",
      composite({ compositeTopic: "*" }),
      "`brokers.eu.virtualDestinations`",
    ],
    [
      "a forward-only queue",
      composite({ compositeQueue: "ledger" }),
      "queue://ledger is a composite",
    ],
    [
      "a cycle",
      composite({ compositeQueue: "ledger", forwardTo: ["topic://payments"], forwardOnly: false }),
      "`subscriptions.ledger` (a list): forwards in a cycle",
    ],
    [
      "a link without the queue",
      withLink({ dynamicallyIncludedDestinations: ["topic://>"] }),
      "carries topic://payments but not queue://ledger",
    ],
    [
      "a link without the topic",
      withLink({ excludedDestinations: ["topic://payments"] }),
      'add "queue://ledger" to its excludedDestinations',
    ],
    [
      "a bridge that publishes the topic's events again",
      withBridge("topic://payments"),
      "bridge copy publishes the events of topic://payments again at eu",
    ],
    [
      "a standby for only the topic",
      { policies: [protect("topic://payments")] },
      '{ "destination": "queue://ledger", "standby": { "broker": "eu", "mode": "async" } }',
    ],
    [
      "a standby for only the queue",
      { policies: [protect("queue://>")] },
      '{ "destination": "topic://payments", "standby": { "broker": "eu", "mode": "async" } }',
    ],
    [
      "two modes",
      { policies: [protect("topic://payments", "sync"), protect("queue://ledger")] },
      '"queue://ledger", "standby": { "broker": "eu", "mode": "sync" }',
    ],
  ])("refuses %s", ([, changes, text]) => {
    expect(listFaults(createFile(changes))).toEqual([expect.stringContaining(text)]);
  });

  const virtual = { virtualDestinations: [{ virtualTopic: "VirtualTopic.a" }] };
  test.for<[string, Changes]>([
    ["a FIFO topic with a home", fifo],
    ["one standby", { policies: [protect("topic://>", "sync"), protect("queue://>", "sync")] }],
    ["a composite that withholds nothing", composite({ compositeTopic: "*", forwardOnly: false })],
    ["a declared consumer", { eu: { consumers: [{ destination: "ledger" }] } }],
    [
      "a written virtual topic",
      { ...withLedger({ topic: "VirtualTopic.a" }), us: virtual, eu: { useVirtualTopics: false } },
    ],
    [
      "one link for queues and one for topics",
      {
        links: ["queue", "topic"].map((name) => ({
          link: "us <-> eu",
          name,
          dynamicallyIncludedDestinations: [`${name}://>`],
        })),
      },
    ],
  ])("accepts %s without a warning", ([, changes]) => {
    expect(parseValidNetwork(createFile(changes)).warnings).toEqual([]);
  });
});

test.for([
  ["from another destination", withBridge("queue://payments")],
  ["that is removed", withBridge("topic://payments", { removed: true })],
] as const)("accepts a bridge to the topic %s", ([, changes]) => {
  expect(() => parseValidNetwork(createFile(changes))).not.toThrow();
});

describe("warnings", () => {
  const listWarnings = (changes: Changes) =>
    parseValidNetwork(createFile(changes)).warnings.map(describeConfigWarning);
  const subscriber = {
    consumers: [{ destination: "topic://payments", clientID: "a", subscriptionName: "b" }],
  };
  const consumer = { consumers: [{ destination: "ledger" }] };
  const oneWay = { links: ["us -> eu"] };

  test("warns about a subscriber of the other kind that a link serves", () => {
    expect(listWarnings({ eu: subscriber })).toEqual([
      expect.stringContaining("a subscriber of its own at eu"),
    ]);
    expect(listWarnings({ ...oneWay, us: subscriber, eu: consumer })).toEqual([]);
  });

  test.for<[string, Changes]>([
    ["a one-way link", oneWay],
    ["a one-way link from the consumer", { ...oneWay, us: consumer }],
    ["a TTL of 0", { ...withLink({ messageTTL: 0 }), us: consumer }],
  ])("warns about a queue without a route to a consumer: %s", ([, changes]) => {
    expect(listWarnings(changes)).toEqual([
      expect.stringContaining("published at eu cannot reach a consumer of queue://ledger at us"),
    ]);
  });

  test("suggests that links prefer local consumers", () => {
    const suggest = (changes: Changes) =>
      suggestLocalSubscribers(parseValidNetwork(createFile(changes)));
    expect(suggest({})).toEqual([expect.stringMatching(/Priority": true on .*us -> eu/)]);
    for (const changes of [withLink({ decreaseNetworkConsumerPriority: true }), fifo])
      expect(suggest(changes)).toEqual([]);
  });
});
