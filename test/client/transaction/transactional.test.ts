import middy from "@middy/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { sleep } from "../../../client/async/waiting.ts";
import { getHost } from "../../../client/connection/transaction-host.ts";
import {
  type SpanMqMessage,
  type TransactionContext,
  type TransactionHandler,
  transactional,
  UnrecoverableError,
  workerMiddleware,
} from "../../../client/index.ts";
import { identify } from "../../../client/transaction/identity.ts";
import { createQueueEvent } from "../../../local/events/builders.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";
import { advance, useFakeClock } from "../fake-broker.ts";

useFakeClock();

const put = { Put: { TableName: "accounts", Item: { id: { S: "a" } } } };
const input = { id: "m1", body: { amount: 5 } };

function pay(_message: unknown, tx: TransactionContext): void {
  tx.write(put);
  tx.send("queue://invoices", "invoice");
}

function setUp() {
  const connection = createFakeConnection({});
  onTestFinished(() => connection.close());
  return { connection, options: { table: "once", connection } };
}

async function consume(handler: TransactionHandler<SpanMqMessage>) {
  const { connection, options } = setUp();
  await connection.consume("payments", transactional(handler, options), { handlerTimeout: 1_000 });
  return { connection, deliver: () => connection.deliver("payments", input) };
}

test("skips the handler for a duplicate", async () => {
  const handler = vi.fn(pay);
  const { connection, deliver } = await consume(handler);
  await deliver();
  expect(await deliver()).toEqual({ outcome: "acknowledged" });
  expect(handler).toHaveBeenCalledOnce();
  expect(connection).toMatchObject({ writes: [put], sent: [{ text: "invoice" }], problems: [] });
});

test.for(["returns", "throws"])(
  "discards a concurrent attempt that %s after the commit",
  async (end) => {
    let attempts = 0;
    const { connection, deliver } = await consume(async (_, tx) => {
      const attempt = ++attempts;
      tx.write(put);
      tx.send("invoices", attempt);
      await sleep(attempt * 100);
      if (attempt === 2 && end === "throws") throw new UnrecoverableError("already paid");
    });
    const results = Promise.all([deliver(), deliver()]);
    await advance(200);
    expect(await results).toEqual([{ outcome: "acknowledged" }, { outcome: "acknowledged" }]);
    expect(attempts).toBe(2);
    expect(connection).toMatchObject({ writes: [put], sent: [{ text: "1" }] });
  },
);

test.for<[string, () => unknown, string]>([
  ["throws", () => Promise.reject(new Error("no")), "retried"],
  ["gives up", () => Promise.reject(new UnrecoverableError("no")), "dead-lettered"],
  ["returns later", () => ({ later: 5_000 }), "postponed"],
  ["returns after its timeout", () => sleep(2_000), "retried"],
])("commits nothing if the handler %s", async ([, finish, outcome]) => {
  const { connection, deliver } = await consume((message, tx) => {
    pay(message, tx);
    return finish();
  });
  const result = deliver();
  await advance(3_000);
  expect(await result).toMatchObject({ outcome });
  expect(connection).toMatchObject({ writes: [], sent: [] });
});

test.for<[string, (tx: TransactionContext) => unknown, string]>([
  ["100 writes", (tx) => Array.from({ length: 99 }, () => tx.write(put)), "TRANSACTION_REFUSED"],
  ["outputs above a row's size", (tx) => tx.send("q", "é".repeat(200_000)), "TRANSACTION_REFUSED"],
  [
    "a publish above a topic's size",
    (tx) => tx.publish("t", "x".repeat(250_000)),
    "MESSAGE_TOO_LARGE",
  ],
  ["a write without an action", (tx) => tx.write(put.Put as never), "INVALID_ARGUMENT"],
  [
    "a plain value",
    (tx) => tx.write({ Put: { TableName: "t", Item: { id: "a" as never } } }),
    "INVALID_ARGUMENT",
  ],
  // @ts-expect-error Each call takes one write.
  ["two writes in one call", (tx) => tx.write(put, put), "INVALID_ARGUMENT"],
  ["a pattern", (tx) => tx.send("orders.>", ""), "INVALID_DESTINATION"],
  ["a delayed FIFO message", (tx) => tx.send("q.fifo", "", { delayMs: 5 }), "INVALID_ARGUMENT"],
])("refuses %s before the commit", async ([, add, code]) => {
  const { connection, deliver } = await consume((message, tx) => {
    pay(message, tx);
    add(tx);
  });
  expect(await deliver()).toMatchObject({ outcome: "retried", error: { code } });
  expect(connection).toMatchObject({ writes: [], sent: [] });
});

test("accepts tx.write as the callback of forEach", async () => {
  const { connection, deliver } = await consume((_, tx) => [put].forEach(tx.write));
  await deliver();
  expect(connection.writes).toEqual([put]);
});

test("gives the handler a typed signal", async () => {
  const { connection, options } = setUp();
  await connection.consume(
    "payments",
    transactional(({ signal }, tx) => tx.send("q", `${signal.aborted}`), options),
  );
  await connection.deliver("payments", input);
  expect(connection.sent).toMatchObject([{ text: "false" }]);
});

test("refuses an unknown option", () => {
  const options = { ...setUp().options, region: "us-east-1" };
  expect(() => transactional(pay, options)).toThrow('unknown transactional option "region"');
});

test("refuses a write or send after the handler has returned", async () => {
  const handler = vi.fn(pay);
  await (await consume(handler)).deliver();
  const tx = handler.mock.calls[0]?.[1];
  expect(() => tx?.write(put)).toThrow("has ended");
  expect(() => tx?.send("q", "")).toThrow("has ended");
});

test("stops a FIFO group at a failed send, and resumes it in order", async () => {
  const { connection, deliver } = await consume((_, tx) => {
    for (const body of ["1", "2"]) tx.send("q.fifo", body);
  });
  // A real connection orders only the outputs of a group.
  Object.assign(getHost(connection), { sendsInOrder: false });
  vi.spyOn(connection, "send").mockRejectedValueOnce(new Error("throttled"));
  expect(await deliver()).toMatchObject({ error: { code: "OUTPUTS_PENDING" } });
  await deliver();
  expect(connection.sent).toMatchObject([{ text: "1" }, { text: "2" }]);
});

test("sends a denied output at the dead letter's next delivery, without running the handler", async () => {
  const handler = vi.fn(pay);
  const { connection, deliver } = await consume(handler);
  vi.spyOn(connection, "send").mockRejectedValueOnce({ code: "ACCESS_DENIED" });
  expect(await deliver()).toMatchObject({ error: { name: "UnrecoverableError" } });
  expect(connection.sent).toEqual([]);
  expect(await deliver()).toEqual({ outcome: "acknowledged" });
  expect(connection.sent).toHaveLength(1);
  expect(handler).toHaveBeenCalledOnce();
});

test("acknowledges a message whose outputs belong to another broker", async () => {
  const { connection, deliver } = await consume(pay);
  vi.spyOn(connection, "send").mockRejectedValueOnce(new Error("throttled"));
  await deliver();
  Object.assign(getHost(connection).context.config, { network: "other" });
  expect(await deliver()).toEqual({ outcome: "acknowledged" });
  expect(connection.problems.at(-1)).toMatchObject({ cause: { code: "BROKER_MISMATCH" } });
});

test("counts an unprotected output as sent, and reports it", async () => {
  const { connection, deliver } = await consume(pay);
  vi.spyOn(connection, "send").mockRejectedValueOnce({ code: "UNPROTECTED" });
  expect(await deliver()).toEqual({ outcome: "acknowledged" });
  expect(connection.problems).toEqual([{ code: "UNPROTECTED" }]);
});

test("commits once for each subscriber's scope, with the schema's data", async () => {
  const { connection, options } = setUp();
  const schema = z.object({ amount: z.number() });
  for (const scope of ["billing", "audit"])
    await connection.subscribe(
      "paid",
      transactional(({ data }, tx) => tx.publish(scope, data.amount), { ...options, scope }),
      { schema },
    );
  await connection.deliver("topic://paid", input);
  await connection.deliver("topic://paid", input);
  expect(connection.sent).toMatchObject([
    { destination: "topic://billing", text: "5" },
    { destination: "topic://audit", text: "5" },
  ]);
});

test("refuses a subscriber without a scope, and a batch", async () => {
  vi.useRealTimers();
  const { connection, options } = setUp();
  await connection.subscribe("paid", transactional(pay, options));
  // @ts-expect-error A batch is not a message.
  await connection.consumeBatch("payments", transactional(pay, options));
  expect(await connection.deliver("topic://paid", input)).toMatchObject({
    error: { message: expect.stringContaining("a scope") },
  });
  expect(await connection.deliver("payments", input)).toMatchObject({
    error: { message: expect.stringContaining("not consumeBatch") },
  });
});

test("commits once in the Lambda middleware", async () => {
  const { connection, options } = setUp();
  const handler = middy()
    .use(workerMiddleware())
    .handler((event) => event.consume(transactional(pay, options)));
  for (let count = 0; count < 2; count += 1)
    expect(await handler(createQueueEvent("payments", [input]) as never, {} as never)).toEqual({
      batchItemFailures: [],
    });
  expect(connection).toMatchObject({ writes: [put], sent: [{ text: "invoice" }] });
});

const deadLetterId = "0123456789abcdef";
const deadLetter = { deadLetterId, properties: { dlqDeliveryFailureCause: "expired" } };

test.for<[string, object, boolean]>([
  ["a redrive", { deadLetterId }, true],
  ["a subscriber's second redrive", { id: `m1.${deadLetterId}.${deadLetterId}` }, true],
  ["a replay", { deadLetterId, recovery: "replayed" }, true],
  ["a dead letter", { ...deadLetter, originalDestination: "queue://other" }, false],
  ["a redrive to its own ARN", { ...deadLetter, originalDestination: "queue://q" }, true],
  ["another queue's copy", { destination: "queue://other" }, false],
])("decides whether %s is the same message", ([, fields, isSame]) => {
  const message = { id: "m1", destination: "queue://q", properties: {} } as SpanMqMessage;
  const { key } = identify({ ...message, ...fields }, undefined);
  expect(key === identify(message, undefined).key).toBe(isSame);
});

test("finds the commit that version 0.5 made after a redrive to the queue's own ARN", async () => {
  const { connection, options } = setUp();
  const letter = { id: "m1", destination: "queue://q", ...deadLetter } as unknown as SpanMqMessage;
  // Without `originalDestination`, the key is the one that 0.5 used.
  await transactional(pay, options)(letter);
  await transactional(pay, options)({ ...letter, originalDestination: "queue://q" });
  expect(connection.writes).toEqual([put]);
});
