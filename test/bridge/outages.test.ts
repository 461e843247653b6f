import { describe, expect, test, vi } from "vitest";
import type { TargetResult } from "../../bridge/index.ts";
import { listNumbers } from "../support/memory-broker.ts";
import { aBridge, advance, hang, useVirtualClock } from "./bridge-fixture.ts";

useVirtualClock();

const denied: TargetResult = { status: "failed", detail: "AccessDenied" };

describe("while the target is down", () => {
  function anOutage(overrides = {}) {
    const outage = { isOver: false };
    const onConnect = vi.fn();
    const world = aBridge(overrides, {
      source: { onConnect, deliveryLimit: { max: 3, discards: true } },
      target: { beforeStore: () => (outage.isOver ? undefined : denied) },
    });
    return { ...world, outage, onConnect };
  }

  test.for(["DUPLICATES_OK", "ONCE_AND_ONLY_ONCE"] as const)(
    "%s uses one delivery of each message, and keeps their order",
    async (qualityOfServiceMode) => {
      const world = anOutage({ qualityOfServiceMode, maxInFlight: 20 });
      world.produce(1, 5);
      await world.runFor(3_000);
      world.to.stop();
      world.produce(6, 50);
      await advance(3_000);
      world.to.start();
      await advance(3_000);
      world.outage.isOver = true;
      await advance(1_000);
      expect([world.listDelivered(), world.listWaiting()]).toEqual([listNumbers(1, 50), []]);
      expect(world.onConnect).toHaveBeenCalledOnce();
    },
  );

  test("the bridge reconnects to a source that broke meanwhile", async () => {
    const world = anOutage();
    world.produce(1, 3);
    await world.runFor(150);
    world.from.stop();
    world.from.start();
    world.outage.isOver = true;
    await advance(1_000);
    expect([world.listDelivered(), world.listWaiting()]).toEqual([[1, 2, 3], []]);
  });

  test.for([
    ["a stop", {}, "stopped"],
    ["the last retry", { maxRetries: 2 }, "failed"],
  ] as const)("%s returns the messages to the source", async ([, settings, state]) => {
    const world = anOutage(settings);
    world.produce(1, 3);
    await world.runFor(1_050);
    if (state === "stopped") await world.bridge.stop();
    expect([world.bridge.state, world.from.links.size, world.listWaiting()]).toEqual([
      state,
      0,
      [1, 2, 3],
    ]);
    expect([world.bridge.health.inFlightCount, vi.getTimerCount()]).toEqual([0, 0]);
  });

  test("the bridge does not report `running` again until the target accepts a message", async () => {
    const world = anOutage();
    const listStates = () => world.events.flatMap((event) => ("state" in event ? event.state : []));
    world.produce(1, 3);
    await world.runFor(70_000);
    expect(listStates()).toEqual(["running", "retrying"]);
    world.outage.isOver = true;
    await advance(2_000);
    expect(listStates()).toEqual(["running", "retrying", "running"]);
  });
});

describe("a send that takes long", () => {
  function sendingWith(members: object) {
    const connection = { deduplicates: true, pipelined: true, send: hang, close: async () => {} };
    const target = { address: "slow", connect: async () => ({ ...connection, ...members }) };
    return aBridge({ maxRetries: 0, target });
  }

  test("is reported once as `target-full` if flow control blocks it", async () => {
    const world = sendingWith({ isBlocked: () => true });
    world.produce(1, 3);
    await world.runFor(600_000);
    expect(world.events.map(({ event }) => event)).toEqual(["state", "target-full", "state"]);
    expect([world.bridge.state, world.bridge.lastError]).toEqual([
      "retrying",
      expect.stringContaining("target slow is full"),
    ]);
  });

  test("is healthy while it makes progress", async () => {
    const world = sendingWith({ isProgressing: () => true });
    world.produce(1, 3);
    await world.runFor(600_000);
    expect(world.events).toEqual([{ event: "state", state: "running" }]);
  });

  test("is reported even if later sends succeed", async () => {
    const send = vi.fn(async () => [{ status: "accepted" }]).mockImplementationOnce(hang);
    const world = sendingWith({ send, isBlocked: () => true });
    for (const n of listNumbers(1, 150)) {
      world.produce(n, n);
      await world.runFor(1_000);
    }
    expect(world.bridge.health).toMatchObject({ isHealthy: false, inFlightCount: 1 });
  });
});

describe("stranded messages", () => {
  function aStrandingBridge() {
    const rejection: TargetResult = { status: "rejected", reason: "too-large", detail: "2 MB" };
    const refusesDeadLetter = vi.fn(() => true);
    const ends = { source: { refusesDeadLetter }, target: { beforeStore: () => rejection } };
    return { ...aBridge({}, ends), refusesDeadLetter };
  }

  test("are reported once, and dead-lettered when that becomes possible", async () => {
    const world = aStrandingBridge();
    world.produce(1, 2);
    await world.runFor(200_000);
    expect(world.events.filter(({ event }) => event === "stranded")).toHaveLength(2);
    expect(world.bridge.health).toMatchObject({ isHealthy: false, strandedCount: 2 });
    world.refusesDeadLetter.mockReturnValue(false);
    await advance(61_000);
    expect([world.listWaiting(), world.listWaiting("queue://DLQ")]).toEqual([[], [1, 2]]);
    expect(world.bridge.health).toMatchObject({ isHealthy: true, strandedCount: 0 });
  });

  test("fail the bridge before they exhaust its memory", async () => {
    const world = aStrandingBridge();
    const properties = { large: { type: "bytes", value: new Uint8Array(2 ** 25) } } as const;
    world.produce(1, 9, { properties });
    await world.runFor(1_000);
    expect([world.bridge.state, world.listWaiting()]).toEqual(["failed", listNumbers(1, 9)]);
  });
});
