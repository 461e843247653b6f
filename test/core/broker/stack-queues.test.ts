import { describe, expect, test } from "vitest";
import { listDeletedQueues, listStackQueues } from "../../../core/broker/stack-queues.ts";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { getBrokerAddresses } from "../../../core/destination/addresses.ts";
import { brokerId } from "../../../core/ids.ts";
import { withBasePolicy } from "../../support/base-policy.ts";
import { aBrokerConfig } from "../../support/broker-config.ts";
import { sha256 } from "../../support/hash.ts";
import { type Connector, networkOf } from "../../support/simulator/topologies.ts";

const own = getBrokerAddresses(
  "test",
  { id: brokerId("a"), region: "eu-west-1", account: "000000000000" },
  sha256,
);

function getConfig(ways: string, broker: object = {}, connector: Connector = {}) {
  return aBrokerConfig(withBasePolicy(networkOf(ways, connector, { brokers: { a: broker } })), "a");
}

describe("listStackQueues", () => {
  test("separates dispatch's source queues from queues that hold messages", () => {
    const config = getConfig("a <-> b, b <-> c, c -> a", {
      queues: ["orders.new"],
      topics: ["prices"],
      consumers: [{ destination: "audit" }],
    });
    expect(listStackQueues(config, own)).toEqual({
      fed: [
        "spanmq-test-a-sys-ingress",
        "spanmq-test-a-sys-feed",
        "spanmq-test-a-sys-exhausted-q-audit",
        "spanmq-test-a-in-b-to_-a",
        "spanmq-test-a-in-c-to_-a",
      ],
      resting: [
        "spanmq-test-a-sys-dead-letters",
        "spanmq-test-a-sys-undelivered-to_-b",
        "spanmq-test-a-q-orders-new",
        "spanmq-test-a-q-audit",
      ],
    });
  });
});

describe("FIFO destinations", () => {
  const [ingress, deadLetters] = [
    "spanmq-test-a-sys-ingress.fifo",
    "spanmq-test-a-sys-dead-letters.fifo",
  ];

  test.for([
    {
      rule: "add FIFO ingress, feed, dead-letter and link queues if they can be forwarded",
      config: getConfig("a <-> b", { queues: ["orders.fifo"], topics: ["prices.fifo"] }),
      fed: [ingress, "spanmq-test-a-sys-feed.fifo", "spanmq-test-a-in-b-to_-a.fifo"],
      resting: [
        deadLetters,
        "spanmq-test-a-sys-undelivered-to_-b.fifo",
        "spanmq-test-a-q-orders.fifo",
      ],
    },
    {
      rule: "add only FIFO ingress and dead-letter queues if no link permits them",
      config: getConfig(
        "a <-> b",
        { topics: ["prices.fifo"] },
        { excludedDestinations: ["topic://>"] },
      ),
      fed: [ingress],
      resting: [deadLetters],
    },
    {
      rule: "add no queues if none is declared",
      config: getConfig("a <-> b", { queues: ["orders"], topics: ["prices"] }),
      fed: [],
      resting: [],
    },
  ])("$rule", ({ config, fed, resting }) => {
    const fifoOnly = (queues: readonly string[]) =>
      queues.filter((queue) => queue.endsWith(".fifo"));
    const actual = listStackQueues(config, own);
    expect([fifoOnly(actual.fed), fifoOnly(actual.resting)]).toEqual([fed, resting]);
  });
});

test("a JMS bridge from a topic has an undelivered queue and a subscription queue", () => {
  const bridge = {
    source: { broker: "a", destination: "topic://prices" },
    target: { broker: "b", destination: "p" },
  };
  const network: NetworkInput = {
    ...networkOf("a <-> b"),
    jmsBridges: [{ name: "p", qualityOfServiceMode: "DUPLICATES_OK", ...bridge }],
  };
  const { fed, resting } = listStackQueues(aBrokerConfig(network, "a"), own);
  expect([fed, resting]).toEqual([
    expect.arrayContaining(["spanmq-test-a-s-bridge-p"]),
    expect.arrayContaining(["spanmq-test-a-sys-bridge-p-undelivered"]),
  ]);
});

describe("a deployment deletes", () => {
  const declared = { queues: ["one", "two"], consumers: [{ destination: "queue://three" }] };
  const before = getConfig("a <-> b, a <-> c", declared);

  test.for([
    { rule: "no queues if nothing changed", after: before, fed: [], resting: [] },
    {
      rule: "no queues if it only adds",
      after: getConfig("a <-> b, a <-> c, a <-> d", {
        ...declared,
        queues: ["one", "two", "four"],
      }),
      fed: [],
      resting: [],
    },
    {
      rule: "both queues of a removed two-way link",
      after: getConfig("a <-> b, b <-> c", declared),
      fed: ["spanmq-test-a-in-c-to_-a"],
      resting: ["spanmq-test-a-sys-undelivered-to_-c"],
    },
    {
      rule: "only the queue of a removed direction",
      after: getConfig("a <-> b, a -> c", declared),
      fed: ["spanmq-test-a-in-c-to_-a"],
      resting: [],
    },
    {
      rule: "removed declared queues, including a declared consumer's",
      after: getConfig("a <-> b, a <-> c", { queues: ["one"] }),
      fed: ["spanmq-test-a-sys-exhausted-q-three"],
      resting: ["spanmq-test-a-q-two", "spanmq-test-a-q-three"],
    },
  ])("$rule", ({ after, fed, resting }) => {
    expect(listDeletedQueues(before, after, own)).toEqual({ fed, resting });
  });
});
