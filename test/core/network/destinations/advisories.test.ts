import { describe, expect, test, vi } from "vitest";
import { findReadinessBlockers } from "../../../../core/broker/destinations/readiness.ts";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { permissivePolicy } from "../../../support/base-policy.ts";
import { sha256 } from "../../../support/hash.ts";
import { takeAdvisories } from "../../../support/simulator/advisories.ts";
import { simulate } from "../../../support/simulator/network.ts";
import { consume } from "../../../support/simulator/shortcuts.ts";

const prefix = "topic://ActiveMQ.Advisory.";

function pair(a: object = {}): NetworkInput {
  const networkConnectors = [{ name: "ab", to: "b", duplex: true }];
  return {
    network: "test",
    brokers: { a: { region: "us-east-1", networkConnectors, ...a }, b: { region: "eu-west-1" } },
  };
}

async function watch(topic: string, settings: object = {}) {
  const net = await simulate(pair(settings));
  const watcher = await consume(net, "a", prefix + topic);
  return { net, watcher, take: () => takeAdvisories(watcher) };
}

describe("consumer advisories", () => {
  test("count local and remote consumers as they start, stop and crash", async () => {
    const { net, take } = await watch("Consumer.Queue.q");
    const local = await consume(net, "a", "queue://q", { selector: "x = 1" });
    const remote = await consume(net, "b", "queue://q");
    await consume(net, "a", "queue://other");
    await remote.close();
    local.goSilent();
    await net.run(360_000);

    expect(take()).toMatchObject([
      { type: "ConsumerInfo", consumerCount: 1, selector: "x = 1", originBrokerName: "a" },
      { type: "ConsumerInfo", consumerCount: 2, networkSubscription: true, brokerPath: ["b"] },
      { type: "RemoveInfo", consumerCount: 1, consumerId: "network/b" },
      { type: "RemoveInfo", consumerCount: 0 },
    ]);
    expect(net.problems()).toEqual([]);
  });

  test("report a FIFO queue's consumers", async () => {
    const { net, take } = await watch("Consumer.Queue.q.fifo", { queues: ["q.fifo"] });
    await consume(net, "a", "queue://q.fifo");
    expect(take()).toMatchObject([{ consumerCount: 1 }]);
  });

  test("are sent again after a failure, which does not delay the consumer", async () => {
    const { net, take } = await watch("Consumer.>");
    vi.spyOn(net.broker("a").control.targets, "sendBatch").mockResolvedValueOnce([
      { status: "rejected", cause: "throttled", why: "slow down" },
    ]);
    await consume(net, "a", "topic://t");
    expect(take()).toMatchObject([{ consumerCount: 1 }]);
    expect(net.problems()).toEqual([]);
  });
});

describe("advisory subscriptions", () => {
  test("send the current state to a new subscriber only", async () => {
    const { net, take } = await watch(">");
    await consume(net, "a", "queue://q");
    take();
    const late = await consume(net, "a", `${prefix}>`);

    expect(
      takeAdvisories(late)
        .map(({ topic }) => topic)
        .toSorted(),
    ).toEqual(["Consumer.Queue.q", "NetworkBridge", "Queue"]);
    expect(take()).toEqual([]);
  });

  test("deliver once to a composite whose parts overlap", async () => {
    const { net, take } = await watch("Consumer.>,ActiveMQ.Advisory.Consumer.Queue.*");
    await consume(net, "a", "queue://q");
    expect(take()).toHaveLength(1);
  });

  test("keep advisories for an offline durable subscriber", async () => {
    const net = await simulate(pair());
    const durable = { clientID: "ops", subscriptionName: "queues" };
    const client = net.connect("a");
    const id = await client.consume(`${prefix}Queue`, { durable });
    await net.run();
    await client.drop(id);
    await consume(net, "a", "queue://q");
    await client.consume(`${prefix}Queue`, { durable });
    await net.run();
    expect(takeAdvisories(client)).toMatchObject([{ operation: "add", destination: "queue://q" }]);
  });

  test("survive a deployment", async () => {
    const { net, take } = await watch("Queue", { queues: ["old"] });
    await net.redeploy("a", pair({ queues: ["old", "new"] }));
    await net.run();
    expect(take()).toMatchObject([{ destination: "queue://old" }, { destination: "queue://new" }]);
  });

  test("use SNS for a declared topic, which also reaches other brokers", async () => {
    const net = await simulate(pair({ topics: ["ActiveMQ.Advisory.Queue"] }));
    const local = await consume(net, "a", `${prefix}Queue`);
    await net.redeploy("b", {
      ...pair(),
      brokers: {
        ...pair().brokers,
        b: { region: "eu-west-1", topics: ["ActiveMQ.Advisory.Queue"] },
      },
    });
    const remote = await consume(net, "b", `${prefix}Queue`);
    net.send("a", "queue://q", ["m"]);
    await net.run();
    for (const client of [local, remote])
      expect(takeAdvisories(client)).toMatchObject([{ originBrokerName: "a" }]);
  });

  test.for([
    [{}, []],
    [{ advisorySupport: false }, [{ for: expect.stringContaining("advisorySupport") }]],
  ] as const)("do not wait for an absent peer with %j", async ([settings, expected]) => {
    const net = await simulate(pair(settings), { absent: ["b"] });
    const { connection } = await consume(net, "a", `${prefix}>`);
    const { stateStore } = net.broker("a");
    expect(await findReadinessBlockers(stateStore, sha256, connection, 1, net.now())).toMatchObject(
      expected,
    );
  });

  test("cost nothing after the last subscriber has left", async () => {
    const { net, watcher } = await watch(">", { queues: ["q"] });
    await watcher.close();
    await net.run();
    const { stateStore, control } = net.broker("a");
    const read = vi.spyOn(stateStore, "read");
    const send = vi.spyOn(control.targets, "sendBatch");
    await consume(net, "a", "topic://>");
    await consume(net, "a", "queue://q");

    expect(read.mock.calls.filter(([kind]) => kind === "advised")).toEqual([]);
    expect(send).not.toHaveBeenCalled();
    // A consumer's approval stays until a later one in its scope sweeps it away.
    const rows = [...net.rows("a").keys()].filter((row) => !row.startsWith("approval "));
    expect(rows.filter((row) => /advis/i.test(row))).toEqual([]);
  });
});

test("NetworkBridge follows commands and outages", async () => {
  const { net, take } = await watch("NetworkBridge");
  for (const change of [
    () => net.command("a", "ab", "stop"),
    () => net.command("a", "ab", "start"),
    () => net.cut("b"),
    () => net.heal("b"),
  ]) {
    await change();
    await net.run(240_000);
  }
  expect(take()).toMatchObject(
    [true, false, true, false, true].map((started) => ({ started, brokerName: "b", link: "a:ab" })),
  );
});

describe("message advisories", () => {
  test("on a declared topic report an expired message that a consumer discards", async () => {
    const topics = ["ActiveMQ.Advisory.Expired.Topic.t"];
    const destinationPolicies = [{ destination: "topic://t", ...permissivePolicy }];
    const { net, take } = await watch("Expired.Topic.t", { topics, destinationPolicies });
    const subscriber = await consume(net, "a", "topic://t");
    subscriber.pause();
    const expiration = net.now() + 5_000;
    net.send("a", "topic://t", ["m"], { expiration, deliveryMode: "NON_PERSISTENT" });
    await net.run(10_000);
    subscriber.resume();
    await net.run();
    expect(subscriber.bodies()).toEqual([]);
    expect(take()).toMatchObject([{ orignalDestination: "topic://t" }]);
  });

  test.for([
    ["on arrival", -1, "PERSISTENT", ["Expired.Queue.q", "MessageDLQd.Queue.q"]],
    ["in the backlog", 40_000, "PERSISTENT", ["Expired.Queue.q", "MessageDLQd.Queue.q"]],
    ["and is discarded", 40_000, "NON_PERSISTENT", ["Expired.Queue.q"]],
  ] as const)("report a message that expires %s", async ([, ttlMs, deliveryMode, topics]) => {
    const destinationPolicies = [{ destination: "q", ...permissivePolicy }];
    const { net, take } = await watch("*.Queue.q", { queues: ["q"], destinationPolicies });
    net.send("a", "queue://q", ["m"], { expiration: net.now() + ttlMs, deliveryMode });
    await net.run(300_000);
    const [{ messageId } = expect.fail()] = net
      .broker("a")
      .outcomes.filter((entry) => entry.messageId);
    expect(take()).toMatchObject(
      topics.map((topic) => ({
        topic,
        orignalMessageId: messageId,
        orignalDestination: "queue://q",
      })),
    );
  });

  test("give the reason for a dead letter", async () => {
    const { net, take } = await watch("MessageDLQd.>", { autoCreateDestinations: [] });
    net.send("a", "queue://unknown", ["m"]);
    await net.run();
    expect(take()).toMatchObject([{ reason: "not-creatable" }]);
  });
});
