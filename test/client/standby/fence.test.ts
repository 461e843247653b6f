import { describe, expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import type { SpanMqError } from "../../../client/errors/errors.ts";
import { Fence } from "../../../client/standby/fence.ts";
import { StandbyWatch } from "../../../client/standby/standby-watch.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { brokerId } from "../../../core/ids.ts";
import { aBrokerConfig } from "../../support/broker-config.ts";
import { minuteMs } from "../../support/durations.ts";
import { networkOf, pair } from "../../support/simulator/topologies.ts";
import { advance, useFakeClock } from "../fake-broker.ts";
import { FakeStandby } from "./fake-standby.ts";

useFakeClock();

type TableState = "up" | "down" | "hanging" | "denied" | "throttled";

const [a, b] = [brokerId("a"), brokerId("b")];
const forced = { from: a, to: b, epoch: 5 };
const postponed = { later: 15_000 };
const grantsProblem = {
  code: "STANDBY_CHECK_FAILED",
  message: expect.stringContaining("deploy this consumer's grants"),
};
const failures = {
  down: { $fault: "server" },
  denied: { name: "AccessDeniedException" },
  throttled: { name: "ThrottlingException" },
};

function createTable(read: () => object) {
  const table = {
    state: "up" as TableState,
    reads: 0,
    async read() {
      table.reads += 1;
      if (table.state === "up") return { value: read() };
      if (table.state === "hanging") return new Promise(() => {});
      throw Object.assign(new Error(table.state), failures[table.state]);
    },
  };
  return table;
}

/** A consumer's fence at `a`, whose standby is `b`. */
function setUp(consumers: object[] = []) {
  const config = { ...aBrokerConfig(networkOf(pair), "a"), consumers } as never;
  const primary = new FakeStandby(config, { "queue://safe.>": {}, "topic://safe": {} });
  const state = { decisions: [] as object[], downUntil: Number.NEGATIVE_INFINITY };
  const standby = createTable(() => ({ promotions: state.decisions }));
  const uptime = createTable(() => ({
    handledUpTo: Date.now(),
    downtime: { since: 0, until: Math.min(state.downUntil, Date.now()) + 2 * minuteMs },
  }));
  const problems: SpanMqError[] = [];
  const onProblem = (problem: Error) => void problems.push(problem as SpanMqError);
  const { watch } = primary.createClient(onProblem);
  const own = { watch, stateStore: uptime as never, onProblem };
  const standbyWatch = new StandbyWatch(own, b, () => standby as never);
  const fence = new Fence(watch, onProblem, () => standbyWatch);

  /** Returns the decision, and how long it took. */
  async function time({
    to = "queue://safe.jobs",
    ageMs = minuteMs,
    queuedMs = 0,
    ...options
  } = {}) {
    const startedAt = Date.now();
    const message = { destination: toDestination(to), timestamp: startedAt - ageMs };
    let tookMs: number | undefined;
    const checking = fence.check(
      message as never,
      { sentAt: startedAt - queuedMs } as never,
      options,
    );
    void checking.then(() => {
      tookMs = Date.now() - startedAt;
    });
    await advance(0);
    while (tookMs === undefined) await advance(500);
    return { hold: await checking, tookMs };
  }

  const check = async (message?: object) => (await time(message)).hold;
  const listCodes = () => problems.map(({ code }) => code);
  return { primary, state, standby, uptime, problems, fence, time, check, listCodes };
}

/** The primary has just returned, and cannot reach its standby. */
function setUpCutOff(consumers?: object[]) {
  const world = setUp(consumers);
  world.state.downUntil = Date.now();
  world.standby.state = "down";
  return world;
}

describe("asking the standby", () => {
  test.for([
    ["a fresh message", { ageMs: 9_999 }],
    ["an unprotected queue", { to: "queue://other" }],
    ["a topic", { to: "topic://safe" }],
  ] as const)("makes no call for %s", async ([, message]) => {
    const { state, standby, uptime, check } = setUp();
    state.decisions = [forced];
    expect([await check(message), standby.reads, uptime.reads]).toEqual([undefined, 0, 0]);
  });

  test.for([
    ["its timestamp", { ageMs: 10_000 }],
    ["its time in SQS", { ageMs: -minuteMs, queuedMs: 10_000 }],
  ] as const)("stops a message that is old by %s", async ([, message]) => {
    const { state, check, listCodes } = setUp();
    state.decisions = [forced];
    expect([await check(message), listCodes()]).toEqual([forced, ["DEMOTED"]]);
  });

  test("shares one answer, and notices a promotion within two seconds", async () => {
    const { state, standby, uptime, check } = setUp();
    for (let index = 0; index < 50; index += 1) expect(await check()).toBeUndefined();
    expect([standby.reads, uptime.reads]).toEqual([1, 0]);
    state.decisions = [forced];
    await advance(2_000);
    expect(await check()).toEqual(forced);
  });

  test.for([
    ["planned", { ...forced, isPlanned: true }],
    ["ended", { ...forced, isEnded: true }],
    ["in the other direction", { ...forced, from: b, to: a }],
  ] as const)("ignores a promotion that is %s", async ([, decision]) => {
    const { state, check } = setUp();
    state.decisions = [decision];
    expect(await check()).toBeUndefined();
  });

  test("keeps a known promotion while the standby is down, until the primary ends it", async () => {
    const { primary, state, standby, check } = setUp();
    state.decisions = [forced];
    await check();
    standby.state = "down";
    await advance(60 * minuteMs);
    expect(await check({ ageMs: 0 })).toEqual(forced);
    primary.promote({ isEnded: true });
    await advance(2_000);
    expect(await check()).toBeUndefined();
  });

  test("stops polling until the standby has ended the promotion", async () => {
    const { state, fence, check } = setUp();
    state.decisions = [forced];
    await check();
    let isPolling = false;
    const queues = [toDestination("queue://safe.jobs")];
    void fence.waitWhileDemoted(queues, new AbortController().signal).then(() => {
      isPolling = true;
    });
    await advance(minuteMs);
    expect(isPolling).toBe(false);
    state.decisions = [{ ...forced, epoch: 6, isEnded: true }];
    await advance(4_000);
    expect(isPolling).toBe(true);
  });

  test("waits only once for a standby that hangs, and reports that once", async () => {
    const { standby, time, listCodes } = setUp();
    standby.state = "hanging";
    expect(await time()).toEqual({ hold: undefined, tookMs: 2_000 });
    for (let second = 0; second < 60; second += 1) {
      await advance(1_000);
      expect(await time()).toEqual({ hold: undefined, tookMs: 0 });
    }
    expect(listCodes()).toEqual(["STANDBY_CHECK_FAILED"]);
  });

  test("says to keep the consumer running if the standby's region is down", async () => {
    const { standby, problems, check } = setUp();
    standby.state = "down";
    expect(await check()).toBeUndefined();
    expect(problems).toMatchObject([
      {
        message: expect.stringMatching(/If the region of b is down, .*keep this consumer running/),
      },
    ]);
  });

  test("delivers and reports if the standby denies the read, while the primary has been up", async () => {
    const { standby, problems, check } = setUp();
    standby.state = "denied";
    expect(await check()).toBeUndefined();
    expect(problems).toMatchObject([grantsProblem]);
  });

  test("reports a standby that fails now and then every ten minutes, in one line", async () => {
    const { standby, problems, check } = setUp();
    for (let round = 0; round < 30; round += 1) {
      standby.state = round % 2 === 0 ? "throttled" : "up";
      await check();
      await advance(30_000);
    }
    expect(problems.map(({ message, cause }) => [message, cause])).toEqual(
      Array(2).fill([expect.stringContaining("(throttled)"), undefined]),
    );
  });

  test.for([
    ["down", []],
    ["denied", ["STANDBY_CHECK_FAILED"]],
  ] as const)(
    "at a broker that has replaced a peer that is %s, reports %j",
    async ([failure, codes]) => {
      const { primary, standby, check, listCodes } = setUp();
      primary.promote({ from: b, to: a });
      standby.state = failure;
      await advance(2_000);
      expect([await check(), listCodes()]).toEqual([undefined, codes]);
    },
  );

  test("leaves a function with a short timeout the time for its handler", async () => {
    const { standby, time } = setUp();
    standby.state = "hanging";
    expect(await time({ maxWaitMs: 500 } as object)).toEqual({ hold: undefined, tookMs: 500 });
    expect(await time({ maxWaitMs: 500 } as object)).toEqual({ hold: undefined, tookMs: 0 });
  });
});

describe("a standby that does not answer after the primary's downtime", () => {
  test.for(["down", "hanging", "throttled", "denied"] as const)(
    "holds old messages while it is %s",
    async (failure) => {
      const { standby, check, listCodes } = setUpCutOff();
      standby.state = failure;
      expect([await check(), await check(), await check({ ageMs: 0 })]).toEqual([
        postponed,
        postponed,
        undefined,
      ]);
      expect(listCodes()).toEqual(["STANDBY_CHECK_FAILED", "DELIVERY_HELD"]);
      standby.state = "up";
      await advance(15_000);
      expect(await check()).toBeUndefined();
    },
  );

  test("holds no message once its broker has replaced the standby", async () => {
    const { primary, check } = setUpCutOff();
    expect(await check()).toEqual(postponed);
    primary.promote({ from: b, to: a });
    await advance(2_000);
    expect(await check()).toBeUndefined();
  });

  test.for([
    ["up", 1_000],
    ["throttled", 1_000],
    ["hanging", 1_500],
  ] as const)("holds after a short wait if the primary's table is %s", async ([table, tookMs]) => {
    const { standby, uptime, time } = setUpCutOff();
    standby.state = "hanging";
    uptime.state = table;
    expect(await time({ maxWaitMs: 1_000 } as object)).toEqual({ hold: postponed, tookMs });
  });

  test("delivers if the answer arrives while the downtime is being read", async () => {
    const { standby, uptime, check, listCodes } = setUpCutOff();
    standby.read = () => sleep(1_200).then(() => ({ value: {} }));
    uptime.state = "hanging";
    expect([await check({ maxWaitMs: 1_000 }), listCodes()]).toEqual([undefined, []]);
  });

  test("holds a message that arrives while the downtime is being read", async () => {
    const { uptime, check } = setUpCutOff();
    uptime.state = "hanging";
    const first = check();
    await advance(100);
    expect(await Promise.all([first, check()])).toEqual([postponed, postponed]);
  });

  test("delivers and reports if the primary denies the read of its uptime", async () => {
    const { uptime, problems, check } = setUpCutOff();
    uptime.state = "denied";
    expect(await check()).toBeUndefined();
    expect(problems).toMatchObject([grantsProblem]);
  });

  test.for([
    ["a forced promotion, because the standby is the broker that failed", {}, undefined],
    ["a planned promotion, like any other broker", { isPlanned: true }, postponed],
  ] as const)("decides at a broker that took over in %s", async ([, fields, expected]) => {
    const { primary, check } = setUpCutOff();
    primary.promote({ from: b, to: a, ...fields });
    await advance(2_000);
    expect(await check()).toEqual(expected);
  });

  test.for([
    ["queue://safe.jobs", { countsFailures: true }, postponed],
    ["queue://safe.jobs.fifo", { countsFailures: true }, postponed],
    ["queue://safe.jobs.fifo", { worker: true }, postponed],
    ["queue://safe.jobs", {}, { epoch: 0 }],
    ["queue://safe.jobs.fifo", {}, undefined],
  ] as const)("uses up no delivery of %s with %j", async ([to, consumer, expected]) => {
    const { check } = setUpCutOff([{ destination: to, ...consumer }]);
    expect(await check({ to })).toEqual(expected);
  });

  test.for(["has ended", "continues", "includes the table"])(
    "holds for ten minutes if the downtime %s",
    async (downtime) => {
      const { state, uptime, check } = setUpCutOff();
      if (downtime === "continues") state.downUntil = Number.POSITIVE_INFINITY;
      if (downtime === "includes the table") uptime.state = "down";
      while (Date.now() < 20 * minuteMs && (await check())) await advance(postponed.later);
      expect(Date.now()).toBe(10 * minuteMs);
      await advance(30 * minuteMs);
      expect(await check()).toBeUndefined();
    },
  );

  test("holds nothing in a process that starts ten minutes after the downtime", async () => {
    const { check } = setUpCutOff();
    await advance(10 * minuteMs);
    expect(await check()).toBeUndefined();
  });

  test("still holds after a long outage that began with a message in hand", async () => {
    const { state, uptime, check } = setUpCutOff();
    uptime.state = "down";
    expect(await check()).toEqual(postponed);
    await advance(180 * minuteMs);
    uptime.state = "up";
    state.downUntil = Date.now();
    expect(await check()).toEqual(postponed);
  });
});

describe("a read that Lambda freezes", () => {
  const freeze = () => vi.setSystemTime(Date.now() + minuteMs);

  test.for(["fails", "answers"])("hides no later promotion if it %s", async (result) => {
    const { state, standby, check, listCodes } = setUp();
    await check();
    await advance(1_000);
    const frozen = Promise.withResolvers();
    vi.spyOn(standby, "read").mockReturnValueOnce(frozen.promise);
    await check();
    freeze();
    state.decisions = [forced];
    if (result === "fails") frozen.reject(new Error("timed out"));
    else frozen.resolve({ value: {} });
    await advance(0);
    expect([await check(), listCodes()]).toEqual([forced, ["DEMOTED"]]);
  });

  test("does not end a presumption that a later read has started", async () => {
    const { standby, check } = setUpCutOff();
    const frozen = Promise.withResolvers();
    vi.spyOn(standby, "read").mockReturnValueOnce(frozen.promise);
    await check({ maxWaitMs: 500 });
    freeze();
    expect(await check()).toEqual(postponed);
    standby.state = "hanging";
    frozen.resolve({ value: {} });
    await advance(0);
    expect(await check()).toEqual(postponed);
  });

  test("is reported once a second wait has ended unanswered", async () => {
    const { standby, check, listCodes } = setUp();
    standby.state = "hanging";
    await check({ maxWaitMs: 500 });
    expect(listCodes()).toEqual([]);
    freeze();
    await check({ maxWaitMs: 500 });
    expect(listCodes()).toEqual(["STANDBY_CHECK_FAILED"]);
  });
});
