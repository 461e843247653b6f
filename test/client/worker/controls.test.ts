import { beforeEach, describe, expect, test, vi } from "vitest";
import * as z from "zod";
import { sleep } from "../../../client/async/waiting.ts";
import { type Message, memoryStore, once } from "../../../client/index.ts";
import { createSqsError } from "../../aws/fixtures.ts";
import { advance, FakeBroker, numbered, useFakeClock } from "../fake-broker.ts";

useFakeClock();
let broker: FakeBroker;
let started: Message[];
beforeEach(() => {
  broker = new FakeBroker();
  started = [];
});

const hang = () => new Promise(() => {});
const listStarted = () => started.map(({ text }) => text);
const timedOut = { code: "HANDLER_FAILED", cause: { code: "HANDLER_TIMEOUT" } };

async function consume(
  options: object = {},
  handle = (_: Message): unknown => undefined,
  queue = "jobs",
) {
  const worker = await broker.connection.consume(
    queue,
    (message) => {
      started.push(message);
      return handle(message);
    },
    options,
  );
  await advance(0);
  return worker;
}

describe("a hung handler", () => {
  test.for([
    { concurrency: 3, maxExtensionMs: 2_000 },
    { concurrency: 1, maxExtensionMs: 2_000 },
    { concurrency: 1, handlerTimeout: 2_000 },
  ])("is reported and lets other messages continue with %j", async (options) => {
    broker.visibilitySeconds = 3;
    broker.enqueue(["hung"]);
    await consume(options, ({ text }) => text === "hung" && hang());
    await advance(30_000);
    broker.enqueue(numbered(5));
    await advance(6_000);
    expect([...broker.queue.keys()]).toEqual(["hung"]);
    expect(broker.problems[0]).toMatchObject(timedOut);
    expect(started[0]?.signal.reason).toMatchObject(timedOut.cause);
  });

  test("may use its whole visibility timeout without extensions", async () => {
    broker.enqueue(["a"]);
    await consume({ maxExtensionMs: 0 }, () => sleep(28_000));
    await advance(60_000);
    expect(listStarted()).toEqual(["a"]);
    expect(broker.problems).toEqual([]);
  });

  test.for([() => {}, () => Promise.reject(new Error("late"))])(
    "has its late result ignored (%#)",
    async (end) => {
      broker.enqueue(["1"]);
      await consume({ handlerTimeout: 1_000, schema: z.number() }, ({ signal }) =>
        sleep(60_000, signal).then(end),
      );
      await advance(2_000);
      expect(broker.queue.size).toBe(1);
      expect(broker.problems).toMatchObject([timedOut]);
    },
  );

  test("keeps the rest of its FIFO group behind it", async () => {
    broker.enqueue(["a", "b"], "group");
    await consume({ handlerTimeout: 1_000 }, () => started.length === 1 && hang());
    await advance(31_000);
    expect(listStarted()).toEqual(["a", "a", "b"]);
  });

  test.for([
    { usesSignal: true, runs: 6 },
    { usesSignal: false, runs: 1 },
  ])(
    "under once, runs again only if it may have stopped early: %j",
    async ({ usesSignal, runs }) => {
      broker.enqueue(["a"]);
      const work = vi.fn((message: Message) =>
        sleep(2_000, usesSignal ? message.signal : undefined),
      );
      await consume(
        { handlerTimeout: 1_000 },
        once(work, { store: memoryStore(), handlerTimeout: 5_000 }),
      );
      await advance(900_000);
      expect(work).toHaveBeenCalledTimes(runs);
    },
  );
});

describe("rateLimit", () => {
  test.for([
    { queue: "jobs", group: undefined },
    { queue: "jobs", group: "group" },
    { queue: "a,b,c", group: undefined },
  ])("holds in every period, with one receive for each message: %j", async ({ queue, group }) => {
    const starts: number[] = [];
    await consume(
      { rateLimit: { max: 4, perMs: 1_000 } },
      () => {
        starts.push(Date.now());
        return sleep(starts.length === 1 ? 1_700 : 10);
      },
      queue,
    );
    await advance(700);
    broker.enqueue(numbered(40), group);
    await advance(12_000);
    expect([...broker.receiveCounts.values()]).toEqual(Array(40).fill(1));
    expect(starts).toHaveLength(40);
    const spansOfFiveStarts = starts.slice(4).map((at, index) => at - (starts[index] as number));
    expect(Math.min(...spansOfFiveStarts)).toBe(1_000);
  });

  test.for(["FIFO", "message"])("gives a slow %s group only its own share", async (kind) => {
    if (kind === "message") {
      const policy = { destination: "queue://jobs", messageGroups: true };
      Object.assign(broker.context.config, { destinationPolicies: [policy] });
      broker.headerOf = (body) => ({ destination: "queue://jobs", groupId: body.split(" ")[0] });
    }
    const slow = numbered(10).map((body) => `slow ${body}`);
    broker.enqueue(slow, kind === "FIFO" ? "slow" : undefined);
    const options = { concurrency: 20, rateLimit: { max: 10, perMs: 1_000 } };
    await consume(options, ({ text }) => slow.includes(text) && sleep(60_000));
    for (const body of numbered(100)) broker.enqueue([body], kind === "FIFO" ? body : undefined);
    await advance(4_500);
    // Five periods have begun, and each has used its whole limit.
    expect(started).toHaveLength(5 * options.rateLimit.max);
  });

  test("counts a message after its validation", async () => {
    const starts: number[] = [];
    const schema = z.number().refine((ms) => sleep(ms).then(() => true));
    // Each body is the time that its validation takes.
    broker.enqueue(["900", "901", "0", "1"]);
    await consume({ schema, rateLimit: { max: 2, perMs: 1_000 } }, () => starts.push(Date.now()));
    await advance(3_000);
    expect(starts.map((at) => at - (at % 100))).toEqual([900, 900, 1_900, 1_900]);
  });

  test("leaves waiting messages in the queue, and no timer after close()", async () => {
    broker.enqueue(numbered(20));
    await consume({ rateLimit: { max: 3, perMs: 60_000 } });
    await advance(59_000);
    await broker.connection.close();
    expect(broker.receiveCounts.size).toBe(3);
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe("pause", () => {
  test("finishes a long poll, and then receives nothing until resume()", async () => {
    const worker = await consume();
    // An idle consumer is in the middle of a long poll by now.
    await advance(35_000);
    const pausedAt = worker.pause().then(Date.now);
    await advance(2_000);
    expect(broker.events.at(-1)).toMatchObject({ state: { stopped: [{ state: "paused" }] } });
    broker.enqueue(["polled"]);
    // The fake queue ends the long poll within 250 ms, and only that lets pause() resolve.
    await advance(250);
    expect(await pausedAt).toBe(Date.now());
    broker.enqueue(["waiting"]);
    await advance(600_000);
    expect(listStarted()).toEqual(["polled"]);
    expect(worker.health()).toMatchObject({ healthy: true, state: "paused" });
    await Promise.all([worker.resume(), advance(0)]);
    expect([...broker.receiveCounts.values()]).toEqual([1, 1]);
    expect(broker.events.at(-1)).not.toHaveProperty("state.stopped");
  });

  test("can be awaited by a handler, whose FIFO group then waits", async () => {
    const worker = await consume({}, ({ text }): unknown => text === "a" && worker.pause());
    broker.enqueue(["a", "b", "c"], "group");
    await advance(5_000);
    expect([...broker.queue.keys()]).toEqual(["b", "c"]);
    await Promise.all([worker.resume(), advance(0)]);
    expect(listStarted()).toEqual(["a", "b", "c"]);
  });

  test("reaches the broker with the next lease renewal after an outage", async () => {
    const worker = await consume();
    broker.beforeCall = () => Date.now() < 5_000 && Promise.reject(new Error("down"));
    await Promise.all([worker.pause(), advance(60_000)]);
    expect(broker.problemCodes).toEqual(["ANNOUNCE_FAILED"]);
    expect(broker.events.at(-1)).toHaveProperty("state.stopped");
    await broker.connection.close();
    await Promise.all([worker.pause(), worker.resume()]);
    expect(worker.health().state).toBe("closed");
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe("health", () => {
  test.for([
    { polls: "fail", afterMs: 3_000, fault: () => Promise.reject(new Error("503")) },
    { polls: "hang", afterMs: 31_000, fault: () => sleep(32_000) },
    {
      polls: "find no queue",
      afterMs: 61_000,
      fault: () => Promise.reject(createSqsError("QueueDoesNotExist")),
      code: "DESTINATION_NOT_FOUND",
    },
  ])(
    "is false while polls $polls, and recovers",
    async ({ afterMs, fault, code = "RECEIVE_FAILED" }) => {
      const worker = await consume();
      broker.beforeCall = (action) => action === "ReceiveMessage" && fault();
      await advance(1_500);
      expect(worker.health().healthy).toBe(true);
      await advance(afterMs);
      expect(worker.health()).toMatchObject({
        healthy: false,
        lastPollAt: 1_000,
        lastError: { code },
      });
      broker.beforeCall = () => {};
      await advance(4_000);
      expect(worker.health().healthy).toBe(true);
    },
  );

  test("stays true while every slot has a long job", async () => {
    broker.enqueue(["a", "b"]);
    const worker = await consume({ concurrency: 2 }, hang);
    await advance(600_000);
    expect(worker.health()).toEqual({ healthy: true, state: "running", running: 2, lastPollAt: 0 });
  });
});

describe.for(["connection", "consumer"])("the timeout of a %s's close()", (kind) => {
  test.for([0, 35_000])("aborts a handler of %i ms and returns its message", async (ageMs) => {
    broker.enqueue(["hung", "slow"]);
    const worker = await consume({}, ({ text }) =>
      text === "hung" ? hang() : sleep(ageMs + 2_000),
    );
    await advance(ageMs);
    const { close } = kind === "consumer" ? worker : broker.connection;
    const closes = Promise.all([close(), close({ timeout: 5_000 })]);
    await advance(4_999);
    expect(worker.health()).toMatchObject({ state: "closing", running: 1 });
    await Promise.all([closes, advance(500)]);
    expect(started.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    expect(broker.queue.size).toBe(1);
    expect(broker.problemCodes).toEqual(["HANDLER_TIMEOUT"]);
    expect(broker.queue.get("hung")?.visibleAt).toBeLessThanOrEqual(Date.now());
    expect(worker.health()).toMatchObject({ healthy: false, state: "closed", running: 0 });
  });

  test("also ends the wait for a region that hangs", async () => {
    const worker = await consume();
    broker.beforeCall = hang;
    const { close } = kind === "consumer" ? worker : broker.connection;
    await Promise.all([close({ timeout: 1_000 }), advance(6_000)]);
    expect(broker.problemCodes).toEqual(["TIMEOUT"]);
  });
});

test.for([
  { handlerTimeout: 0 },
  { handlerTimeout: 2 ** 31 },
  { rateLimit: 50 },
  { rateLimit: null },
  { rateLimit: { max: 5, duration: 1_000 } },
  { rateLimit: { max: 0, perMs: 1_000 } },
])("refuses %j", async (options) => {
  await expect(consume(options)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});
