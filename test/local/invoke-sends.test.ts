import middy from "@middy/core";
import { expect, onTestFinished, test } from "vitest";
import * as z from "zod";
import {
  cancelScheduled,
  createBatchHandler,
  createHandler,
  defineQueue,
  defineTopic,
  publish,
  reply,
  request,
  send,
  transact,
  transactional,
  UnrecoverableError,
  workerMiddleware,
} from "../../client/index.ts";
import { identify } from "../../client/transaction/identity.ts";
import { createFakeConnection, createQueueEvent, invokeHandler } from "../../local/index.ts";

const Order = z.object({ id: z.string() });
type Order = z.infer<typeof Order>;
const orders = defineQueue("orders", Order);
const payments = defineQueue("payments", Order);
const invoices = defineQueue("invoices", Order);
const paid = defineTopic("paid", Order);
const order = { id: "o-1" };
const put = {
  Put: { TableName: "seats", Item: { id: { S: "1A" } }, ConditionExpression: "size(id) = 0" },
};
const quiet = { onProblem() {} };

const api = async (order: Order) => void (await send(orders, order));
const charge = createHandler(
  payments,
  transactional(({ data }, tx) => tx.send(invoices, data), { table: "once" }),
);

test("shows what a function of any event sent and returned", async () => {
  const { sent } = await invokeHandler(api, order);
  expect(sent).toMatchObject([{ destination: "queue://orders", text: '{"id":"o-1"}' }]);
  const result = await invokeHandler(() => publish(paid, order, { delayMs: 1_000 }), undefined);
  expect(result.sent).toMatchObject([{ id: result.response, options: { delayMs: 1_000 } }]);
  await expect(invokeHandler(api, {})).rejects.toThrow("does not match the schema");
});

test("shows only this invocation's cancellations, even if it did not await them", async () => {
  const connection = await createFakeConnection();
  const pay = createHandler(({ text }) => void cancelScheduled(orders, text));
  for (const id of [crypto.randomUUID(), crypto.randomUUID()]) {
    const event = createQueueEvent("payments", [{ body: id }]);
    expect(await invokeHandler(pay, event, { connection })).toEqual({
      retried: [],
      deadLetters: [],
      cancelled: [{ destination: "queue://orders", id }],
    });
  }
});

test("a given fake answers a request, whose definition validates it", async () => {
  const connection = await createFakeConnection({ onRequest: ({ text }) => `re ${text}` });
  const ask = async (body: Order) => (await request(orders, body, { timeout: 1_000 })).text;
  expect(await invokeHandler(ask, order, { connection })).toMatchObject({
    response: 're {"id":"o-1"}',
    sent: [{ destination: "queue://orders" }],
  });
  await expect(invokeHandler(ask, {}, { connection })).rejects.toThrow("does not match the schema");
  await expect(invokeHandler(ask, order)).rejects.toThrow("pass onRequest");
});

test("keeps concurrent and successive invocations apart", async () => {
  const place = (event: Order) =>
    transact((tx) => tx.send(orders, event), { table: "once", id: event.id });
  const results = await Promise.all([order, { id: "o-2" }].map((o) => invokeHandler(place, o)));
  results.push(await invokeHandler(place, order));
  const ids = results.map(({ sent }) => sent.map((message) => message.json<Order>().id));
  expect(ids).toEqual([["o-1"], ["o-2"], ["o-1"]]);
});

test("a repeated test event commits once, and its result equals that of earlier releases", async () => {
  const event = createQueueEvent(payments, [{ body: order }]);
  const first = await invokeHandler(charge, event);
  expect(first.sent).toMatchObject([{ destination: "queue://invoices" }]);
  expect(Object.keys(first)).toContain("sent");
  const second = await invokeHandler(charge, event);
  expect(second).toStrictEqual({ retried: [], deadLetters: [] });
  expect([second.sent, second.writes]).toEqual([[], []]);
});

test("shows only the writes and outputs that committed", async () => {
  const handler = transactional(
    ({ text }, tx) => {
      tx.write(put);
      tx.send("invoices", text);
      if (text === "bad") throw new Error("declined");
    },
    { table: "once" },
  );
  const messages = ["bad", "good"].map((body) => ({ id: body, body }));
  expect(
    await invokeHandler(createHandler(handler, quiet), createQueueEvent("jobs", messages)),
  ).toMatchObject({ retried: ["bad"], writes: [put], sent: [{ text: "good" }] });
});

test("a given fake decides conditions, and keeps commits between invocations", async () => {
  const connection = await createFakeConnection({ failsCondition: () => true });
  const book = () =>
    transact(
      (tx) => {
        tx.write(put);
        tx.onConditionFailed((refusal) => refusal.send("declines", "taken"));
      },
      { table: "once", id: "1A" },
    );
  const invoke = () => invokeHandler(book, {}, { connection });
  expect(await invoke()).toMatchObject({ writes: [], sent: [{ text: "taken" }] });
  expect(await invoke()).toMatchObject({ sent: [], response: { isNew: false } });
  const pending = { connection: createFakeConnection() as never };
  await expect(invokeHandler(book, {}, pending)).rejects.toThrow("await createFakeConnection");
});

test("an empty refusal acknowledges a timeout whose condition has failed", async () => {
  const connection = await createFakeConnection({ failsCondition: () => true });
  const expire = transactional(
    ({ text }, tx) => {
      tx.write(put);
      tx.publish("expired", text);
      tx.onConditionFailed(() => {});
    },
    { table: "once" },
  );
  const event = createQueueEvent("timeouts", [{ body: "o-1" }]);
  const result = await invokeHandler(createHandler(expire), event, { connection });
  expect(result).toEqual({ retried: [], deadLetters: [] });
});

test("records a reply, a batch handler's sends, and a send after event.consume", async () => {
  const event = createQueueEvent("jobs", [{ id: "m", body: "", replyTo: "queue://answers" }]);
  const handlers = [
    createHandler((request) => reply(request, "done")),
    createBatchHandler(async () => void (await send("batches", ""))),
    middy()
      .use(workerMiddleware())
      .handler((given) => given.consume(() => {}).then(async () => void (await send("log", "")))),
  ];
  const results = await Promise.all(handlers.map((handler) => invokeHandler(handler, event)));
  expect(results.map(({ sent }) => sent)).toMatchObject([
    [{ destination: "queue://answers", correlationId: "m" }],
    [{ destination: "queue://batches" }],
    [{ destination: "queue://log" }],
  ]);
});

test("a fake connection is the default connection of its handlers", async () => {
  const connection = await createFakeConnection();
  onTestFinished(() => connection.close());
  await connection.consume(payments, ({ data }) => send(invoices, data));
  await connection.consumeBatch(orders, async () => void (await send("batches", "")));
  await connection.deliver(payments, { body: order });
  await connection.deliver(orders, [{ body: order }]);
  expect(connection.sent).toMatchObject([
    { destination: "queue://invoices" },
    { destination: "queue://batches" },
  ]);
});

test.for([paid, defineTopic("paid.fifo", Order)])(
  "a subscriber of $name gets a queue's event, and commits without a scope",
  async (topic) => {
    const book = () =>
      createHandler(
        topic,
        transactional(
          ({ data, destination }, tx) => {
            if (data.id === "busy") throw new Error("busy");
            if (data.id === "bad") throw new UnrecoverableError("bad");
            tx.send("ledger", destination);
          },
          { table: "once" },
        ),
        quiet,
      );
    const messages = ["good", "bad", "busy"].map((id) => ({ id, body: { id }, groupId: id }));
    const event = createQueueEvent(topic, messages);
    expect(event.Records[0]?.eventSourceARN.endsWith(".fifo")).toBe(topic !== paid);
    for (const subscriber of [book(), book()])
      expect(await invokeHandler(subscriber, event)).toMatchObject({
        retried: ["busy"],
        deadLetters: [{ body: '{"id":"bad"}' }],
        sent: [{ text: `topic://${topic.name}` }],
      });
  },
);

test("each subscription commits a message once in a shared table", async () => {
  const connection = await createFakeConnection();
  const book = createHandler(transactional((_, tx) => tx.write(put), { table: "once" }));
  const counts = [];
  for (const subscription of ["ledger", "audit", "ledger"]) {
    const event = createQueueEvent("topic://paid", [{ id: "m", body: order }]);
    for (const record of event.Records) record.eventSourceARN += subscription;
    counts.push((await invokeHandler(book, event, { connection })).writes.length);
  }
  expect(counts).toEqual([1, 1, 0]);
});

test.for([
  ["queue://payments", undefined, "queue://payments"],
  ["topic://paid", "ledger", "ledger"],
] as const)("%s with the scope %s keeps its stored scope", async ([name, given, stored]) => {
  const scopes: string[] = [];
  const handler = createHandler((message) => void scopes.push(identify(message, given).scope));
  await invokeHandler(handler, createQueueEvent(name, [{ body: order }]));
  expect(scopes).toEqual([stored]);
});
