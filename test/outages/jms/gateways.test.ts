// What ends each of the gateway's refusals, and when it makes none.

import { expect, test } from "vitest";
import { errorCodes } from "../../../infra/gateway/alarms.ts";
import { regions } from "../../combinations/network.ts";
import type { Broker } from "../../combinations/plan.ts";
import { minuteMs } from "../../support/durations.ts";
import { type ConsumeOptions, connectOpenWire } from "../../support/openwire-client.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { runWithFailover, sessions } from "./sessions.ts";
import { startGateways } from "./world.ts";

async function start(options?: { failover: boolean }) {
  const world = await startGateways(options);

  /** Subscribes and leaves. Returns false if the gateway has closed the connection instead. */
  async function subscribe(broker: Broker, subscriptionName: string, rest: ConsumeOptions = {}) {
    const client = await connectOpenWire(world.getPort(broker), { clientId: "app" });
    try {
      await client.consume("topic://prices", { subscriptionName, ...rest });
    } catch {
      return false;
    }
    await client.close();
    return true;
  }

  const listAlarms = () =>
    world.warnings.filter(({ code }) => errorCodes.includes(code)).map(({ message }) => message);
  return { ...world, subscribe, listAlarms };
}

test("refuses only a subscription that the other broker alone has", async () => {
  const { subscribe, listAlarms } = await start();
  const filtered = { selector: "price > 1", noLocal: true };
  expect(await subscribe("eu", "theirs", filtered)).toBe(true);
  expect(await subscribe("us", "ours")).toBe(true);
  expect(await subscribe("us", "ours")).toBe(true);
  expect(await subscribe("eu", "ours")).toBe(false);
  expect(await subscribe("us", "theirs", filtered)).toBe(false);
  expect(listAlarms()).toEqual([]);
});

test("serves a client that keeps returning, and its alarm names the move that helps", async () => {
  const { subscribe, listAlarms, send, admin, getPort } = await start();
  await subscribe("eu", "all");
  await sleep(minuteMs);
  await send("topic://prices", "kept");
  const startedAt = Date.now();
  while (!(await subscribe("us", "all"))) {
    expect(Date.now() - startedAt).toBeLessThan(10 * minuteMs);
    await sleep(5_000);
  }
  expect(Date.now() - startedAt).toBeGreaterThanOrEqual(9.5 * minuteMs);
  expect(listAlarms()).toEqual([
    expect.stringMatching(/spanmq durable move --from eu --to us app all$/),
  ]);
  // Both have it now.
  await sleep(3 * minuteMs);
  expect([await subscribe("us", "all"), await subscribe("eu", "all")]).toEqual([true, true]);

  await sleep(minuteMs);
  await admin.moveDurable({ from: "eu", to: "us", clientID: "app", subscriptionName: "all" });
  const client = await connectOpenWire(getPort("us"), { clientId: "app" });
  const consumer = await client.consume("topic://prices", { subscriptionName: "all" });
  expect((await consumer.next()).text).toBe("kept");
});

test("a two-minute outage splits no subscription, and its connection repeats no order", async () => {
  const { aws, open, getPort, listAlarms } = await start();
  const runs: string[] = [];
  let isOver = false;
  const ports = [getPort("us"), getPort("eu")];
  const openSession = (port: number) => sessions.OpenWire(port, "app");
  const running = runWithFailover(openSession, ports, async (session, isOpen) => {
    async function listen(address: string, name?: string): Promise<void> {
      const list = await session.consume(address, name);
      for (let count = 0; isOpen() && !isOver; await sleep(250))
        for (const { text, acknowledge } of list().slice(count)) {
          count += 1;
          runs.push(text);
          // An order takes longer than a refusal.
          if (!name) await sleep(3_000);
          if (isOpen()) acknowledge();
        }
    }
    await Promise.all([listen("queue://orders"), listen("topic://prices", "all")]);
  });
  const eu = await open("eu");
  await sleep(minuteMs);

  aws.failService(regions.us, "dynamodb");
  const events = Array.from({ length: 24 }, (_, index) => `event ${index}`);
  for (const [index, text] of events.entries()) {
    if (index === 8) await eu.send("orders", "order");
    if (index === 12) aws.restore(regions.us);
    await eu.publish("prices", text);
    await sleep(10_000);
  }
  await sleep(3 * minuteMs);
  isOver = true;

  expect(await running).toBe(0);
  expect(runs.toSorted()).toEqual([...events, "order"].toSorted());
  expect(listAlarms().filter((text) => text.includes("durable move"))).toEqual([]);
});

test("serves a slow client that never reaches its growing backlog, with the alarm", async () => {
  const { subscribe, listAlarms, send, admin } = await start();
  const durable = { clientID: "app", subscriptionName: "all" };
  await subscribe("eu", "all");
  for (let count = 0; !(await subscribe("us", "all")); count += 1) {
    expect(count).toBeLessThan(35);
    await send("topic://prices", "kept");
    await sleep(minuteMs / 2);
  }
  expect(listAlarms()).toEqual([expect.stringContaining("spanmq durable move")]);

  // Those refusals do not count after a later hand-back.
  await sleep(minuteMs);
  await admin.moveDurable({ from: "us", to: "eu", ...durable });
  await sleep(minuteMs);
  expect(await subscribe("us", "all")).toBe(false);
});

test("never splits the subscription of a periodic job that has a steady backlog", async () => {
  const { subscribe } = await start();
  await subscribe("eu", "all");
  for (let count = 0; count < 35; count += 1) {
    expect(await subscribe("us", "all")).toBe(false);
    await sleep(minuteMs / 2);
  }
});

test.for([minuteMs, 60 * minuteMs])(
  "gives every message to a subscriber that restarts every %i ms",
  async (intervalMs, { skip }) => {
    keepInCiIf(intervalMs === minuteMs, skip);
    const { subscribe, listAlarms, send, getPort } = await start();
    await subscribe("eu", "all");
    for (const text of ["first", "second", "third"]) {
      await sleep(intervalMs);
      await send("topic://prices", text);
      expect(await subscribe("us", "all")).toBe(false);
      const client = await connectOpenWire(getPort("eu"), { clientId: "app" });
      const consumer = await client.consume("topic://prices", { subscriptionName: "all" });
      const delivery = await consumer.next();
      expect(delivery.text).toBe(text);
      consumer.ack(delivery);
      await client.close();
    }
    expect(listAlarms()).toEqual([]);
  },
);

test("moves a subscription to the broker that refuses its subscriber", async () => {
  const { subscribe, send, admin, getPort } = await start();
  await subscribe("eu", "all");
  await sleep(minuteMs);
  await send("topic://prices", "kept");

  await admin.moveDurable({ from: "eu", to: "us", clientID: "app", subscriptionName: "all" });

  const client = await connectOpenWire(getPort("us"), { clientId: "app" });
  const consumer = await client.consume("topic://prices", { subscriptionName: "all" });
  expect((await consumer.next()).text).toBe("kept");
});

test("sends a subscriber on from the source of an unfinished move", async () => {
  const { subscribe, send, admin, warnings } = await start();
  await subscribe("us", "all");
  await sleep(minuteMs);
  await send("topic://prices", "kept");
  const stopping = new AbortController();
  const request = { from: "us", to: "eu", clientID: "app", subscriptionName: "all" };
  const onProgress = () => stopping.abort();
  await expect(
    admin.moveDurable({ ...request, signal: stopping.signal, onProgress }),
  ).rejects.toThrow();

  expect([await subscribe("us", "all"), await subscribe("eu", "all")]).toEqual([false, true]);
  expect(warnings.map(({ code }) => code)).toContain("SUBSCRIPTION_ELSEWHERE");
});

test("refuses a subscription again after another promotion", async () => {
  const { subscribe, admin } = await start();
  await subscribe("eu", "all");
  expect(await subscribe("us", "all")).toBe(false);
  await admin.promote({ from: "us", to: "eu" });
  await sleep(5 * minuteMs);
  await admin.endPromotion({ from: "us", to: "eu" });
  await sleep(minuteMs);
  expect(await subscribe("us", "all")).toBe(false);
});

test.for([100, 50_000, 150_000])(
  "ends the moves of a client with a subscription at each broker, that retries after %i ms",
  async (retryMs, { skip }) => {
    keepInCiIf(retryMs !== 50_000, skip);
    const { subscribe, listAlarms, getPort } = await start();
    await Promise.all([subscribe("us", "a"), subscribe("eu", "b")]);
    await subscribe("eu", "c");
    let attemptCount = 0;
    const open = async (port: number) => {
      attemptCount += 1;
      await sleep(retryMs);
      return sessions.OpenWire(port, "app");
    };
    await runWithFailover(open, [getPort("us"), getPort("eu")], async (session) => {
      if (attemptCount > 40) return;
      await Promise.all(["a", "b", "c"].map((name) => session.consume("topic://prices", name)));
    });
    expect(attemptCount).toBeLessThan(4);
    expect(listAlarms()).not.toEqual([]);
  },
);

test.for(["error", "hang"] as const)("serves a subscriber when eu fails by %s", async (mode) => {
  const { aws, subscribe, warnings } = await start();
  await subscribe("eu", "all");
  aws.failService(regions.eu, "sqs", mode);
  expect(await subscribe("us", "all")).toBe(true);
  expect(warnings.filter(({ code }) => code === "SUBSCRIPTION_SPLIT")).toMatchObject([
    { broker: "us", message: expect.stringContaining("spanmq durable move --from eu --to us") },
  ]);
});

test("creates a subscription at a promoted broker without a refusal or an alarm", async () => {
  const { aws, admin, subscribe, warnings } = await start();
  aws.fail(regions.us, "error");
  await admin.promote({ from: "us", to: "eu" });
  expect(await subscribe("eu", "new")).toBe(true);
  expect(warnings.filter(({ code }) => code.startsWith("SUBSCRIPTION_"))).toEqual([]);
});

test.for([
  [1, "confirmed"],
  [Infinity, "closed"],
] as const)("an atomic commit whose delete fails %d times is %s", async ([count, expected]) => {
  const { aws, send, getPort } = await start();
  async function consume(clientId: string) {
    const session = await sessions.OpenWire(getPort("us"), clientId);
    return session.consume("queue://orders");
  }
  const list = await consume("first");
  await send("orders", "order");
  await sleep(10_000);
  let failedCount = 0;
  aws.interfere(({ operation, input }) => {
    if (!operation.startsWith("DeleteMessage") || !input.QueueUrl.endsWith("orders")) return;
    if (failedCount === count) return;
    failedCount += 1;
    const fields = { name: "InternalError", $fault: "server", $metadata: { httpStatusCode: 500 } };
    return Object.assign(new Error("failed"), fields);
  });
  const committing = list()[0]?.commitTo("queue://invoices");
  expect(
    await committing?.then(
      () => "confirmed",
      () => "closed",
    ),
  ).toBe(expected);
  expect(failedCount).toBeGreaterThan(0);

  // Either way, the commit has taken effect.
  aws.interfere();
  const listLater = await consume("second");
  await sleep(2 * minuteMs);
  expect([list().length, listLater().length]).toEqual([1, 0]);
});

test("without `failover`, serves every subscriber", async () => {
  const { subscribe, listAlarms } = await start({ failover: false });
  expect([await subscribe("eu", "all"), await subscribe("us", "all")]).toEqual([true, true]);
  expect(listAlarms()).toEqual([]);
});
