// Breaks each dependency of a standalone bridge in turn, in the way that its provider reports it.
import { describe, expect, test } from "vitest";
import { createMemoryAudit } from "../../aws/memory/audit.ts";
import type { StandaloneBridge, TargetMessage, TargetResult } from "../../bridge/index.ts";
import { createBridgeReporter } from "../../bridge/monitoring/bridges.ts";
import { formatMetrics } from "../../bridge/monitoring/prometheus.ts";
import type { Audit } from "../../core/delivery/audit.ts";
import {
  type EndOptions,
  listNumbers,
  MemoryBroker,
  readNumber,
} from "../support/memory-broker.ts";
import { aBridge, advance, hang, useVirtualClock } from "./bridge-fixture.ts";

useVirtualClock();

type Dependency = "source" | "target" | "deadLetters" | "store";
type Hooks = EndOptions & { beforeClaim?(): unknown; beforeSettle?(): unknown };
/** `cause` is what the problem must say after the dependency's name. Without it, messages arrive. */
type Row = readonly [dependency: Dependency, fault: string, hooks: Hooks, cause?: string];

const noResponse = "not responding|no response within";
/** The target rejects this message, so it needs the dead-letter destination. */
const oversized = 3;

function fail(message: string): () => never {
  return () => {
    throw new Error(message);
  };
}

function answer(status: "full" | "failed", detail: string): Hooks {
  return { beforeStore: () => ({ status, detail }) };
}

function listSendFaults(end: "target" | "deadLetters"): Row[] {
  return [
    [end, "denies connections", { onConnect: fail("wrong password") }, "wrong password"],
    [end, "denies sends", answer("failed", "AccessDenied"), "AccessDenied"],
    [end, "is throttled", answer("full", "RequestThrottled"), "RequestThrottled"],
    [end, "is missing", { onConnect: fail("does not exist") }, "does not exist"],
    [end, "is full", answer("full", "address is full"), "address is full"],
    [end, "hangs on connecting", { onConnect: hang }, noResponse],
    [end, "hangs on sending", { afterBatch: hang }, noResponse],
  ];
}

const rows: readonly Row[] = [
  ["source", "denies connections", { onConnect: fail("wrong password") }, "wrong password"],
  ["source", "denies receives", { beforeReceive: fail("AccessDenied") }, "AccessDenied"],
  ["source", "denies acknowledgements", { beforeAcknowledge: fail("denied") }, "denied"],
  ["source", "is throttled", { beforeReceive: fail("RequestThrottled") }, "RequestThrottled"],
  ["source", "is missing", { onConnect: fail("does not exist") }, "does not exist"],
  ["source", "has a full dead-letter queue", { refusesDeadLetter: () => true }, "too-large"],
  ["source", "hangs on connecting", { onConnect: hang }, noResponse],
  ["source", "hangs on acknowledging", { beforeAcknowledge: hang }, noResponse],
  ...listSendFaults("target"),
  ...listSendFaults("deadLetters"),
  ["store", "is denied", { beforeClaim: fail("AccessDenied") }, "AccessDenied"],
  ["store", "is throttled", { beforeClaim: fail("ThrottlingException") }, "Throttling"],
  ["store", "is missing", { beforeClaim: fail("ResourceNotFound") }, "ResourceNotFound"],
  ["store", "is at its quota", { beforeClaim: fail("ThroughputExceeded") }, "ThroughputExceeded"],
  ["store", "hangs on claiming", { beforeClaim: hang }, noResponse],
  ["store", "denies settling", { beforeSettle: fail("AccessDenied") }],
  ["store", "hangs on settling", { beforeSettle: hang }],
];

/** Creates a bridge with default timeouts. `repair` removes the hooks. */
function aBrokenBridge(dependency: Dependency, hooks: Hooks) {
  const ends: Record<Dependency, Hooks> = {
    // RabbitMQ's default is 20. A source that fails has to be reconnected, whatever its limit.
    source: dependency === "source" ? {} : { deliveryLimit: { max: 2, discards: true } },
    target: { beforeStore: rejectOversized },
    deadLetters: {},
    store: {},
  };
  const repaired = Object.fromEntries(
    Object.keys(hooks).map((name) => [name, ends[dependency][name as keyof Hooks]]),
  );
  Object.assign(ends[dependency], hooks);
  const archive = new MemoryBroker("archive");
  const world = aBridge(
    {
      qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      failureRetryInterval: 5_000,
      store: aStore(ends.store),
      ...(!hooks.refusesDeadLetter && {
        deadLetters: archive.target("queue://dead", ends.deadLetters),
      }),
    },
    ends,
  );
  return {
    ...world,
    repair: () => Object.assign(ends[dependency], repaired),
    listDead: () => [
      ...new Set(
        [...archive.browse("queue://dead"), ...world.from.browse("queue://DLQ")].map(readNumber),
      ),
    ],
  };
}

function rejectOversized(message: TargetMessage): TargetResult | undefined {
  if (readNumber(message) !== oversized) return undefined;
  return { status: "rejected", reason: "too-large", detail: "2 MB" };
}

function aStore(hooks: Hooks): Audit<null> {
  const audit = createMemoryAudit<null>();
  return {
    ...audit,
    async claim(claims, now) {
      await hooks.beforeClaim?.();
      return audit.claim(claims, now);
    },
    async settle(claims, now) {
      await hooks.beforeSettle?.();
      return audit.settle(claims, now);
    },
  };
}

function observe(bridge: StandaloneBridge) {
  const reporter = createBridgeReporter([bridge]);
  const metrics = formatMetrics(reporter.collectMetrics());
  return {
    isHealthy: reporter.checkHealth().isHealthy,
    metric: /^spanmq_bridge_healthy\{bridge="test"\} (.*)$/m.exec(metrics)?.[1],
    problem: bridge.health.problem,
    state: bridge.state,
  };
}

const healthy = { isHealthy: true, metric: "1", problem: undefined, state: "running" };

test.for(rows)("the %s %s", async ([dependency, , hooks, cause]) => {
  const world = aBrokenBridge(dependency, hooks);
  world.produce(1, 5);
  await world.runFor(60_000);
  if (cause === undefined) expect(world.listDelivered()).toEqual([1, 2, 4, 5]);
  // An alert needs the problem to last, so every second of the next two minutes must show it.
  for (let second = 0; cause !== undefined && second < 120; second++) {
    await advance(1_000);
    expect(observe(world.bridge)).toEqual({
      isHealthy: false,
      metric: "0",
      problem: expect.stringMatching(`${dependency}.*(${cause})`),
      // The other messages pass a stranded one.
      state: hooks.refusesDeadLetter ? "running" : "retrying",
    });
  }

  world.repair();
  world.produce(6, 7);
  await advance(70_000);
  expect([world.listDelivered(), world.listDead(), world.listWaiting()]).toEqual([
    listNumbers(1, 7).filter((n) => n !== oversized),
    [oversized],
    [],
  ]);
  expect(observe(world.bridge)).toEqual(healthy);
});

describe("a bridge with nothing to do", () => {
  test("is healthy, and keeps the time of its last progress", async () => {
    const { bridge, produce, runFor } = aBridge();
    await runFor(600_000);
    expect([observe(bridge), bridge.health.lastProgressAt]).toEqual([healthy, undefined]);
    const sentAt = Date.now();
    produce(1, 1);
    await advance(600_000);
    expect(observe(bridge)).toEqual(healthy);
    expect(bridge.health).toMatchObject({ lastProgressAt: sentAt, inFlightCount: 0 });
  });

  test("recovers from a source that denied receives", async () => {
    const world = aBrokenBridge("source", { beforeReceive: fail("AccessDenied") });
    await world.runFor(60_000);
    world.repair();
    await advance(15_000);
    expect(observe(world.bridge)).toEqual(healthy);
  });

  test("is healthy when paused, but not before it has connected or after a stop", async () => {
    const { bridge, runFor } = aBridge({}, { target: { latencyMs: 100 } });
    await runFor(50);
    expect(bridge.health.problem).toBe("the bridge is connecting");
    await advance(100);
    await bridge.pause();
    expect(observe(bridge)).toEqual({ ...healthy, state: "paused" });
    await bridge.stop();
    expect(bridge.health).toMatchObject({ isHealthy: false, problem: "the bridge is stopped" });
  });
});
