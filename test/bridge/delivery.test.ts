import { describe, expect, test, vi } from "vitest";
import { createMemoryAudit } from "../../aws/memory/audit.ts";
import {
  createJmsBridge,
  type SourceProvider,
  type TargetMessage,
  type TargetResult,
} from "../../bridge/index.ts";
import {
  aNumberedMessage,
  listNumbers,
  MemoryBroker,
  readNumber,
} from "../support/memory-broker.ts";
import { aBridge, advance, hang, modes, useVirtualClock } from "./bridge-fixture.ts";

useVirtualClock();

const once = { qualityOfServiceMode: "ONCE_AND_ONLY_ONCE" } as const;

describe("pipelining", () => {
  test.for([
    [true, 40],
    [false, 10],
  ] as const)("with pipelined %s, %i messages await a response", async ([pipelined, count]) => {
    const world = aBridge(
      { maxBatchSize: 10, maxInFlight: 40 },
      { target: { pipelined, afterBatch: hang } },
    );
    world.produce(1, 100);
    await world.runFor(1_000);
    expect(world.listDelivered()).toEqual(listNumbers(1, count));
    expect(world.from.countHeld("queue://in")).toBe(40);
  });

  test("keeps to maxInFlightBytes when large messages follow small ones", async () => {
    const world = aBridge({ maxInFlightBytes: 200_000 }, { target: { afterBatch: hang } });
    world.produce(1, 10);
    world.produce(11, 100, { body: { type: "bytes", bytes: new Uint8Array(50_000) } });
    await world.runFor(1_000);
    expect(world.listDelivered()).toEqual(listNumbers(1, 14));
  });

  test("stops receiving at maxInFlightBytes, and sends the batch that cannot fill", async () => {
    const world = aBridge(
      { maxBatchSize: 50, maxInFlightBytes: 200_000 },
      { target: { afterBatch: hang } },
    );
    world.produce(1, 100, { body: { type: "bytes", bytes: new Uint8Array(10_000) } });
    await world.runFor(1_000);
    expect([world.from.countHeld("queue://in"), world.listDelivered().length]).toEqual([20, 20]);
  });
});

describe("a partial batch", () => {
  test.for([
    [{}, 300_000],
    [{ maxBatchTime: -1 }, 300_000],
    [{ maxBatchTime: 600_000 }, 600_000],
  ] as const)("with %j is sent after %i ms", async ([settings, waitMs]) => {
    const world = aBridge({ maxBatchSize: 10, ...settings });
    world.produce(1, 3);
    await world.runFor(waitMs - 1_000);
    expect(world.listDelivered()).toEqual([]);
    await advance(2_000);
    expect([world.listDelivered(), world.listWaiting()]).toEqual([[1, 2, 3], []]);
  });
});

describe("a full target", () => {
  test.for(modes)("makes %s wait in order, without using retries", async (qualityOfServiceMode) => {
    const fullUntil = Date.now() + 60_000;
    function beforeStore(message: TargetMessage): TargetResult | undefined {
      const isFull = readNumber(message) > 7 && Date.now() < fullUntil;
      return isFull ? { status: "full", detail: "throttled" } : undefined;
    }
    const world = aBridge(
      { qualityOfServiceMode, maxRetries: 0, maxBatchSize: 5 },
      { target: { beforeStore, latencyMs: 5 } },
    );
    world.produce(1, 50);
    await world.runFor(59_000);
    expect([world.bridge.state, world.listDelivered()]).toEqual(["retrying", listNumbers(1, 7)]);
    await advance(10_000);
    expect(world.listDelivered()).toEqual(listNumbers(1, 50));
    expect(world.events.filter(({ event }) => event === "target-full")).toHaveLength(1);
  });
});

describe("ONCE_AND_ONLY_ONCE", () => {
  test.for(["the target", "a store"])(
    "finishes a crashed bridge's batch, using %s",
    async (memory) => {
      const deduplicates = memory === "the target";
      const world = aBridge(
        {
          ...once,
          maxBatchSize: 5,
          maxRetries: 0,
          store: deduplicates ? undefined : createMemoryAudit(),
        },
        {
          source: { beforeAcknowledge: vi.fn().mockImplementationOnce(hang) },
          target: { deduplicates },
        },
      );
      world.produce(1, 5);
      await world.runFor(10);
      world.from.stop();
      world.from.start();
      await createJmsBridge(world.options).start();
      await advance(10);
      expect([world.listDelivered(), world.listWaiting()]).toEqual([listNumbers(1, 5), []]);
    },
  );

  test("remembers confirmed sends across a reconnect", async () => {
    const beforeAcknowledge = vi.fn().mockRejectedValueOnce(new Error("reset"));
    const world = aBridge(once, { source: { beforeAcknowledge }, target: { deduplicates: false } });
    world.produce(1, 2);
    await world.runFor(1_000);
    expect([world.listDelivered(), world.listWaiting()]).toEqual([[1, 2], []]);
    expect(world.events.filter(({ event }) => event === "warning")).toHaveLength(1);
  });

  test("drops a second copy, but not another message with the same id or none", async () => {
    const world = aBridge(once, { target: { deduplicates: false } });
    world.produce(1, 2, { id: "same" });
    world.produce(2, 2, { id: "same" });
    const { id: _id, ...withoutId } = aNumberedMessage(3);
    for (const message of [withoutId, withoutId]) world.from.produce("queue://in", message);
    await world.runFor(10);
    expect([world.listDelivered(), world.listWaiting()]).toEqual([[1, 2, 3, 3], []]);
  });
});

describe("an undeliverable message", () => {
  function beforeStore(message: TargetMessage): TargetResult | undefined {
    return readNumber(message) === 2
      ? { status: "rejected", reason: "too-large", detail: "2 MB" }
      : undefined;
  }

  test.for(modes)("goes to deadLetters with its reason in %s", async (qualityOfServiceMode) => {
    const archive = new MemoryBroker("archive");
    const deadLetters = archive.target("queue://dead");
    const world = aBridge(
      { qualityOfServiceMode, deadLetters, maxBatchSize: 3 },
      { target: { beforeStore } },
    );
    world.produce(1, 3, { expiration: Date.now() + 1_000 });
    await world.runFor(10);
    expect([world.listDelivered(), world.listWaiting()]).toEqual([[1, 3], []]);
    expect(archive.browse("queue://dead")).toMatchObject([
      { expiration: 0, properties: { dlqDeliveryFailureCause: { value: "too-large: 2 MB" } } },
    ]);
  });

  test("goes to the source's dead-letter queue if deadLetters rejects it too", async () => {
    const deadLetters = new MemoryBroker("archive").target("queue://dead", { beforeStore });
    const world = aBridge({ deadLetters }, { target: { beforeStore } });
    world.produce(1, 3);
    await world.runFor(10);
    expect([world.listDelivered(), world.listWaiting("queue://DLQ")]).toEqual([[1, 3], [2]]);
  });

  test("stays at the source if nothing takes it", async () => {
    const { options, ...world } = aBridge({ maxInFlight: 1 }, { target: { beforeStore } });
    const source: SourceProvider = {
      address: "without a dead-letter queue",
      connect: async (context) => ({
        ...(await options.source.connect(context)),
        deadLetter: async () => false,
      }),
    };
    world.produce(1, 3);
    await createJmsBridge({ ...options, source }).start();
    await advance(10);
    expect([world.listDelivered(), world.listWaiting()]).toEqual([[1, 3], [2]]);
    expect(world.events.at(-1)).toMatchObject({ event: "stranded", messageId: "ID:2" });
  });

  test("that breaks the connection is dead-lettered alone after maxDeliveryAttempts", async () => {
    function breakConnection(message: TargetMessage): undefined {
      if (readNumber(message) === 2) throw new Error("frame too large");
    }
    const world = aBridge(
      { maxDeliveryAttempts: 3, maxBatchSize: 3 },
      { target: { beforeStore: breakConnection } },
    );
    world.produce(1, 6);
    await world.runFor(1_000);
    expect([world.listDelivered(), world.listWaiting("queue://DLQ")]).toEqual([
      [1, 3, 4, 5, 6],
      [2],
    ]);
  });
});

describe("a ring of bridges", () => {
  async function startRing(destination: string) {
    const brokers = [new MemoryBroker("a"), new MemoryBroker("b"), new MemoryBroker("c")] as const;
    const bridges = brokers.map((broker, index) => {
      broker.subscribe("topic://t", "audit");
      const target = (brokers[index + 1] ?? brokers[0]).target(destination, { latencyMs: 1 });
      const durable = destination === "topic://t" && { clientID: "ring", subscriptionName: "t" };
      const source = broker.source(destination);
      return aBridge({ name: broker.name, source, target, ...durable }).bridge;
    });
    await Promise.all([...bridges.map((bridge) => bridge.start()), advance(10)]);
    brokers[0].produce(destination, aNumberedMessage(1));
    await advance(100);
    return { brokers, bridges };
  }

  test("delivers once per topic, and again if an application resends", async () => {
    const { brokers, bridges } = await startRing("topic://t");
    expect(brokers.map((broker) => broker.browse("audit").length)).toEqual([1, 1, 1]);
    expect(bridges.map(({ counters }) => counters.echoCount)).toEqual([0, 0, 1]);
    for (const message of brokers[2].browse("audit"))
      brokers[2].produce("topic://t", { ...message, id: "ID:new" });
    await advance(100);
    expect(brokers.map((broker) => broker.browse("audit").length)).toEqual([2, 2, 2]);
  });

  test("dead-letters a queue message, which has no other copy", async () => {
    const { brokers } = await startRing("queue://q");
    expect(brokers[2].browse("queue://DLQ").map(readNumber)).toEqual([1]);
  });
});
