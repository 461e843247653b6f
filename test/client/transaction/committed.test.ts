import middy from "@middy/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { sleep } from "../../../client/async/waiting.ts";
import { exposeHost } from "../../../client/connection/transaction-host.ts";
import { type TransactionContext, transactional, workerMiddleware } from "../../../client/index.ts";
import { findTestBroker, type TestBroker } from "../../../client/lambda/test-broker.ts";
import { redeliverySchema } from "../../../core/config/schema/redelivery.ts";
import { createQueueEvent } from "../../../local/events/builders.ts";
import { createMemoryCommitStore } from "../../../local/fake/commit-store.ts";
import { advance, FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();

const put = { Put: { TableName: "accounts", Item: { id: { S: "a" } } } };

function pay(_message: unknown, tx: TransactionContext): void {
  tx.write(put);
  tx.send("queue://invoices", "invoice");
}

function sdkError(name: string): Error {
  return Object.assign(new Error(name), { name, $fault: "client" });
}

/** A real consumer whose policy dead-letters a message at its first counted failure. */
function setUp() {
  const broker = new FakeBroker();
  const { context } = broker;
  const totals = { deliveries: 0, postponements: 0 };
  const redeliveryPolicy = redeliverySchema.parse({ maximumRedeliveries: 0 });
  Object.assign(context.config, {
    destinationPolicies: [{ destination: "queue://>", redeliveryPolicy }],
  });
  context.deliveryCounts.add = async (_key, amounts) => {
    totals.deliveries += amounts.deliveries;
    totals.postponements += amounts.postponements;
    return { ...totals };
  };
  const writes: unknown[] = [];
  const store = createMemoryCommitStore((committed) => writes.push(...committed));
  const connection = { ...broker.connection, ...exposeHost({ context, createStore: () => store }) };
  onTestFinished(() => broker.shutdown.abort());
  const options = { table: "once", connection };
  return { broker, store, writes, connection, options, handler: transactional(pay, options) };
}

function failSends(broker: FakeBroker, error: Error): void {
  broker.beforeCall = (action, bodies) => {
    if (action.startsWith("SendMessage") && bodies.includes("invoice")) throw error;
  };
}

test("does not count failed sends after the commit towards the redelivery limit", async () => {
  const { broker, connection, handler, writes } = setUp();
  failSends(broker, sdkError("RequestThrottled"));
  broker.enqueue(["1"]);
  await connection.consume("payments", handler);
  await advance(40_000);
  expect(broker.queue.size).toBe(1);
  broker.beforeCall = () => {};
  await advance(70_000);
  expect(broker.queue.size).toBe(0);
  // A sweep can send the output too, with the same id. A dead letter would be the input.
  expect(new Set(broker.sentBodies)).toEqual(new Set(["invoice"]));
  expect(writes).toEqual([put]);
  expect(new Set(broker.problemCodes)).toEqual(new Set(["OUTPUTS_PENDING"]));
});

test.for(["AccessDenied", "QueueDoesNotExist", "InvalidParameterValue"])(
  "dead-letters the input, and keeps an output that is refused with %s",
  async (name) => {
    const { broker, connection, handler, store } = setUp();
    failSends(broker, sdkError(name));
    broker.enqueue(["1"]);
    await connection.consume("payments", handler);
    await advance(1_000);
    expect(broker.sentBodies).toEqual(["1"]);
    expect(JSON.stringify(broker.sent)).toContain("outputs are pending");
    expect(broker.queue.size).toBe(0);
    expect(await store.listPending(Date.now())).toHaveLength(1);
  },
);

test.for(["ExpiredToken", "InvalidClientTokenId", "InvalidSignatureException", "RequestTimeout"])(
  "redelivers the input after %s, which is no fault of its output",
  async (name) => {
    const { broker, connection, handler } = setUp();
    failSends(broker, sdkError(name));
    broker.enqueue(["1"]);
    await connection.consume("payments", handler);
    await advance(1_000);
    broker.beforeCall = () => {};
    await advance(110_000);
    expect(broker.queue.size).toBe(0);
    expect(new Set(broker.sentBodies)).toEqual(new Set(["invoice"]));
  },
);

test("redelivers the input while another output can still be sent", async () => {
  const { broker, connection, options } = setUp();
  vi.spyOn(connection, "send")
    .mockRejectedValueOnce(sdkError("AccessDenied"))
    .mockRejectedValueOnce(sdkError("RequestThrottled"));
  const sendBoth = transactional((_, tx) => ["a", "b"].map((name) => tx.send(name, "")), options);
  broker.enqueue(["1"]);
  await connection.consume("payments", sendBoth);
  await advance(1_000);
  expect(broker.queue.size).toBe(1);
});

test.for(["read", "commit", "markSent"] as const)(
  "does not count a slow %s towards handlerTimeout",
  async (step) => {
    const { broker, connection, handler, store } = setUp();
    const original = store[step] as (...rest: unknown[]) => Promise<never>;
    vi.spyOn(store, step).mockImplementation((...rest: unknown[]) =>
      sleep(5_000).then(() => original(...rest)),
    );
    broker.enqueue(["1"]);
    await connection.consume("payments", handler, { handlerTimeout: 1_000, schema: z.number() });
    await advance(10_000);
    expect(broker).toMatchObject({ sentBodies: ["invoice"], problems: [] });
    expect(broker.queue.size).toBe(0);
  },
);

test("still times out code that hangs after the transaction", async () => {
  const { broker, connection, handler } = setUp();
  broker.enqueue(["1"]);
  await connection.consume("payments", (message) => handler(message).then(() => sleep(9_000)), {
    handlerTimeout: 1_000,
  });
  await advance(2_000);
  expect(broker.problems).toMatchObject([{ cause: { code: "HANDLER_TIMEOUT" } }]);
});

test("does not dead-letter a message whose commit outlasts maxExtensionMs", async () => {
  const { broker, connection, handler, store, writes } = setUp();
  const { commit } = store;
  store.commit = (...rest) => commit(...rest).then(() => sleep(60_000));
  broker.enqueue(["1"]);
  await connection.consume("payments", handler, { maxExtensionMs: 1_000 });
  await advance(50_000);
  expect(broker).toMatchObject({ sentBodies: ["invoice"], problems: [] });
  expect(writes).toEqual([put]);
});

test.for([
  { deliveryCount: 2, failures: 1, problemCodes: [] },
  { deliveryCount: 3, failures: 0, problemCodes: ["OUTPUTS_PENDING"] },
])(
  "returns $failures failures from Lambda when a send fails on receive $deliveryCount of 3",
  async ({ deliveryCount, failures, problemCodes }) => {
    const { broker, handler } = setUp();
    failSends(broker, sdkError("RequestThrottled"));
    broker.maxReceiveCount = 3;
    const event = createQueueEvent("payments", [{ body: "1", deliveryCount }]);
    (findTestBroker(event) as TestBroker).openContext = () => ({
      ...broker.context,
      onProblem: () => {},
    });
    const lambda = middy()
      .use(workerMiddleware())
      .handler((event) => event.consume(handler));
    expect(await lambda(event as never, {} as never)).toMatchObject({
      batchItemFailures: { length: failures },
    });
    expect(broker).toMatchObject({ sent: [], problemCodes });
  },
);
