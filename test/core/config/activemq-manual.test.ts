import { expect, test } from "vitest";
import { parseValidNetwork } from "./parse.ts";

const included = { dynamicallyIncludedDestinations: ["queue://in.foo", "topic://in.bar"] };
const always = { staticallyIncludedDestinations: ["queue://always", "topic://always"] };
const virtualDestinations = [
  { compositeTopic: "in.bar", forwardOnly: false, forwardTo: ["queue://in.bar.forward"] },
];

function withQueueFilter(conditionalNetworkBridgeFilterFactory: object): object {
  return {
    destinationPolicies: [
      { destination: "queue://TEST.>", enableAudit: false, conditionalNetworkBridgeFilterFactory },
    ],
  };
}

/** The settings of each example: the local broker's connectors, and the remote broker. */
const examples: [title: string, connectors: object[], remote?: object][] = [
  [
    "two duplex connectors",
    ["SYSTEM1", "SYSTEM2"].map((name) => ({
      name,
      duplex: true,
      dynamicallyIncludedDestinations: [`topic://${name}`],
    })),
  ],
  ["a dynamic network", [included]],
  [
    "an advisory filter",
    [{ ...included, destinationFilter: "Queue.in.foo,ActiveMQ.Advisory.Consumer.Topic.in.bar" }],
  ],
  ["a static network", [{ ...always, staticBridge: true }], { advisorySupport: false }],
  ["an unused advisory filter", [{ ...always, destinationFilter: "NO_DESTINATION" }]],
  ["a composite topic", [included], { virtualDestinations }],
  [
    "demand through a composite topic",
    [{ ...included, useVirtualDestSubs: true }],
    { virtualDestinations, useVirtualDestSubs: true },
  ],
  [
    "demand on creation",
    [{ ...included, useVirtualDestSubs: true }],
    { virtualDestinations, useVirtualDestSubs: true, useVirtualDestSubsOnCreation: true },
  ],
  [
    "a virtual topic",
    [{ dynamicallyIncludedDestinations: ["topic://VirtualTopic.>"] }],
    { useVirtualDestSubs: true },
  ],
  ["all three lists", [{ ...included, ...always, excludedDestinations: ["queue://out"] }]],
  ["queues only", [{ conduitSubscriptions: false, excludedDestinations: ["topic://>"] }]],
  ["local consumers first", [{ decreaseNetworkConsumerPriority: true }]],
  ["local replies only", [{ bridgeTempDestinations: false }]],
  [
    "stuck messages",
    [{ duplex: true }],
    {
      ...withQueueFilter({ replayWhenNoConsumers: true, replayDelay: 1_000 }),
      rebalanceClusterClients: true,
    },
  ],
  ["throttling", [{ duplex: true }], withQueueFilter({ rateLimit: 10, rateDuration: 1_000 })],
];

test.for(examples)(
  "accepts the settings from ActiveMQ's manual for %s",
  ([, connectors, remote]) => {
    const peer = { to: "remote", uri: "static:(tcp://host)" };
    const network = parseValidNetwork({
      network: "manual",
      brokers: {
        local: {
          region: "us-east-1",
          networkConnectors: connectors.map((connector) => ({ ...peer, ...connector })),
        },
        remote: { region: "eu-west-1", ...remote },
      },
    });
    expect(network.connectors.filter(({ from }) => from === "local")).toHaveLength(
      connectors.length,
    );
  },
);
