import { describe, expect, test } from "vitest";
import { createAddressResolver } from "../../../../aws/addresses.ts";
import {
  findUpdateBlockers,
  type TeardownPorts,
  tearDownBroker,
} from "../../../../core/broker/lifecycle/teardown.ts";
import type { BrokerConfig } from "../../../../core/config/broker-config.ts";
import type { OutgoingEvent } from "../../../../core/model/event-senders.ts";
import { aBrokerConfig } from "../../../support/broker-config.ts";
import { sha256 } from "../../../support/hash.ts";
import { createMemoryCancellations } from "../../../support/memory/cancellations.ts";
import { createMemoryCloud } from "../../../support/memory/cloud.ts";
import { createMemoryPorts } from "../../../support/memory/ports.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

function buildConfig(broker: object = {}, ways = "a <-> b, c -> a, b -> c") {
  return aBrokerConfig(networkOf(ways, {}, { brokers: { a: broker } }), "a");
}

/** Sets up broker a with this configuration and records each teardown step in `done`. */
async function setUp(config: BrokerConfig = buildConfig()) {
  const cloud = createMemoryCloud(() => 0);
  const stateStore = createMemoryStateStore();
  await stateStore.write("broker", "", "broker", { config, version: 1, keys: [], peerKeys: {} }, 0);
  const { inventory, depths, resources } = createMemoryPorts(cloud, config, sha256);
  const { own } = createAddressResolver(config, sha256);
  const done: string[] = [];
  const sentEvents: OutgoingEvent[] = [];
  let now = 100;
  const ports: TeardownPorts = {
    stateStore,
    cancellations: createMemoryCancellations(),
    inventory: {
      list: inventory.list,
      remove: async (resource) => {
        done.push(`remove ${resource.name}`);
        await inventory.remove(resource);
      },
    },
    depths: {
      messagesIn: async (queue) => {
        done.push(`read ${queue}`);
        return depths.messagesIn(queue);
      },
    },
    events: {
      send: async (events) => {
        done.push(...events.map(({ to, event }) => `${event.event} to ${to}`));
        sentEvents.push(...events);
        return { dropped: events.length };
      },
    },
    countPendingCommits: async () => 0,
    existingTopics: { unsubscribeAll: async () => {} },
    protection: { lift: async () => void done.push("lift protection") },
    key: {
      ensure: () => Promise.reject(new Error("teardown must not create a key")),
      remove: async () => void done.push("remove key"),
    },
    clock: () => ++now,
    sleep: async (ms) => void done.push(`sleep ${ms}`),
    depthLag: 60_000,
  };
  const closing = async () => (await stateStore.read("broker", "", "broker"))?.value.closing;
  const send = (queue: string) => {
    cloud.queues.create(own.queueArn(queue));
    cloud.queues.send(own.queueArn(queue), { body: "left", attributes: {} });
  };
  return {
    ports,
    config,
    own,
    done,
    sentEvents,
    closing,
    send,
    resources,
    cloud,
    stateStore,
  };
}

const prices = { kind: "destination", destination: { kind: "topic", name: "prices" } } as const;
const orders = { kind: "destination", destination: { kind: "queue", name: "orders" } } as const;
const inbox = { kind: "own-queue", queue: "conn.c1" } as const;

function readings(done: readonly string[]) {
  return done.filter((step) => step.startsWith("read "));
}

describe("broker teardown", () => {
  test("notifies peers, waits, checks depths, then removes dynamic resources, protection and key", async () => {
    const { ports, config, own, done, sentEvents, closing, resources, cloud } = await setUp();
    for (const resource of [prices, orders, inbox]) await resources.make(resource);
    expect(await tearDownBroker(ports, config, own)).toEqual([]);
    expect(done.filter((step) => !step.startsWith("read "))).toEqual([
      "closing to b",
      "closing to c",
      "sleep 60000",
      "sleep 60000",
      "remove spanmq-test-a-t-prices",
      "remove spanmq-test-a-q-orders",
      "remove spanmq-test-a-s-conn-c1",
      "lift protection",
      "remove key",
    ]);
    const inputs = [
      "read spanmq-test-a-sys-ingress",
      "read spanmq-test-a-sys-feed",
      "read spanmq-test-a-in-b-to_-a",
      "read spanmq-test-a-in-c-to_-a",
    ];
    expect(readings(done)).toEqual([
      ...inputs,
      ...inputs,
      "read spanmq-test-a-sys-dead-letters",
      "read spanmq-test-a-sys-undelivered-to_-b",
      "read spanmq-test-a-q-orders",
      "read spanmq-test-a-s-conn-c1",
    ]);
    expect(await closing()).toBe(101);
    expect(sentEvents[0]).toEqual({
      to: "b",
      event: { event: "closing", from: "a", counter: 102 },
    });
    expect([...cloud.made]).toEqual([]);
  });

  test.for([
    { rule: "a declared queue", queue: "spanmq-test-a-q-declared" },
    { rule: "an auto-created queue", queue: "spanmq-test-a-q-orders" },
    { rule: "a client queue", queue: "spanmq-test-a-s-conn-c1" },
    { rule: "an inbound queue", queue: "spanmq-test-a-in-b-to_-a" },
    { rule: "ingress", queue: "spanmq-test-a-sys-ingress" },
    { rule: "undelivered", queue: "spanmq-test-a-sys-undelivered-to_-b" },
    { rule: "the dead-letter queue", queue: "spanmq-test-a-sys-dead-letters" },
  ])("deletes nothing and reopens the broker if a message is in $rule", async ({ queue }) => {
    const { ports, config, own, done, closing, send, resources } = await setUp(
      buildConfig({ queues: ["declared"] }),
    );
    for (const resource of [orders, inbox]) await resources.make(resource);
    send(queue);
    expect(await tearDownBroker(ports, config, own)).toEqual([{ queue, messages: 1 }]);
    expect(await closing()).toBeUndefined();
    expect(done.at(-1)).toBe("deployed to a");
    expect(done.filter((step) => /remove|lift/.test(step))).toEqual([]);
  });

  test.for([
    { rule: "control events", queue: "spanmq-test-a-sys-control" },
    { rule: "an unmanaged queue with a matching name", queue: "spanmq-test-a-q-handmade" },
    { rule: "another broker's messages", queue: "spanmq-test-b-q-orders" },
  ])("ignores $rule and keeps that queue", async ({ queue }) => {
    const { ports, config, own, send, cloud } = await setUp();
    send(queue);
    expect(await tearDownBroker(ports, config, own)).toEqual([]);
    expect(cloud.queues.depth(own.queueArn(queue))?.visible).toBe(1);
  });

  test("deletes messages with removalPolicy: destroy, but still waits for peers to stop", async () => {
    const { ports, config, own, done, send, resources, cloud } = await setUp(
      buildConfig({ removalPolicy: "destroy" }),
    );
    await resources.make(orders);
    send("spanmq-test-a-q-orders");
    expect(await tearDownBroker(ports, config, own)).toEqual([]);
    expect([done.slice(2, 4), readings(done), [...cloud.made]]).toEqual([
      ["sleep 60000", "remove spanmq-test-a-q-orders"],
      [],
      [],
    ]);
  });

  test("protects messages when an older configuration has no removalPolicy", async () => {
    const { removalPolicy: _, ...older } = buildConfig();
    const { ports, own, send } = await setUp();
    send("spanmq-test-a-sys-ingress");
    expect(await tearDownBroker(ports, older as BrokerConfig, own)).toHaveLength(1);
  });

  test("reopens the broker and rethrows when listing resources fails", async () => {
    const { ports, config, own, done, closing } = await setUp();
    const inventory = {
      ...ports.inventory,
      list: () => Promise.reject(new Error("not allowed to list")),
    };
    await expect(tearDownBroker({ ...ports, inventory }, config, own)).rejects.toThrow(
      "not allowed to list",
    );
    expect([await closing(), done.at(-1)]).toEqual([undefined, "deployed to a"]);
  });

  test("leaves the broker closed after a failed removal, and finishes on retry", async () => {
    const { ports, config, own, done, closing, resources, cloud } = await setUp();
    for (const resource of [prices, orders]) await resources.make(resource);
    const protection = { lift: () => Promise.reject(new Error("throttled")) };
    await expect(tearDownBroker({ ...ports, protection }, config, own)).rejects.toThrow(
      "throttled",
    );
    expect([await closing(), [...cloud.made], done.includes("remove key")]).toEqual([
      101,
      [],
      false,
    ]);
    expect(await tearDownBroker(ports, config, own)).toEqual([]);
    expect([await closing(), done.slice(-2)]).toEqual([101, ["lift protection", "remove key"]]);
  });

  test("succeeds for a broker that was never deployed", async () => {
    const { ports, config, own, stateStore } = await setUp();
    const stored = await stateStore.read("broker", "", "broker");
    await stateStore.write("broker", "", "broker", undefined, stored?.revision ?? 0);
    expect(await tearDownBroker(ports, config, own)).toEqual([]);
    expect(await stateStore.read("broker", "", "broker")).toBeUndefined();
  });
});

describe("a deployment that deletes queues", () => {
  const nothing = { running: [], left: [] };
  const original = buildConfig({ queues: ["declared", "other"] });
  const reduced = buildConfig({ queues: ["other"] }, "c -> a, b -> c");

  test.for([
    { rule: "a declared queue", queue: "spanmq-test-a-q-declared" },
    { rule: "an inbound queue", queue: "spanmq-test-a-in-b-to_-a" },
    { rule: "undelivered", queue: "spanmq-test-a-sys-undelivered-to_-b" },
  ])("is refused if a message is in $rule after the depth lag", async ({ queue }) => {
    const { ports, own, done, send } = await setUp(original);
    send(queue);
    expect(await findUpdateBlockers(ports, original, reduced, own)).toEqual({
      running: [],
      left: [{ queue, messages: 1 }],
    });
    expect(done[0]).toBe("sleep 60000");
  });

  test.for([
    { rule: "once they are empty", after: reduced, queue: undefined },
    { rule: "with messages in retained queues", after: reduced, queue: "spanmq-test-a-q-other" },
    {
      rule: "with removalPolicy: destroy",
      after: { ...reduced, removalPolicy: "destroy" as const },
      queue: "spanmq-test-a-q-declared",
    },
    {
      rule: "when it rolls back to the last deployed configuration",
      after: original,
      queue: "spanmq-test-a-q-declared",
    },
  ])("is allowed $rule", async ({ after, queue }) => {
    const { ports, own, send } = await setUp(original);
    if (queue) send(queue);
    expect(await findUpdateBlockers(ports, original, after, own)).toEqual(nothing);
  });

  test("reads an exhausted queue only after the redrive policy and the counts have caught up", async () => {
    const destination = "queue://declared";
    const destinationPolicies = [{ destination, redeliveryPolicy: { maximumRedeliveries: 5 } }];
    const build = (countsFailures: boolean) =>
      buildConfig({ destinationPolicies, consumers: [{ destination, countsFailures }] });
    const { ports, config, own, done } = await setUp(build(false));
    expect(await findUpdateBlockers(ports, config, build(true), own)).toEqual(nothing);
    const [wait, read] = ["sleep 60000", `read ${own.exhaustedQueue("q.declared")}`];
    expect(done).toEqual([wait, wait, read, wait, read]);
  });

  test("does not wait if there is nothing to delete", async () => {
    const { ports, own, done } = await setUp(original);
    expect(
      await findUpdateBlockers(
        ports,
        original,
        buildConfig({ queues: ["declared", "other", "more"] }),
        own,
      ),
    ).toEqual(nothing);
    expect(done).toEqual([]);
  });
});
