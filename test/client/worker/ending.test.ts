import { getEventListeners } from "node:events";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test, vi } from "vitest";
import { createFakeConnection } from "../../../local/fake/connection.ts";
import { createRegions } from "../failover/fake-regions.ts";
import { advance, FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();

test.for(["connection", "consumer", "signal", "failed start"])(
  "a consumer that is ended by its %s leaves no listener on its signal",
  async (kind) => {
    const broker = new FakeBroker();
    const controller = new AbortController();
    const options = {
      signal: controller.signal,
      ...(kind === "failed start" && { selector: "=" }),
    };
    const worker = await broker.connection.consume("jobs", () => {}, options).catch(() => {});
    if (kind === "signal") controller.abort();
    const ended = { connection: broker.connection, consumer: worker }[kind]?.close();
    await Promise.all([ended, advance(3_000)]);
    expect(getEventListeners(controller.signal, "abort")).toEqual([]);
    expect(worker?.health().state).toBe(kind === "failed start" ? undefined : "closed");
  },
);

test("a subscriber that loses its subscription closes, and leaves no listener", async () => {
  const broker = new FakeBroker();
  const row = { counter: 99, consumers: [], refused: [] as object[] };
  const read = async (kind: string) => (kind === "connection" ? { value: row } : undefined);
  Object.assign(broker.context.stateStore, { read });
  const { signal } = new AbortController();
  const options = { signal, shared: true };
  const worker = await broker.connection.subscribeDurable("news", "audit", () => {}, options);
  row.refused.push({ consumer: "c1", why: "in use" });
  await advance(63_000);
  expect(worker.health()).toMatchObject({
    state: "closed",
    lastError: { code: "SUBSCRIPTION_IN_USE" },
  });
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("a failover subscriber that loses its subscription closes, and does not move", async () => {
  const { a, b, connect } = createRegions();
  const connection = await connect();
  const { signal } = new AbortController();
  const worker = await connection.subscribeDurable("news", "audit", () => {}, { signal });
  a.refused.push({ consumer: "c1", why: "in use" });
  await advance(65_000);
  expect(worker.health()).toMatchObject({
    state: "closed",
    lastError: { code: "SUBSCRIPTION_IN_USE" },
  });
  expect(getEventListeners(signal, "abort")).toEqual([]);
  await connection.consume("jobs", () => {});
  a.isDown = true;
  await advance(60_000);
  expect(b.findState(connection.id)?.consumers).toMatchObject([{ destination: "queue://jobs" }]);
});

test("a subscriber continues if it loses its subscription at a broker that it is leaving", async () => {
  const { a, b, connect } = createRegions();
  const throttled = Object.assign(new Error("throttled"), { name: "ThrottlingException" });
  b.beforeWrite = () => Promise.reject(throttled);
  const connection = await connect({ failback: false });
  const worker = await connection.subscribeDurable("news", "audit", () => {}, { shared: true });
  a.isDown = true;
  await advance(30_000);
  a.isDown = false;
  a.refused.push({ consumer: "c1", why: "in use" });
  await advance(35_000);
  expect(worker.health().lastError).toMatchObject({ code: "SUBSCRIPTION_IN_USE" });
  b.beforeWrite = () => {};
  await advance(30_000);
  expect(worker.health()).toMatchObject({ state: "running", healthy: true });
  expect(b.findState(connection.id)?.consumers).toHaveLength(1);
});

test("a deleted temporary queue leaves nothing of its consumer", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc");
  const connection = createFakeConnection({});
  onTestFinished(() => connection.close());
  const { signal } = new AbortController();

  async function useTemporaryQueue() {
    const queue = await connection.createTemporaryQueue();
    const handler = () => {};
    await connection.consume(queue.name, handler, { signal });
    await queue.delete();
    return new WeakRef(handler);
  }

  const handler = await useTemporaryQueue();
  await setImmediate();
  collectGarbage();
  expect([handler.deref(), getEventListeners(signal, "abort")]).toEqual([undefined, []]);
});

test("a paused consumer keeps the process running until it closes", async () => {
  const broker = new FakeBroker();
  const worker = await broker.connection.consume("jobs", () => {});
  const setIntervalSpy = vi.spyOn(globalThis, "setInterval");
  onTestFinished(() => setIntervalSpy.mockRestore());
  await Promise.all([worker.pause(), advance(21_000)]);
  expect(setIntervalSpy.mock.results.map(({ value }) => value.hasRef())).toEqual([true]);
  setIntervalSpy.mockRestore();
  await broker.connection.close();
  expect(vi.getTimerCount()).toBe(0);
});

test("a paused consumer of a fake connection lets the process end", async () => {
  const worker = await createFakeConnection({}).consume("jobs", () => {});
  const timerCount = vi.getTimerCount();
  await worker.pause();
  expect(vi.getTimerCount()).toBe(timerCount);
});
