import { expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import { advance, useFakeClock } from "../fake-broker.ts";
import { createRegions, serverError, settle } from "./fake-regions.ts";

useFakeClock();

test("a consumer moves after a failed poll and later returns to its backlog", async () => {
  const { a, b, connect } = createRegions();
  const connection = await connect();
  const received: string[] = [];
  await connection.consume("q", ({ text }) => received.push(text));
  a.isDown = true;
  b.enqueue(["at b"]);
  await advance(5_000);
  a.enqueue(["at a"]);
  expect(received).toEqual(["at b"]);
  a.isDown = false;
  await advance(100_000);
  expect(received).toEqual(["at b", "at a"]);
  expect(b.findState(connection.id)?.consumers).toEqual([]);
});

test("tells a recovered broker that the consumer has left", async () => {
  const { a, connect } = createRegions();
  const connection = await connect({ failback: false });
  await connection.consume("q", vi.fn());
  a.isDown = true;
  await advance(40_000);
  expect(a.findState(connection.id)?.consumers).toHaveLength(1);
  a.isDown = false;
  await advance(30_000);
  expect(a.findState(connection.id)?.consumers).toEqual([]);
});

test("reports what each kind of consumer leaves behind", async () => {
  const { a, connect, listReports } = createRegions();
  const connection = await connect();
  await connection.consume("q,a.fifo", vi.fn());
  await connection.subscribe("news", vi.fn());
  await connection.subscribeDurable("prices", "audit", vi.fn());
  await settle((await connection.consume("closed", vi.fn())).close());
  a.isDown = true;
  await advance(120_000);
  const backlogs = listReports("BACKLOG_LEFT_BEHIND");
  expect(backlogs.map(({ destination }) => destination).sort()).toEqual([
    "queue://a.fifo",
    "queue://q",
  ]);
  expect(backlogs[0]).toMatchObject({
    broker: "a",
    messageCount: undefined,
    message: expect.stringContaining("The broker returns them to other brokers"),
  });
  expect(listReports("ORDER_AT_RISK")).toMatchObject([{ destination: "queue://a.fifo" }]);
  expect(listReports("SUBSCRIPTION_INTERRUPTED")).toMatchObject([{ destination: "topic://news" }]);
  expect(listReports("DURABLE_LEFT_BEHIND")).toMatchObject([
    { subscriptionName: "audit", message: expect.stringContaining("published during the move") },
  ]);
});

test("says that a backlog can stay stuck if the broker does not return it", async () => {
  const { a, connect, listReports } = createRegions();
  a.settings = {
    destinationPolicies: [{ destination: "queue://>", replayWhenNoConsumers: false }],
  };
  await (await connect()).consume("q", vi.fn());
  a.isDown = true;
  await advance(120_000);
  expect(listReports("BACKLOG_LEFT_BEHIND")).toMatchObject([
    { message: expect.stringContaining("set replayWhenNoConsumers") },
  ]);
});

test("a consumer that opens during an outage starts on the next broker", async () => {
  const { a, b, connect, listReports } = createRegions();
  const connection = await connect();
  a.isDown = true;
  await connection.consume("q", vi.fn());
  expect(b.findState(connection.id)?.consumers).toHaveLength(1);
  expect(listReports("BACKLOG_LEFT_BEHIND")).toEqual([]);
});

test("a consumer that cannot move keeps its old broker and tries again", async () => {
  const { a, b, connect, listReports } = createRegions();
  const connection = await connect({
    onMove: () => {
      b.beforeCall = vi.fn().mockRejectedValueOnce(serverError);
    },
  });
  await connection.consume("q", vi.fn());
  a.isControlRunning = false;
  await advance(65_000);
  expect(listReports("MOVE_FAILED")).toMatchObject([{ broker: "b", destination: "queue://q" }]);
  expect(a.findState(connection.id)?.consumers).toHaveLength(1);
  await expect(settle(connection.ready({ timeout: 1_000 }))).rejects.toThrow("to move to broker b");
  await advance(30_000);
  expect([a, b].map((region) => region.findState(connection.id)?.consumers.length)).toEqual([0, 1]);
});

test("concurrency bounds the handlers of both brokers during a move", async () => {
  const { a, b, connect } = createRegions();
  const connection = await connect();
  const handler = vi.fn(() => sleep(50_000));
  a.enqueue(["1"]);
  b.enqueue(["2"]);
  await connection.consume("q", handler, { concurrency: 1 });
  await advance(1_000);
  a.isDown = true;
  await advance(40_000);
  expect([connection.broker, handler.mock.calls.length]).toEqual(["b", 1]);
  await advance(10_000);
  expect(handler).toHaveBeenCalledTimes(2);
});

test("a hung handler does not keep its consumer from returning to the broker", async () => {
  const { a, connect } = createRegions();
  const connection = await connect();
  a.enqueue(["hangs"]);
  await connection.consume("q", ({ text }) => text === "hangs" && new Promise(() => {}));
  a.isControlRunning = false;
  await advance(70_000);
  a.enqueue(["later"]);
  a.isControlRunning = true;
  await advance(120_000);
  expect([...a.queue.keys()]).toEqual(["hangs"]);
});

test("a handler can close the connection and still send through a failover", async () => {
  const { a, b, connect } = createRegions();
  const connection = await connect();
  a.enqueue(["1"]);
  await connection.consume("q", async () => {
    await connection.close();
    await sleep(5_000);
    a.isDown = true;
    await connection.send("replies", "done");
  });
  await advance(500);
  await settle(connection.close());
  expect(b.sentBodies).toEqual(["done"]);
  expect(b.findState(connection.id)).toBeUndefined();
});

test("close waits for a handler that still runs on the previous broker", async () => {
  const { a, connect } = createRegions();
  const connection = await connect();
  a.enqueue(["1"]);
  a.beforeCall = (action) => action === "SendMessage" && Promise.reject(serverError);
  await connection.consume("q", async () => {
    await connection.send("replies", "started");
    await sleep(20_000);
    await connection.send("replies", "done");
  });
  await advance(5_000);
  await settle(connection.close());
  expect([connection.broker, a.queue.size]).toEqual(["b", 0]);
});

test("a consumer's signal closes it after a move", async () => {
  const { a, b, connect } = createRegions();
  const connection = await connect();
  await connection.consume("q", vi.fn(), { signal: b.shutdown.signal });
  a.isDown = true;
  await advance(5_000);
  b.shutdown.abort();
  await advance(60_000);
  expect(b.findState(connection.id)?.consumers).toEqual([]);
});

test("unsubscribe fails if a broker may still hold the subscription", async () => {
  const { c, connect } = createRegions();
  const connection = await connect();
  await expect(connection.unsubscribe("audit")).rejects.toMatchObject({
    code: "SUBSCRIPTION_NOT_FOUND",
  });
  c.isDown = true;
  await expect(connection.unsubscribe("audit")).rejects.toMatchObject({
    code: "DURABLE_LEFT_BEHIND",
    broker: "c",
  });
});

test("a failback keeps the old subscriber for up to a minute while the new one is not ready", async () => {
  const { a, b, connect } = createRegions();
  a.isDown = true;
  const connection = await connect({ failbackDelayMs: 0 });
  await connection.subscribe("news", vi.fn());
  const countSubscribers = () =>
    [a, b].map((region) => region.findState(connection.id)?.consumers.length);
  a.isDown = false;
  await advance(80_000);
  expect(countSubscribers()).toEqual([1, 1]);
  await advance(20_000);
  expect(countSubscribers()).toEqual([1, 0]);
});

test("members of shared subscriptions move without a client id", async () => {
  const { a, b, connect, listReports } = createRegions();
  const connection = await connect({ clientID: "" });
  await connection.subscribe("news", vi.fn(), { shared: "cache" });
  await connection.subscribeDurable("prices", "audit", vi.fn(), { shared: true });
  a.isDown = true;
  await advance(60_000);
  expect(b.findState(connection.id)?.consumers).toMatchObject([
    { shared: true, durable: { clientID: "", subscriptionName: "cache", transient: true } },
    { shared: true, durable: { clientID: "", subscriptionName: "audit" } },
  ]);
  expect(listReports("SUBSCRIPTION_INTERRUPTED")).toMatchObject([
    { message: expect.stringContaining("if this was the last member") },
  ]);
  expect(listReports("DURABLE_LEFT_BEHIND")).toMatchObject([
    { message: expect.stringContaining("A member that is still there") },
  ]);
});
