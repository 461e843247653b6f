import { expect, test } from "vitest";
import type { GatewayOptions } from "../../../gateway/options.ts";
import { accessDenied, soon, startGateway } from "./fake-gateway.ts";
import { acceptIn } from "./jms-client.ts";

/** Opens a transaction that has received `in` and sent `out`. */
async function startTransaction(options: Partial<GatewayOptions> = {}) {
  const gateway = await startGateway(options);
  const { broker, client } = gateway;
  broker.enqueue(["in"]);
  const coordinator = await client.createCoordinator();
  const producer = await client.createProducer("outputs");
  const consumer = await client.createConsumer("inputs");
  const id = await coordinator.begin();
  await acceptIn(id, await consumer.take(1));
  await producer.send("out", id);
  return { ...gateway, coordinator, producer, consumer, id };
}

test("a commit sends its outputs, then deletes its inputs, then returns", async () => {
  const { broker, coordinator, id, counters } = await startTransaction();
  expect(broker.sent).toEqual([]);
  const [sent, deleted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const gates: Record<string, unknown> = {
    SendMessage: sent.promise,
    DeleteMessageBatch: deleted.promise,
  };
  broker.beforeCall = (action) => gates[action];
  const listWrites = () => broker.calls.map(({ action }) => action).filter((name) => name in gates);
  const commit = coordinator.commit(id);
  await soon(listWrites).toEqual(["SendMessage"]);
  sent.resolve();
  await soon(listWrites).toEqual(["SendMessage", "DeleteMessageBatch"]);
  expect(counters.commitCount).toBe(0);
  deleted.resolve();
  await commit;
  expect(broker.queue.size).toBe(0);
  expect(counters).toMatchObject({ commitCount: 1, sentCount: 1, acknowledgedCount: 1 });
});

test("a rollback sends nothing and redelivers the inputs", async () => {
  const { broker, coordinator, consumer, id } = await startTransaction();
  await coordinator.rollback(id);
  await consumer.take(2);
  expect(consumer.counts()).toEqual([1, 2]);
  expect(broker.sent).toEqual([]);
  await expect(coordinator.commit(id)).rejects.toMatchObject({
    condition: "amqp:transaction:unknown-id",
  });
});

test("a crashed client's transaction is rolled back", async () => {
  const { broker, client, connect } = await startTransaction();
  client.crash();
  const successor = await (await connect()).createConsumer("inputs");
  await successor.take(1);
  expect(successor.counts()).toEqual([2]);
  expect(broker.sent).toEqual([]);
});

test("a transaction can commit after its consumer has closed", async () => {
  const { broker, coordinator, consumer, id } = await startTransaction();
  await consumer.close();
  await coordinator.commit(id);
  expect(broker.queue.size).toBe(0);
});

test("a commit whose outputs AWS all refused is a rollback", async () => {
  const { broker, coordinator, consumer, id } = await startTransaction();
  broker.beforeCall = (action) => action === "SendMessage" && Promise.reject(accessDenied());
  await expect(coordinator.commit(id)).rejects.toMatchObject({
    condition: "amqp:transaction:rollback",
  });
  expect((await consumer.take(2)).message.body).toBe("in");
});

test("gives Qpid JMS ActiveMQ's condition, because it reads the standard one as in doubt", async () => {
  const { broker, connect } = await startGateway();
  const client = await connect(undefined, "QpidJMS");
  const coordinator = await client.createCoordinator();
  const id = await coordinator.begin();
  await (await client.createProducer("outputs")).send("out", id);
  broker.beforeCall = (action) => action === "SendMessage" && Promise.reject(accessDenied());
  await expect(coordinator.commit(id)).rejects.toMatchObject({
    condition: "failed",
    description: expect.stringContaining("the transaction was rolled back"),
  });
});

test.each([
  ["only some outputs were sent", "Publish", accessDenied()],
  ["an input was not deleted", "DeleteMessageBatch", accessDenied()],
])("a commit drops the connection if %s", async (_, failingAction, error) => {
  const { broker, client, coordinator, id, counters } = await startTransaction();
  await (await client.createProducer("topic://events")).send("event", id);
  broker.beforeCall = (action) => action === failingAction && Promise.reject(error);
  await expect(coordinator.commit(id)).rejects.toMatchObject({
    condition: "amqp:connection:forced",
  });
  expect(broker.queue.has("in")).toBe(true);
  expect(counters).toMatchObject({ commitCount: 0, rollbackCount: 0 });
});

test.each([
  ["maxTransactionMessages", { maxTransactionMessages: 1 }, { body: "two" }],
  ["maxTransactionBytes", { maxTransactionBytes: 2_000 }, { body: "x".repeat(2_000) }],
  ["below 1 MiB", {}, { body: "x".repeat(1_100_000) }],
])("a refused send (%s) fails the whole commit", async (text, limits, message) => {
  const { broker, coordinator, producer, id } = await startTransaction({ limits });
  const description = expect.stringContaining(text);
  await expect(producer.send(message, id)).rejects.toMatchObject({ description });
  await expect(coordinator.commit(id)).rejects.toMatchObject({
    condition: "amqp:transaction:rollback",
    description,
  });
  expect(broker.sent).toEqual([]);
  const next = await coordinator.begin();
  await producer.send("out", next);
  await coordinator.commit(next);
  expect(broker.sentBodies).toEqual(["out"]);
});

test.each([
  ["the limit for a topic", { largeMessageBrokers: ["a"] }, { big: "x".repeat(300_000) }],
  [
    "needs the audit",
    { destinationPolicies: [{ destination: "topic://>", enableAudit: false }] },
    { _AMQ_DUPL_ID: "1" },
  ],
])(
  "a commit sends nothing if the broker refuses one header (%s)",
  async (text, settings, headers) => {
    const { broker, client, config, coordinator, id } = await startTransaction();
    Object.assign(config, settings);
    const producer = await client.createProducer("topic://events");
    await producer.send({ body: "x".repeat(2_000), application_properties: headers }, id);
    await expect(coordinator.commit(id)).rejects.toMatchObject({
      condition: "amqp:transaction:rollback",
      description: expect.stringContaining(text),
    });
    expect(broker.sent).toEqual([]);
  },
);

test.each([
  ["the limit for a queue", { to: "outputs", body: "x".repeat(1_045_000) }],
  ["the limit for a topic", { to: "topic://events", body: "x".repeat(300_000) }],
  ["FIFO", { to: "a.fifo", body: "", message_annotations: { "x-opt-delivery-delay": 1_000 } }],
])("a commit sends nothing if one output is invalid (%s)", async (text, message) => {
  const { broker, client, coordinator, id } = await startTransaction();
  await (await client.createProducer({})).send(message, id);
  await expect(coordinator.commit(id)).rejects.toMatchObject({
    condition: "amqp:transaction:rollback",
    description: expect.stringContaining(text),
  });
  expect(broker.sent).toEqual([]);
});

test("an XA transaction is refused by name", async () => {
  const { client } = await startGateway();
  const coordinator = await client.createCoordinator();
  await expect(coordinator.begin(Buffer.from("xid"))).rejects.toMatchObject({
    condition: "amqp:not-implemented",
    description: expect.stringContaining("XA"),
  });
});

test("shutdown waits for a transaction in progress", async () => {
  const { broker, listener, coordinator, id } = await startTransaction();
  const closed = listener.close();
  await coordinator.commit(id);
  await closed;
  expect(broker.sentBodies).toEqual(["out"]);
});
