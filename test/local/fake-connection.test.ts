import { describe, expect, onTestFinished, test, vi } from "vitest";
import * as z from "zod";
import {
  type connect,
  type Handler,
  type Message,
  memoryStore,
  once,
  UnrecoverableError,
} from "../../client/index.ts";
import {
  createFakeConnection,
  type FakeConnectionOptions,
  type FakeDelivery,
} from "../../local/index.ts";

type RealConnection = Awaited<ReturnType<typeof connect>>;

async function open(options?: FakeConnectionOptions) {
  const fake = await createFakeConnection(options);
  onTestFinished(() => fake.close());
  return fake satisfies RealConnection;
}

const withBodies = (...bodies: string[]) => bodies.map((body) => ({ body }));
const toOutcomes = (results: FakeDelivery[]) => results.map(({ outcome }) => outcome);

describe("sending", () => {
  test("records messages as a consumer would see them, and routes none", async () => {
    const fake = await open();
    const handler = vi.fn();
    await fake.consume("jobs", handler);
    const id = await fake.send("jobs", { n: 1 }, { delayMs: 60_000, properties: { big: 7n } });
    const bytes = new Uint8Array([0, 255]);
    const published = fake.publish("news.fifo", bytes, { groupId: "a", subject: "s" });
    bytes.fill(1);
    await published;
    await Promise.all(["a", "b"].map((groupId) => fake.send("seats.fifo", "", { groupId })));
    await fake.send("a,b", "both");
    await fake.cancelScheduled("jobs", id);
    expect(fake.sent).toMatchObject([
      { id, destination: "queue://jobs", properties: { big: 7n }, options: { delayMs: 60_000 } },
      { destination: "topic://news.fifo", subject: "s" },
      { groupId: "a", text: "" },
      { groupId: "b" },
      { text: "both" },
    ]);
    expect([fake.sent[0]?.json(), [...(fake.sent[1]?.bytes ?? [])]]).toEqual([{ n: 1 }, [0, 255]]);
    expect(fake.cancelled).toEqual([{ destination: "jobs", id }]);
    expect([handler.mock.calls, fake.problems]).toEqual([[], []]);
  });

  test.for<[string, (connection: RealConnection) => Promise<unknown>]>([
    ["is not a queue", (c) => c.send("topic://a", "x")],
    ["is a Promise", (c) => c.send("a", { id: Promise.resolve() })],
    ["delayMs", (c) => c.send("a", "x", { delayMs: -1 })],
    ["deduplicationId must", (c) => c.send("a", "x", { deduplicationId: "" })],
    ["the limit for a topic", (c) => c.publish("a", "x".repeat(250_000))],
    ["closed", (c) => c.close().then(() => c.send("a", "x"))],
    ["clientID", (c) => c.subscribeDurable("a", "audit", () => {})],
    ["selector", (c) => c.consume("a", () => {}, { selector: "a >" })],
    ["FIFO", (c) => c.consumeBatch("a.fifo", () => {})],
    ["maxWaitMs", (c) => c.consumeBatch("a", () => {}, { maxWaitMs: -1 })],
  ])("refuses a call as the client does: %s", async ([says, call]) => {
    const fake = await open();
    await expect(call(fake)).rejects.toThrow(says);
    expect(fake.sent).toEqual([]);
  });

  test("accepts a large body with largeMessages", async () => {
    const fake = await open({ largeMessages: true });
    await fake.send("a", "x".repeat(2_000_000));
    expect(fake.sent[0]?.text.length).toBe(2_000_000);
  });

  test("answers requests with onRequest", async () => {
    const fake = await open({
      onRequest: ({ text }) => (text === "ACME" ? { price: 3 } : undefined),
    });
    expect((await fake.request("quotes", "ACME")).json()).toEqual({ price: 3 });
    await expect(fake.request("quotes", "?", { timeout: 1 })).rejects.toThrow("no reply");
    await expect((await open()).request("quotes", "ACME")).rejects.toThrow("pass onRequest");
  });
});

describe("deliver", () => {
  const error = new Error("no stock");

  test.for<[string, Handler, object]>([
    ["acknowledged", () => {}, {}],
    ["postponed", () => ({ later: 30 }), { delayMs: 30 }],
    ["retried", () => ({ later: "30" }), { error: { code: "INVALID_RESULT" } }],
    ["retried", () => Promise.reject(error), { error }],
    ["retried", () => new Promise(() => {}), { error: { code: "HANDLER_TIMEOUT" } }],
    ["dead-lettered", () => Promise.reject(new UnrecoverableError("no")), {}],
  ])("reports a message as %s (%#)", async ([outcome, handler, details]) => {
    const fake = await open();
    await fake.consume("orders.>", handler, { handlerTimeout: 1 });
    expect(await fake.deliver("orders.new", { body: "x" })).toMatchObject({ outcome, ...details });
  });

  test("names the consumed destinations if none matches", async () => {
    const fake = await open();
    await fake.subscribe("news", () => {});
    await expect(fake.deliver("news", { body: "x" })).rejects.toThrow("it consumes topic://news");
  });

  test("reaches one consumer of a queue, and each matching subscriber of a topic", async () => {
    const fake = await open({ clientID: "app" });
    const handler = vi.fn();
    await Promise.all([
      fake.consume("a", handler),
      fake.consume("a", handler),
      fake.subscribe("a", handler),
    ]);
    await fake.subscribeDurable("a", "audit", () => Promise.reject(error), { selector: "n > 1" });
    await fake.ready();
    await fake.deliver("a", { body: "x" });
    const results = await fake.deliver(
      "topic://a",
      [1, 2].map((n) => ({ body: "x", properties: { n } })),
    );
    expect(toOutcomes(results)).toEqual(["acknowledged", "retried"]);
    expect(handler).toHaveBeenCalledTimes(3);
    expect(fake.problems).toMatchObject([{ code: "HANDLER_FAILED", cause: error }]);
  });

  test("lets a handler reply, and once skip a redelivery", async () => {
    const fake = await open();
    const { name: replyTo } = await fake.createTemporaryQueue();
    const reply = (request: Message) => fake.reply(request, "pong");
    await fake.consume("a", once(reply, { store: memoryStore(), handlerTimeout: 60_000 }));
    for (const deliveryCount of [1, 2])
      await fake.deliver("a", { id: "m", body: "ping", replyTo, deliveryCount });
    expect(fake.sent).toMatchObject([{ destination: replyTo, correlationId: "m", text: "pong" }]);
  });

  test("stops a FIFO group at its first failure", async () => {
    const fake = await open();
    await fake.consume("a.fifo", ({ text }) => text === "a1" && Promise.reject(error));
    const messages = ["a1", "a2", "b1"].map((body) => ({ body, groupId: body.charAt(0) }));
    expect(toOutcomes(await fake.deliver("a.fifo", messages))).toEqual([
      "retried",
      "skipped",
      "acknowledged",
    ]);
  });

  test("forms batches of valid messages without waiting", async () => {
    const fake = await open();
    const batches: number[][] = [];
    await fake.consumeBatch(
      "rows",
      (messages) => {
        batches.push(messages.map(({ data }) => data));
        return { failed: messages.filter(({ data }) => data === 2) };
      },
      { schema: z.number(), maxMessages: 2, maxWaitMs: 300_000 },
    );
    const results = await fake.deliver("rows", withBodies("1", "x", "2", "3"));
    expect(toOutcomes(results)).toEqual([
      "acknowledged",
      "dead-lettered",
      "retried",
      "acknowledged",
    ]);
    expect(batches).toEqual([[1, 2], [3]]);
  });

  test("follows pause, resume and the timeout of close", async () => {
    const fake = await open();
    const handler = vi.fn((_: Message) => new Promise(() => {}));
    const worker = await fake.consume("a", handler);
    await worker.pause();
    expect(await fake.deliver("a", { body: "x" })).toEqual({ outcome: "skipped" });
    await worker.resume();
    const delivery = fake.deliver("a", { body: "x" });
    await new Promise(setImmediate);
    expect(worker.health()).toMatchObject({ healthy: true, state: "running", running: 1 });
    await fake.close({ timeout: 0 });
    expect(await delivery).toEqual({ outcome: "postponed", delayMs: 0 });
    expect(handler.mock.lastCall?.[0].signal.aborted).toBe(true);
  });
});
