import { beforeEach, expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import { advance, FakeBroker, numbered, useFakeClock } from "../fake-broker.ts";

useFakeClock();
let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});

/** Returns how long `close()` took on the fake clock. */
async function timeClose(): Promise<number> {
  const startedAt = Date.now();
  const [durationMs] = await Promise.all([
    broker.connection.close().then(() => Date.now() - startedAt),
    advance(200_000),
  ]);
  return durationMs;
}

test("every close() waits for a running handler, which can still reply", async () => {
  const { connection } = broker;
  broker.enqueue(["request"]);
  const consumer = await connection.consume("jobs", () =>
    sleep(5_000).then(() => connection.send("replies", "reply")),
  );
  await advance(0);
  const closes = [connection.close(), connection.close(), consumer.close(), consumer.close()];
  const closedAt = Promise.all(closes.map((close) => close.then(Date.now)));
  await expect(connection.consume("more", () => {})).rejects.toMatchObject({
    code: "CONNECTION_CLOSED",
  });
  await advance(5_000);
  expect(await closedAt).toEqual(Array(4).fill(5_000));
  expect([broker.sentBodies, broker.queue.size, vi.getTimerCount()]).toEqual([["reply"], 0, 0]);
  await expect(connection.send("replies", "late")).rejects.toMatchObject({
    code: "CONNECTION_CLOSED",
  });
});

test.for(["connection", "consumer"])(
  "handlers can await the close() of their own %s",
  async (kind) => {
    const consumer = await broker.connection.consume("jobs", async (): Promise<void> => {
      await sleep(10);
      await (kind === "connection" ? broker.connection : consumer).close();
    });
    broker.enqueue(["a", "b"]);
    await advance(3_000);
    expect([broker.queue.size, broker.events.length, broker.problems]).toEqual([0, 3, []]);
  },
);

test("handlers of two connections can close each other's connection", async () => {
  const other = new FakeBroker();
  broker.enqueue(["a"]);
  other.enqueue(["b"]);
  await broker.connection.consume("jobs", () => sleep(10).then(other.connection.close));
  await other.connection.consume("jobs", () => sleep(10).then(broker.connection.close));
  await advance(3_000);
  expect([broker.queue.size, other.queue.size]).toEqual([0, 0]);
});

test("a close() that a handler starts without awaiting resolves after the shutdown", async () => {
  let remaining: Promise<number> | undefined;
  broker.beforeCall = (action) => action.startsWith("Delete") && sleep(3_000);
  broker.enqueue(["a"]);
  await broker.connection.consume("jobs", () => {
    remaining = broker.connection.close().then(() => broker.queue.size);
  });
  await advance(4_000);
  expect(await remaining).toBe(0);
});

test("close() waits for sends that the application did not await", async () => {
  broker.beforeCall = () => sleep(100);
  for (const body of numbered(5)) void broker.connection.send("a.fifo", body);
  expect(await timeClose()).toBe(500);
  expect(broker.sentBodies).toEqual(numbered(5));
});

test("the lease is renewed until the last handler has finished", async () => {
  broker.enqueue(["a"]);
  await broker.connection.consume("jobs", () => sleep(130_000));
  await advance(0);
  await timeClose();
  expect(broker.events).toMatchObject(
    [false, false, false, false, true].map((closed) => ({ state: { closed } })),
  );
});

test("a message that the last poll receives returns to the queue unhandled", async () => {
  const handler = vi.fn();
  await broker.connection.consume("jobs", handler);
  await advance(100);
  broker.enqueue(["late"]);
  await timeClose();
  expect(handler).not.toHaveBeenCalled();
  expect(broker.queue.get("late")?.visibleAt).toBe(250);
});

test.for([
  { poll: "an active queue", options: {}, ageMs: 100, durationMs: 900 },
  { poll: "an idle queue", options: {}, ageMs: 35_000, durationMs: 0 },
  { poll: "a fixed wait", options: { waitTimeSeconds: 20 }, ageMs: 45_000, durationMs: 15_000 },
])("close() waits $durationMs ms for the poll of $poll", async ({ options, ageMs, durationMs }) => {
  await broker.connection.consume("jobs", () => {}, options);
  await advance(ageMs);
  expect(await timeClose()).toBe(durationMs);
});

test("a consumer that is still starting when the connection closes never polls", async () => {
  broker.beforeCall = () => sleep(100);
  await Promise.all([broker.connection.consume("jobs", () => {}), timeClose()]);
  expect(broker.calls).toEqual([]);
  expect(broker.events.at(-1)).toMatchObject({ state: { closed: true } });
});

test.for(["connection", "consumer"])("a %s closes in an outage, and reports it", async (kind) => {
  const consumer = await broker.connection.consume("jobs", () => {});
  await advance(0);
  broker.beforeCall = () => Promise.reject(new Error("unreachable"));
  await Promise.all([(kind === "consumer" ? consumer : broker.connection).close(), advance(2_000)]);
  expect(broker.problemCodes).toEqual(["ANNOUNCE_FAILED"]);
});

test("signals close a consumer and a connection", async () => {
  const controller = new AbortController();
  await broker.connection.consume("a", () => {}, { signal: controller.signal });
  await broker.connection.consume("b", () => {});
  controller.abort();
  await advance(2_000);
  expect(broker.events.at(-1)).toMatchObject({
    state: { consumers: [{ destination: "queue://b" }], closed: false },
  });
  broker.shutdown.abort();
  await advance(2_000);
  expect(broker.events.at(-1)).toMatchObject({ state: { closed: true } });
});

test("an aborted signal rejects consume() and ready() with its reason", async () => {
  const signal = AbortSignal.abort(new Error("stop"));
  await expect(broker.connection.consume("a", () => {}, { signal })).rejects.toThrow("stop");
  await expect(broker.connection.ready({ signal })).rejects.toThrow("stop");
});

test("await using closes a consumer and a connection", async () => {
  async function work(): Promise<void> {
    await using connection = broker.connection;
    await using _consumer = await connection.consume("jobs", () => {});
  }
  await Promise.all([work(), advance(2_000)]);
  expect(broker.events.at(-1)).toMatchObject({ state: { consumers: [] } });
  await expect(broker.connection.send("jobs", "a")).rejects.toMatchObject({
    code: "CONNECTION_CLOSED",
  });
});
