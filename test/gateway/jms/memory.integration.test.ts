import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Broker } from "../../../gateway/jms/broker.ts";
import { numbered } from "../../client/fake-broker.ts";
import { soon, startGateway } from "./fake-gateway.ts";
import { settle } from "./jms-client.ts";

const limits = { maxBufferedBytes: 25_000 };
const bodies = (count: number, bytes = 10_000) => numbered(count).map((id) => id.padEnd(bytes));
const browse = { address: "orders", distribution_mode: "copy" } as const;

test("a consumer gets one message at a time while others hold the gateway's budget", async () => {
  const { broker, client, connect } = await startGateway({ limits });
  broker.enqueue(bodies(9));
  const slow = await client.createConsumer("orders", { credit: 3 });
  await slow.take(3);
  // The fake has one SQS queue, but the gateway gives this name a prefetcher of its own.
  const other = await connect();
  const consumer = await other.createConsumer("invoices");
  await settle(await consumer.take(1), "accept");
  await consumer.take(2);
  await other.createProducer("round-trip");
  expect(consumer.received).toHaveLength(2);
  expect(broker.receiveCounts.size).toBe(5);
  for (const received of slow.received) await settle(received, "accept");
  await consumer.take(4);
});

test("tiny messages that a consumer holds count with their memory", async () => {
  const { broker, client, service } = await startGateway();
  const budget = (service.broker as Broker).budgets.deliveries;
  broker.enqueue(numbered(20));
  await (await client.createConsumer("orders")).take(20);
  expect(budget.maxBytes - budget.freeBytes).toBeGreaterThan(20 * 1_024);
});

test("the transactions of all connections share a budget", async () => {
  const { client, connect } = await startGateway({ limits });
  async function begin(jms: typeof client) {
    const coordinator = await jms.createCoordinator();
    const producer = await jms.createProducer("orders");
    const id = await coordinator.begin();
    return { send: () => producer.send("x".repeat(15_000), id), end: () => coordinator.commit(id) };
  }
  const first = await begin(client);
  await first.send();
  await expect((await begin(await connect())).send()).rejects.toMatchObject({
    description: expect.stringContaining("maxBufferedBytes"),
  });
  await first.end();
  await (await begin(await connect())).send();
});

test.for([
  ["tiny messages", "x", 22],
  ["text that is not Latin", "€".padEnd(5_000), 2],
] as const)("a transaction counts the memory of %s", async ([, body, maxCount]) => {
  const { client } = await startGateway({ limits: { ...limits, maxBufferedBytes: 25_000 } });
  const id = await (await client.createCoordinator()).begin();
  const producer = await client.createProducer("orders");
  const results = await Promise.allSettled(numbered(100).map(() => producer.send(body, id)));
  const heldCount = results.filter(({ status }) => status === "fulfilled").length;
  expect(heldCount).toBeGreaterThan(0);
  expect(heldCount).toBeLessThanOrEqual(maxCount);
});

test("maxTransactionBytes counts encoded bytes, even if the text takes twice the memory", async () => {
  const { broker, client } = await startGateway({ limits: { maxTransactionBytes: 64_000 } });
  const coordinator = await client.createCoordinator();
  const id = await coordinator.begin();
  const producer = await client.createProducer("orders");
  for (const name of numbered(6)) await producer.send(`é${name}`.padEnd(10_000), id);
  await coordinator.commit(id);
  expect(broker.sent).toHaveLength(6);
});

test("the gateway stops reading from a producer while AWS is behind, but not from others", async () => {
  const { broker, client, connect } = await startGateway({ limits });
  const answer = Promise.withResolvers<void>();
  broker.beforeCall = (_, sent) => sent.join() !== "other" && answer.promise;
  const producer = await client.createProducer("orders");
  const sends = bodies(50, 500).map((body) => producer.send(body));
  const countTaken = () => broker.calls.flatMap((call) => call.bodies).length;
  await soon(countTaken).toBeGreaterThanOrEqual(3);
  await (await (await connect()).createProducer("orders")).send("other");
  const takenCount = countTaken();
  answer.resolve();
  await Promise.all(sends);
  expect(takenCount).toBe(4);
});

test.for([
  [60, 1_000_000],
  [20, 1_000_000],
  [1_001, 10],
] as const)("a browser of %i messages of %i bytes is refused", async ([count, bytes]) => {
  const { broker, client } = await startGateway();
  // The fake uses each body as its message's id too, which doubles a message's size.
  broker.enqueue(bodies(count, bytes));
  await expect(client.createConsumer(browse)).rejects.toMatchObject({
    description: expect.stringContaining("is too long to browse"),
  });
});

test("a browser lists a queue of 1,000 messages", async () => {
  const { broker, client } = await startGateway();
  broker.enqueue(bodies(1_000, 10));
  const browser = await client.createConsumer(browse, { credit: 2_000 });
  await browser.drain();
  expect(browser.received).toHaveLength(1_000);
});

test("a browser is refused while the budget is spent, and frees it when it closes", async () => {
  const { broker, client } = await startGateway({ limits });
  broker.enqueue(bodies(3));
  const first = await client.createConsumer(browse, { credit: 0 });
  await expect(client.createConsumer(browse)).rejects.toMatchObject({
    description: expect.stringContaining("maxBufferedBytes"),
  });
  await first.close();
  await (await client.createConsumer(browse)).take(3);
});

test("browsers that open together each see the whole queue", async () => {
  const { broker, client } = await startGateway();
  broker.enqueue(numbered(3));
  broker.beforeCall = (action) => action === "ChangeMessageVisibilityBatch" && sleep(500);
  const browsers = await Promise.all([1, 2].map(() => client.createConsumer(browse)));
  for (const browser of browsers) await browser.drain();
  expect(browsers.map(({ received }) => received.length)).toEqual([3, 3]);
});
