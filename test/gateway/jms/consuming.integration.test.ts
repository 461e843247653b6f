import rhea from "rhea";
import { describe, expect, test } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import { soon, startGateway } from "./fake-gateway.ts";
import { settle } from "./jms-client.ts";

const redeliveryPolicy = {
  maximumRedeliveries: 1,
  initialRedeliveryDelay: 0,
  redeliveryDelay: 0,
};

describe("credit", () => {
  test("bounds what the gateway takes from SQS", async () => {
    const { broker, client } = await startGateway();
    broker.enqueue(numbered(50));
    const consumer = await client.createConsumer("orders", { credit: 3 });
    await settle(await consumer.take(3), "accept");
    await soon(() => broker.queue.size).toBe(49);
    expect(broker.receiveCounts.size).toBe(3);
    consumer.receiver.add_credit(12);
    await consumer.take(15);
    expect(broker.receiveCounts.size).toBe(15);
  });

  test("is not blocked by one old unsettled message", async () => {
    const { broker, client } = await startGateway();
    const consumer = await client.createConsumer("orders", { credit: 2 ** 31 });
    consumer.receiver.on("message", ({ message, delivery }) => {
      if (message.body !== "m0") delivery.accept();
    });
    for (let start = 0; start < 2_400; start += 400) {
      broker.enqueue(numbered(start + 400).slice(start));
      await consumer.take(start + 400);
    }
    await soon(() => [...broker.queue.keys()]).toEqual(["m0"]);
  });

  test("lets a gateway's consumers of one queue take turns", async () => {
    const { broker, client, connect } = await startGateway();
    const first = await client.createConsumer("orders");
    const other = await connect();
    const second = await other.createConsumer("orders");
    // After these round trips, the gateway has both consumers' credit.
    for (const each of [client, other]) await each.createProducer("orders");
    broker.enqueue(numbered(10));
    await Promise.all([first.take(5), second.take(5)]);
    expect(broker.events).toHaveLength(1);
  });

  test("is not used up by the FIFO messages that wait behind another consumer's", async () => {
    const { broker, client, connect } = await startGateway();
    broker.enqueue(numbered(10), "slow");
    await (await client.createConsumer("a.fifo", { credit: 10 })).drain();
    broker.enqueue(["other"], "other");
    const consumer = await (await connect()).createConsumer("a.fifo", { credit: 1 });
    await soon(consumer.bodies).toEqual(["other"]);
  });

  test("is drained after the waiting messages, or when there are none", async () => {
    const { broker, client } = await startGateway();
    broker.enqueue(["one"]);
    const consumer = await client.createConsumer("orders", { credit: 5 });
    await consumer.drain();
    expect(consumer.bodies()).toEqual(["one"]);
    consumer.receiver.add_credit(1);
    await consumer.drain();
    expect(consumer.bodies()).toEqual(["one"]);
  });
});

describe("a delivery", () => {
  test("stays hidden in SQS while it is unsettled", async () => {
    const { broker, client } = await startGateway();
    broker.visibilitySeconds = 3;
    broker.enqueue(["one"]);
    await (await client.createConsumer("orders")).take(1);
    const firstDeadline = broker.queue.get("one")?.visibleAt ?? 0;
    await soon(() => broker.queue.get("one")?.visibleAt).toBeGreaterThan(firstDeadline);
  });

  test("gives the standby a receipt once it is accepted", async () => {
    const { broker, standby, client } = await startGateway({}, undefined, {});
    broker.enqueue(["accepted", "held"]);
    const consumer = await client.createConsumer("orders");
    await consumer.take(2);
    await settle(await consumer.take(1), "accept");
    await soon(() => standby.receipts).toHaveLength(1);
  });

  test("on a presettled link is deleted without an outcome", async () => {
    const { broker, client } = await startGateway();
    broker.enqueue(["one"]);
    const consumer = await client.createConsumer("orders", { snd_settle_mode: 1 });
    expect((await consumer.take(1)).delivery.remote_settled).toBe(true);
    await soon(() => broker.queue.size).toBe(0);
  });

  test("counts when it fails, but not when it is released", async () => {
    const { broker, client } = await startGateway();
    broker.enqueue(["one"]);
    const consumer = await client.createConsumer("orders");
    await settle(await consumer.take(1), "release");
    await settle(await consumer.take(2), "fail");
    await consumer.take(3);
    expect(consumer.counts()).toEqual([1, 1, 2]);
  });

  test("counts when Qpid JMS releases it for a listener, but not after a drain", async () => {
    const { broker, connect } = await startGateway();
    broker.enqueue(["one"]);
    const consumer = await (await connect(undefined, "QpidJMS")).createConsumer("orders");
    await settle(await consumer.take(1), "release");
    await consumer.take(2);
    await consumer.drain();
    await settle(await consumer.take(2), "release");
    consumer.receiver.add_credit(1);
    await consumer.take(3);
    expect(consumer.counts()).toEqual([1, 2, 2]);
  });

  test.each([
    ["rejected", ["reject"]],
    ["past its redelivery limit", ["fail", "fail"]],
  ] as const)("is dead-lettered when it is %s", async (_, outcomes) => {
    const { broker, client } = await startGateway({}, { redeliveryPolicy });
    broker.enqueue(["one"]);
    const consumer = await client.createConsumer("orders");
    for (const [index, outcome] of outcomes.entries())
      await settle(await consumer.take(index + 1), outcome);
    await soon(() => broker.queue.size).toBe(0);
    expect(broker.sentBodies).toEqual(["one"]);
  });

  test("that fails under a policy is reported in one line, without a stack", async () => {
    const { broker, client } = await startGateway({}, { redeliveryPolicy });
    broker.enqueue(["one"]);
    await settle(await (await client.createConsumer("orders")).take(1), "fail");
    await soon(() => broker.problemCodes).toEqual(["HANDLER_FAILED"]);
    expect(broker.problems[0]?.message).toMatch(/redelivered: the consumer rolled back/);
    expect(broker.problems[0]?.cause).toBeUndefined();
  });

  test("of a FIFO group waits for the one before it, also after a failure", async () => {
    const { broker, client } = await startGateway({ fifo: ["queue://a"] });
    broker.enqueue(numbered(3), "group");
    const consumer = await client.createConsumer({ address: "a", capabilities: ["queue"] });
    for (const [index, outcome] of (["accept", "fail", "accept", "accept"] as const).entries())
      await settle(await consumer.take(index + 1), outcome);
    expect(consumer.bodies()).toEqual(["m0", "m1", "m1", "m2"]);
    expect(consumer.counts()).toEqual([1, 1, 2, 1]);
    expect(consumer.received[0]?.message.to).toBe("a");
  });
});

describe("a prefetched message", () => {
  test("goes to the next consumer without another receive or announcement", async () => {
    const { broker, connect } = await startGateway();
    broker.enqueue(numbered(5));
    for (const body of numbered(5)) {
      const client = await connect();
      const first = await (await client.createConsumer("orders")).take(1);
      expect(first.message.body).toBe(body);
      await settle(first, "accept");
      await client.close();
    }
    expect([...broker.receiveCounts.values()]).toEqual([1, 1, 1, 1, 1]);
    expect(broker.events).toHaveLength(1);
  });

  // A configuration that an earlier release stored can lack a redelivery policy.
  test.each([undefined, redeliveryPolicy])(
    "uses up no delivery when it returns to SQS (policy: %j)",
    async (policy) => {
      const { broker, client, countFailures } = await startGateway(
        {},
        { redeliveryPolicy: policy },
      );
      broker.enqueue(["one"]);
      const first = await client.createConsumer("orders");
      await first.take(1);
      await first.close();
      await soon(() => broker.events.at(-1)).toMatchObject({ state: { closed: true } });
      const second = await client.createConsumer("orders");
      await second.take(1);
      expect(broker.receiveCounts.get("one")).toBe(2);
      expect(second.counts()).toEqual([1]);
      await settle(await second.take(1), "accept");
      // The one delivery that counts is the one that succeeded.
      expect(countFailures()).toBe(policy ? 1 : 0);
    },
  );

  test("is marked as redelivered after a crash, which fails only the oldest", async () => {
    const { broker, client, connect, countFailures } = await startGateway({}, { redeliveryPolicy });
    broker.enqueue(numbered(3));
    await (await client.createConsumer("orders")).take(3);
    client.crash();
    await soon(countFailures).toBe(1);
    const successor = await (await connect()).createConsumer("orders");
    await successor.take(3);
    expect(successor.counts()).toEqual([2, 2, 2]);
    expect(Object.fromEntries(broker.receiveCounts)).toEqual({ m0: 2, m1: 1, m2: 1 });
  });
});

test.each([
  ["amqp:invalid-field", 'selector "a >"', { filter: rhea.filter.selector("a >") }],
  ["amqp:not-implemented", 'the filter "xpath"', { filter: { xpath: "//a" } }],
  ["amqp:not-implemented", "consumer.selector", { address: "orders?consumer.selector=a" }],
  ["amqp:not-implemented", "fully qualified queue names", { address: "prices::billing" }],
  ["amqp:not-found", "FIFO destinations are not created", { address: "missing.fifo" }],
  ["amqp:not-found", "another connection", { address: "temp-queue://ID:a:other:1" }],
])("refuses a consumer with %s: %s", async (condition, text, source) => {
  const { client, broker } = await startGateway();
  await expect(client.createConsumer({ address: "orders", ...source })).rejects.toMatchObject({
    condition,
    description: expect.stringContaining(text),
  });
  expect(broker.events).toEqual([]);
  await client.createConsumer("orders");
});

test("accepts the destination options that only tune ActiveMQ", async () => {
  const { broker, client } = await startGateway();
  broker.enqueue(["one"]);
  await (await client.createConsumer("orders?consumer.prefetchSize=1")).take(1);
});

test("attaches to a mistyped address, and reports it once", async () => {
  const { client, broker } = await startGateway();
  (broker.context.config.queues as string[]).push("uploads");
  for (const address of ["upload", "upload", "qeue://in"]) await client.createConsumer({ address });
  await client.createProducer("qeue://out");
  expect(broker.problems.map(({ message }) => message)).toEqual(
    ["declares queue://uploads", "qeue://in", "qeue://out"].map((text) =>
      expect.stringContaining(text),
    ),
  );
});
