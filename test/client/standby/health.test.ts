import { describe, expect, onTestFinished, test, vi } from "vitest";
import { CallNotSentError } from "../../../aws/clients/call-queue.ts";
import { runWithTimeLimit } from "../../../client/async/invocation.ts";
import { sleep } from "../../../client/async/waiting.ts";
import { createConnection } from "../../../client/connection/connection.ts";
import { briefWaitMs, createHealthRecords } from "../../../client/standby/health.ts";
import { brokerId } from "../../../core/ids.ts";
import { settle } from "../failover/fake-regions.ts";
import { advance, useFakeClock } from "../fake-broker.ts";
import { connectProtected } from "./fake-standby.ts";

useFakeClock();

const largeBody = "x".repeat(2 ** 20);
const never = () => new Promise<never>(() => {});
const pause = () => vi.setSystemTime(Date.now() + 60_000);
const createError = (name: string) => Object.assign(new Error("failed"), { name });

/** The queues are named after their `onFailure`. */
function setUp() {
  const { broker, standby } = connectProtected({
    "queue://continue": { mode: "sync", onFailure: "continue" },
    "queue://fail": { mode: "sync" },
  });
  const largeMessageBrokers = standby.config.brokers.map(({ id }) => id);
  standby.config = { ...standby.config, largeMessageBrokers };
  const { bodies } = standby;
  const openPartner = vi.fn(never);
  const parts = standby.createClient(broker.onProblem);
  const connection = createConnection({ ...broker.context, bodies, openPartner, ...parts });

  /** Returns a call's duration, result and reports. */
  async function time(call: () => Promise<unknown>): Promise<string> {
    const startedAt = Date.now();
    broker.problems.length = 0;
    const describeAs = (result: string) => () =>
      [Date.now() - startedAt, result, ...broker.problemCodes].join(" ");
    return settle(call().then(describeAs("resolves"), describeAs("rejects")));
  }

  const send = (queue = "continue", body = "m") => time(() => connection.send(queue, body));
  const cancel = () =>
    time(() => connection.cancelScheduled("queue://fail", `dedup-${"0".repeat(32)}`));
  return { broker, standby, bodies, connection, openPartner, time, send, cancel };
}

test("a send under fail waits for a slow standby that another send has given up", async () => {
  const { standby, connection, time } = setUp();
  standby.latencyMs = 2_500;
  const sendInTurn = () =>
    connection.send("continue", "m").then(() => connection.send("fail", "m"));
  expect(await time(sendInTurn)).toBe("4000 resolves UNPROTECTED");
  const sendTogether = () =>
    Promise.all([connection.send("continue", "m"), connection.send("fail", "m")]);
  expect(await time(sendTogether)).toBe("2500 resolves UNPROTECTED");
  expect(standby.copies).toHaveLength(4);
});

test("a copy that is queued behind answered calls is not reported", async () => {
  const { broker, standby, connection } = setUp();
  for (const latencyMs of [1_000, 2_000, 3_000]) {
    standby.latencyMs = latencyMs;
    void connection.send("continue", "m");
    await advance(1);
  }
  await advance(3_000);
  expect([standby.copies.length, broker.problems]).toEqual([3, []]);
});

test("a call that was never sent is no answer", async () => {
  const { standby, send } = setUp();
  standby.journal = "hanging";
  await send();
  const failing = vi.spyOn(standby, "send").mockRejectedValue(new CallNotSentError("queued"));
  await send();
  failing.mockRestore();
  expect(await send()).toBe("0 resolves UNPROTECTED");
});

test("a send that its handler's deadline cuts short names that cause, and is copied", async () => {
  const { broker, standby, send } = setUp();
  standby.latencyMs = 200;
  expect(await runWithTimeLimit(150, send)).toBe("100 resolves UNPROTECTED");
  expect(broker.problems[0]?.message).toContain(
    "the handler's deadline ended the wait after 0.1 s",
  );
  await advance(100);
  expect([await send(), standby.copies.length]).toEqual(["200 resolves", 2]);
});

describe("a pause", () => {
  test("makes every concurrent send wait for a standby that may have returned", async () => {
    const { standby, connection, time, send } = setUp();
    standby.journal = "hanging";
    await send();
    pause();
    Object.assign(standby, { journal: "up", latencyMs: 800 });
    const sendAfter = (ms: number) => sleep(ms).then(() => connection.send("continue", "m"));
    expect(await time(() => Promise.all([10, 20].map(sendAfter)))).toBe("820 resolves");
  });

  test("during a wait does not make the standby silent", async () => {
    const { standby, connection, send } = setUp();
    standby.journal = "hanging";
    void connection.send("continue", "m");
    await advance(10);
    pause();
    await advance(1_500);
    Object.assign(standby, { journal: "up", latencyMs: 100 });
    expect(await send()).toBe("100 resolves");
  });

  test("counts if its overdue timers fire before the next invocation starts", async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const { standby, connection, send } = setUp();
    vi.stubEnv("_X_AMZN_TRACE_ID", "Root=1");
    standby.journal = "hanging";
    void connection.send("continue", "m");
    await advance(1_400);
    pause();
    await advance(200);
    vi.stubEnv("_X_AMZN_TRACE_ID", "Root=2");
    Object.assign(standby, { journal: "up", latencyMs: 100 });
    expect(await send()).toBe("100 resolves");
  });

  test("within one invocation causes no second wait", async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const { standby, send } = setUp();
    standby.journal = "hanging";
    for (const invocation of ["Root=1", "Root=2"]) {
      vi.stubEnv("_X_AMZN_TRACE_ID", invocation);
      expect(await send()).toBe("1500 resolves UNPROTECTED");
      pause();
      expect(await send()).toBe("0 resolves UNPROTECTED");
    }
  });
});

describe("a large body", () => {
  test("gets the whole wait if the bucket answers, even with a denial", async () => {
    const { bodies, send } = setUp();
    bodies.readWriteTime = () =>
      sleep(1_200).then(() => Promise.reject(createError("AccessDenied")));
    bodies.copy = () => sleep(40_000).then(() => true);
    expect(await send("continue", largeBody)).toBe("41200 resolves");
  });

  test("is still copied before its message if the bucket is silent", async () => {
    const { standby, bodies, send } = setUp();
    bodies.readWriteTime = never;
    bodies.copy = () => sleep(10_000).then(() => true);
    expect(await send("continue", largeBody)).toBe("1500 resolves UNPROTECTED");
    expect([await send(), standby.copies.length]).toEqual(["0 resolves", 1]);
    await advance(10_000);
    expect(standby.copies).toHaveLength(2);
  });
});

describe("a cancellation", () => {
  const replacement = { from: brokerId("b"), to: brokerId("a") };

  test.for([
    ["no promotion", { isEnded: true }, "1500 rejects"],
    ["a planned promotion", { isPlanned: true }, "1500 rejects"],
    ["a forced promotion", {}, "1500 resolves UNPROTECTED"],
  ] as const)("at a silent partner after %s", async ([, fields, expected]) => {
    const { standby, cancel } = setUp();
    standby.promote({ ...replacement, ...fields });
    await advance(2_000);
    expect(await cancel()).toBe(expected);
  });

  test("rejects if the replaced broker denies it", async () => {
    const { standby, openPartner, cancel } = setUp();
    standby.promote(replacement);
    await advance(60_000);
    openPartner.mockImplementation(() =>
      sleep(10).then(() => Promise.reject(createError("AccessDeniedException"))),
    );
    expect(await cancel()).toBe("10 rejects");
  });
});

describe("the circuit breaker", () => {
  const full = { disconnected: AbortSignal.abort() };
  const brief = { ...full, maxSilenceMs: briefWaitMs };
  const answerAfter = (delayMs: number) => () => sleep(delayMs).then(() => undefined);

  function setUpBreaker() {
    const getHealth = createHealthRecords("test");
    const journal = getHealth(brokerId("b"), "journal");
    const bucket = getHealth(brokerId("b"), "bucket");
    const steps = {
      "brief wait": () => journal.call(never, brief),
      "full wait": () => journal.call(never, full),
      answer: () => journal.call(answerAfter(100), full),
      "silent bucket": () => bucket.call(never, brief),
      freeze: async () => pause(),
    };
    return { journal, steps };
  }

  test.for([
    [["brief wait"], "brief wait", 0],
    [["brief wait"], "full wait", 5_000],
    [["full wait"], "brief wait", 0],
    [["full wait"], "full wait", 0],
    [["brief wait", "freeze"], "full wait", 5_000],
    [["full wait", "freeze"], "brief wait", 1_500],
    [["full wait", "freeze"], "full wait", 1_000],
    [["full wait", "freeze", "brief wait"], "full wait", 0],
    [["silent bucket"], "brief wait", 400],
    [["silent bucket", "answer"], "brief wait", 1_500],
    [["silent bucket", "freeze"], "brief wait", 1_500],
  ] as const)("after %j, ends a %s in %i ms", async ([history, wait, expectedMs]) => {
    const { steps } = setUpBreaker();
    for (const step of history) await settle<unknown>(steps[step]());
    const startedAt = Date.now();
    expect(await settle(steps[wait]().then(() => Date.now() - startedAt))).toBe(expectedMs);
  });

  test.for([
    [999, "no answer within 5 s"],
    [1_000, undefined],
  ] as const)("with another answer %i ms into a wait, remembers %s", async ([delayMs, why]) => {
    const { journal } = setUpBreaker();
    void journal.call(answerAfter(delayMs), full);
    await settle(journal.call(never, full));
    expect(journal.findKnownFailure(full)).toBe(why);
  });

  test("does not confirm a silence by a full wait that was frozen", async () => {
    const { journal } = setUpBreaker();
    const frozenWait = journal.call(never, full);
    pause();
    await settle(frozenWait);
    expect(await settle(journal.call(answerAfter(2_000), full))).toBeUndefined();
  });
});
