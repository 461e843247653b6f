import { describe, expect, onTestFinished, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import {
  type Client,
  createBatchHandler,
  createHandler,
  memoryStore,
  once,
  onceInLambda,
  publish,
  reply,
  send,
  transact,
  transactional,
} from "../../../client/index.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";
import { createQueueEvent, invokeHandler } from "../../../local/index.ts";
import { advance, FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();

const error = new Error("SQS is down");
const onceOptions = () => ({ store: memoryStore(), handlerTimeout: 1_000 });
const quiet = { onProblem() {} };
const ignore = () => {};
const request = { id: "r-1", replyTo: "queue://invoices" };

/** Replaces the test runner's listeners, as an application that swallows rejections does. */
function onUnhandledRejection(listener: () => void): void {
  const others = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection").on("unhandledRejection", listener);
  onTestFinished(() => {
    process.off("unhandledRejection", listener);
    for (const other of others) process.on("unhandledRejection", other);
  });
}

describe("a worker", () => {
  /** Starts to handle one message. `onSend` runs before each call that sends an output. */
  async function start(handle: (connection: Client) => unknown, onSend: () => unknown) {
    const broker = new FakeBroker();
    broker.beforeCall = (action, bodies) =>
      action.startsWith("SendMessage") && bodies.includes("out") && onSend();
    broker.enqueue(["in"]);
    const handler = vi.fn(() => handle(broker.connection));
    await broker.connection.consume("jobs", handler, { handlerTimeout: 500 });
    return { broker, handler };
  }
  const failLate = () => sleep(100).then(() => Promise.reject(error));
  const sendOut = (connection: Client) => connection.send("invoices", "out");

  test("acknowledges only after an unawaited send, which is outside handlerTimeout", async () => {
    const { broker, handler } = await start(
      (each) => void sendOut(each),
      () => sleep(2_000),
    );
    await advance(1_900);
    expect(broker.queue.has("in")).toBe(true);
    await advance(1_000);
    expect([broker.queue.has("in"), broker.sentBodies, broker.problems]).toEqual([
      false,
      ["out"],
      [],
    ]);
    expect(handler).toHaveBeenCalledOnce();
  });

  test.for<[string, (connection: Client) => unknown]>([
    ["after the handler", (each) => void sendOut(each)],
    ["during the handler", (each) => [void sendOut(each), sleep(400)]],
    ["in a reply", (each) => void each.reply(request, "out")],
  ])("retries a message whose unawaited send fails %s", async ([, handle]) => {
    const { broker, handler } = await start(handle, vi.fn().mockImplementationOnce(failLate));
    await advance(60_000);
    expect([broker.queue.has("in"), broker.sentBodies]).toEqual([false, ["out"]]);
    expect(handler).toHaveBeenCalledTimes(2);
  });

  test("does not take then for catch", async () => {
    onUnhandledRejection(ignore);
    const { broker } = await start((each) => void sendOut(each).then(ignore), failLate);
    await advance(500);
    expect([broker.queue.has("in"), broker.problemCodes]).toEqual([true, ["HANDLER_FAILED"]]);
  });

  test.for<[string, (connection: Client) => unknown]>([
    ["catch", (each) => void sendOut(each).catch(ignore)],
    ["catch after then", (each) => void sendOut(each).then(ignore).catch(ignore)],
    [
      "an async helper with catch",
      (each) => void (async () => await sendOut(each))().catch(ignore),
    ],
    ["Promise.any", (each) => Promise.any([sendOut(each), Promise.resolve()])],
  ])("runs a handler once if its failing send has %s", async ([, handle]) => {
    const { broker, handler } = await start(handle, failLate);
    await advance(60_000);
    expect([broker.queue.has("in"), broker.problems]).toEqual([false, []]);
    expect(handler).toHaveBeenCalledOnce();
  });

  test.for<[string, (connection: Client) => unknown]>([
    ["a timer", (each) => setTimeout(() => sendOut(each), 5_000)],
    ["a request", (each) => each.request("invoices", "out").catch(ignore)],
    [
      "a background loop",
      async (each) => {
        for (let count = 0; count < 100; count++) await sendOut(each);
      },
    ],
  ])("does not wait for %s", async ([, begin]) => {
    const { broker } = await start(
      (each) => void begin(each),
      () => sleep(100),
    );
    await advance(1_000);
    expect([broker.queue.has("in"), broker.problems]).toEqual([false, []]);
  });
});

describe("a function", () => {
  const event = () => createQueueEvent("jobs", [{ body: "1" }]);

  /** Returns a connection whose first send or publish fails late. */
  function openFailing() {
    const connection = createFakeConnection(quiet);
    onTestFinished(() => connection.close());
    for (const method of ["send", "publish"] as const)
      vi.spyOn(connection, method).mockImplementationOnce(async () => {
        await new Promise(setImmediate);
        throw error;
      });
    return connection;
  }
  const forget = () => void send("invoices", "out");

  test.for<[string, () => Parameters<typeof invokeHandler>[0]]>([
    ["send", () => createHandler(forget, quiet)],
    ["publish", () => createHandler(() => void publish("invoices", "out"), quiet)],
    ["reply", () => createHandler(() => void reply(request, "out"), quiet)],
    ["send in a batch", () => createBatchHandler(forget, quiet)],
    ["send under the option once", () => createHandler(forget, { ...quiet, once: onceOptions() })],
    ["send under once", () => createHandler(once(forget, onceOptions()), quiet)],
    ["send under onceInLambda", () => onceInLambda(forget, { ...quiet, ...onceOptions() })],
  ])("retries after an unawaited %s fails, and then sends", async ([, create]) => {
    const [handler, delivery, connection] = [create(), event(), openFailing()];
    expect((await invokeHandler(handler, delivery, { connection })).retried).toHaveLength(1);
    expect((await invokeHandler(handler, delivery, { connection })).retried).toEqual([]);
    expect(connection.sent).toHaveLength(1);
  });

  test("retries after an unawaited transact fails", async () => {
    const handler = createHandler(
      () => void transact(() => Promise.reject(error), { table: "once" }),
      quiet,
    );
    expect((await invokeHandler(handler, event())).retried).toHaveLength(1);
  });

  test("commits nothing if a connection's unawaited send fails in a transaction", async () => {
    const connection = createFakeConnection(quiet);
    const pay = transactional(
      (_, tx) => {
        tx.send("invoices", "out");
        void connection.send("attempts", "out", { signal: AbortSignal.abort() });
      },
      { table: "once" },
    );
    const { retried, sent } = await invokeHandler(createHandler(pay, quiet), event(), {
      connection,
    });
    expect([retried.length, sent]).toEqual([1, []]);
  });

  test("lets the rejection of an async callback surface before it responds", async () => {
    const listener = vi.fn();
    onUnhandledRejection(listener);
    const handler = createHandler(() => void (async () => await send("invoices", "out"))());
    await invokeHandler(handler, event(), { connection: openFailing() });
    expect(listener).toHaveBeenCalledOnce();
  });
});
