import { beforeEach, describe, expect, test } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import {
  type BatchHandler,
  type ConsumeBatchOptions,
  memoryStore,
  once,
  SpanMqError,
  UnrecoverableError,
} from "../../../client/index.ts";
import { sha256 } from "../../support/hash.ts";
import { advance, FakeBroker, numbered, useFakeClock } from "../fake-broker.ts";

useFakeClock();
let broker: FakeBroker;
let calls: string[][];
let rows: string[];
beforeEach(() => {
  broker = new FakeBroker();
  calls = [];
  rows = [];
});

const hundred = Array.from({ length: 100 }, (_, index) => String(index));
const onceOptions = () => ({ store: memoryStore(), handlerTimeout: 60_000 });

/** Records the call. It then inserts all the messages, or none if `check` throws. */
function insert(check: BatchHandler): BatchHandler {
  return async (messages) => {
    const texts = messages.map(({ text }) => text);
    calls.push(texts);
    await check(messages);
    rows.push(...texts);
  };
}

function failOn(bad: readonly string[], Failure: new (text: string) => Error = Error) {
  return insert((messages) => {
    const found = messages.find(({ text }) => bad.includes(text));
    if (found) throw new Failure(`no order ${found.text}`);
  });
}

describe.for([
  { hasPolicy: false, usesOnce: false },
  { hasPolicy: true, usesOnce: false },
  { hasPolicy: true, usesOnce: true },
])("a batch with %j", ({ hasPolicy, usesOnce }) => {
  async function consume(handler: BatchHandler, options: ConsumeBatchOptions = {}) {
    if (hasPolicy) broker.limitRedeliveries(2);
    else broker.removePolicies();
    const wrapped = usesOnce ? once(handler, onceOptions()) : handler;
    await broker.connection.consumeBatch("jobs", wrapped, options);
  }

  test("handles 97 of 100 messages if three are not JSON", async () => {
    const bad = ["x", "y", "z"];
    broker.enqueue(["x", ...hundred.slice(0, 50), "y", ...hundred.slice(50, 97), "z"]);
    await consume(insert((messages) => messages.map((message) => message.json())));
    await advance(100);
    expect([rows, broker.sentBodies.toSorted(), broker.queue.size]).toEqual([
      hundred.slice(0, 97),
      bad,
      0,
    ]);
  });

  test("dead-letters only the messages that cause an UnrecoverableError", async () => {
    const bad = hundred.slice(0, 80);
    broker.enqueue(hundred);
    await consume(failOn(bad, UnrecoverableError));
    await advance(100);
    expect([rows, broker.sentBodies.length, broker.queue.size]).toEqual([hundred.slice(80), 80, 0]);
  });

  test.for([[["0"]], [["99"]], [["0", "25", "50"]], [hundred.slice(0, 30)]])(
    "handles the others in their first delivery if %j fail",
    async ([bad = []]) => {
      broker.enqueue(hundred);
      await consume(failOn(bad));
      await advance(200_000);
      const healthy = hundred.filter((text) => !bad.includes(text));
      expect(rows.toSorted()).toEqual(healthy.toSorted());
      expect(healthy.map((text) => broker.receiveCounts.get(text))).toEqual(healthy.map(() => 1));
      expect(hasPolicy ? broker.sentBodies.toSorted() : [...broker.queue.keys()]).toEqual(
        hasPolicy ? bad.toSorted() : bad,
      );
    },
  );

  test("tries other messages in the next delivery", async () => {
    broker.enqueue(hundred);
    await consume(failOn(["0", "25", "50", "75"]));
    await advance(200_000);
    expect(rows).toHaveLength(96);
  });

  test("adds four calls and no delivery while the database is down", async () => {
    broker.enqueue(hundred);
    await consume(failOn(hundred));
    await advance(100);
    expect(calls.map(({ length }) => length)).toEqual([100, 1, 1, 1, 1]);
    await advance(600_000);
    if (hasPolicy) expect(new Set(broker.receiveCounts.values())).toEqual(new Set([3]));
    expect(broker.sentBodies).toHaveLength(hasPolicy ? 100 : 0);
  });

  test.for<[string, BatchHandler]>([
    ["a timeout", () => sleep(600_000)],
    ["an invalid result", () => ({ failed: ["0"] })],
    ["a store failure", () => Promise.reject(new SpanMqError("", { code: "STORE_UNAVAILABLE" }))],
  ])("is not split after %s", async ([, handler]) => {
    broker.enqueue(hundred);
    await consume((messages) => calls.push([]) && handler(messages), { handlerTimeout: 100 });
    await advance(900);
    expect([calls.length, broker.queue.size]).toEqual([1, 100]);
  });
});

describe("a batch of 1,000 messages", () => {
  const texts = Array.from({ length: 1_000 }, (_, index) => String(index));
  const scatter = (text: string) => Number.parseInt(sha256(text).slice(0, 4), 16);

  async function consume(bad: readonly string[]) {
    broker.enqueue(texts);
    await broker.connection.consumeBatch("jobs", failOn(bad), { maxMessages: 1_000 });
    await advance(900);
    expect(calls[0]).toHaveLength(1_000);
  }

  test.for<[string, (text: string) => boolean]>([
    ["the first quarter needs", (text) => Number(text) < 250],
    ["every fourth message needs", (text) => Number(text) % 4 === 0],
    ["a scattered quarter needs", (text) => scatter(text) % 4 === 0],
  ])("stops its split in an outage, although %s no database", async ([, succeeds]) => {
    await consume(texts.filter((text) => !succeeds(text)));
    expect(calls.length).toBeLessThan(200);
    expect(broker.queue.size).toBe(1_000 - rows.length);
  });

  test("stops its split if the database fails after the first calls", async () => {
    const bad = ["500"];
    broker.enqueue(texts);
    const handler = failOn(bad);
    await broker.connection.consumeBatch(
      "jobs",
      (messages) => {
        if (calls.length === 3) bad.push(...texts);
        return handler(messages);
      },
      { maxMessages: 1_000 },
    );
    await advance(900);
    expect([rows.length > 0, calls.length < 40]).toEqual([true, true]);
  });

  test.for<[string, (text: string) => boolean]>([
    ["the first 300", (text) => Number(text) < 300],
    ["the last 300", (text) => Number(text) >= 700],
    ["a scattered fifth", (text) => scatter(text) % 5 === 0],
  ])("handles all other messages if %s fail", async ([, fails]) => {
    await consume(texts.filter(fails));
    expect(rows.toSorted()).toEqual(texts.filter((text) => !fails(text)).sort());
  });
});

test("a new message is handled among many that have failed before", async () => {
  broker.enqueue([...hundred.slice(1), "new"]);
  for (const text of hundred) broker.receiveCounts.set(text, 3);
  broker.context.deliveryCounts.add = async (_key, added) => ({
    ...added,
    deliveries: added.deliveries + 3,
  });
  await broker.connection.consumeBatch("jobs", failOn(hundred));
  await advance(100);
  expect(rows).toEqual(["new"]);
});

test("a duplicate that once skips is no sign that the database is back", async () => {
  const bad: string[] = [];
  await broker.connection.consumeBatch("jobs", once(failOn(bad), onceOptions()));
  broker.enqueue(["0"]);
  await advance(2_000);
  bad.push(...hundred);
  broker.receiveCounts.clear();
  broker.enqueue(hundred);
  await advance(500);
  expect(calls.map(({ length }) => length)).toEqual([1, 99, 1, 1, 1, 1]);
});

test("a split keeps the order of each message group", async () => {
  broker.headerOf = (body) => ({ groupId: `g${Number(body) % 3}` });
  broker.enqueue(hundred);
  await broker.connection.consumeBatch("jobs", failOn(["0", "1", "40"]));
  await advance(100);
  expect(rows).toHaveLength(97);
  for (const group of [0, 1, 2]) {
    const numbers = rows.map(Number).filter((number) => number % 3 === group);
    expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
  }
});

test("a split acknowledges each part at once, and close() returns the rest", async () => {
  broker.enqueue(numbered(5));
  await broker.connection.consumeBatch(
    "jobs",
    insert(({ length }) => (length === 5 ? Promise.reject(new Error("too many")) : sleep(1_000))),
    { maxMessages: 5 },
  );
  await advance(1_500);
  await Promise.all([broker.connection.close(), advance(3_000)]);
  expect([rows, [...broker.queue.keys()]]).toEqual([numbered(3), ["m3", "m4"]]);
  expect(broker.queue.get("m3")?.visibleAt).toBe(2_000);
  expect(broker.problems).toMatchObject([{ cause: { message: "too many" } }]);
});

test("a batch that close() aborts is not split", async () => {
  broker.enqueue(hundred);
  await broker.connection.consumeBatch(
    "jobs",
    insert(([{ signal }]) => sleep(60_000, signal).then(() => signal.throwIfAborted())),
  );
  await advance(100);
  await Promise.all([broker.connection.close({ timeout: 100 }), advance(3_000)]);
  expect([calls.length, broker.queue.size]).toEqual([1, 100]);
});

test.for([
  { length: 1_000, hasStack: true },
  { length: 250_000, hasStack: false },
])("the report of a body of $length bytes has a stack: $hasStack", async ({ length, hasStack }) => {
  broker.enqueue(["x".repeat(length)]);
  await broker.connection.consumeBatch("jobs", ([message]) => message.json());
  await advance(2_000);
  const reason = broker.sent[0]?.MessageAttributes?.["SpanMQ.deadLetter"]?.StringValue;
  expect(reason?.includes("split.test.ts")).toBe(hasStack);
});

describe.for([false, true])("a returned array, with once: %s", (usesOnce) => {
  async function deliver(...batches: string[][]) {
    const handler: BatchHandler = (messages) => messages.filter(({ text }) => text.includes("ok"));
    await broker.connection.consumeBatch("jobs", usesOnce ? once(handler, onceOptions()) : handler);
    for (const bodies of batches) {
      broker.enqueue(bodies);
      await advance(2_000);
    }
    return [...broker.queue.keys()];
  }

  test("fails the batch if it has only some of the messages", async () => {
    expect(await deliver(["ok", "a"])).toEqual(["ok", "a"]);
    expect(broker.problems).toMatchObject([
      { cause: { code: "INVALID_RESULT", message: expect.stringContaining("{ failed") } },
    ]);
  });

  test("acknowledges if it is empty", async () => {
    expect([await deliver(["a"], ["b", "c"]), broker.problemCodes]).toEqual([[], []]);
  });

  test("fails the batch if it has all of the messages", async () => {
    expect(await deliver(["ok-1", "ok-2"])).toEqual(["ok-1", "ok-2"]);
  });
});
