import { Readable } from "node:stream";
import { describe, expect, test, vi } from "vitest";
import * as z from "zod";
import {
  type Handler,
  type MessageBody,
  memoryStore,
  once,
  UnrecoverableError,
} from "../../client/index.ts";
import { serializeBody } from "../../client/message/body.ts";
import { toReceivedMessage } from "../../client/message/received.ts";
import { applySchema } from "../../client/message/schema.ts";
import { aMessage } from "../support/a-message.ts";
import { advance, FakeBroker, useFakeClock } from "./fake-broker.ts";

useFakeClock();

const schema = z.object({ amount: z.string().transform(Number) });

function receive(text: string) {
  return toReceivedMessage(aMessage({ body: { type: "text", text } }), 1);
}

test("parses JSON text that starts with a byte order mark, and keeps the text as it is", async () => {
  const message = receive('\ufeff{"amount":"1"}');
  expect(message.json()).toEqual({ amount: "1" });
  expect(message.text).toBe('\ufeff{"amount":"1"}');
  const handler = vi.fn();
  await applySchema(handler, schema)(message);
  expect(handler.mock.calls).toMatchObject([[{ data: { amount: 1 } }]]);
});

describe("sending", () => {
  const shared = { a: 1 };
  test.for<[MessageBody, string]>([
    ["text", "text"],
    [null, "null"],
    [0, "0"],
    [[shared, shared], '[{"a":1},{"a":1}]'],
    [{ at: new Date(0), note: undefined }, '{"at":"1970-01-01T00:00:00.000Z"}'],
    [{ text: "\uffff\0" }, '{"text":"\\uffff\\u0000"}'],
  ])("sends %j as %s", async ([body, text]) => {
    const broker = new FakeBroker();
    const sends = [broker.connection.send("q", body), broker.connection.publish("t", body)];
    await advance(2_000);
    await Promise.all(sends);
    expect(broker.sentBodies).toEqual([text, text]);
  });

  const cycle: unknown[] = [];
  cycle.push({ cycle });
  test.for<[string, unknown]>([
    ["body is undefined", undefined],
    ["body[0] is undefined", [undefined]],
    ["body.run is a function", { run() {} }],
    ["body.id is a bigint", { id: 1n }],
    ["body.items[0].price is NaN", { items: [{ price: Number.NaN }] }],
    ["body.at is an invalid Date", { at: new Date("never") }],
    ["body is of type Map", new Map()],
    ["body.tags is of type Set", { tags: new Set() }],
    ["body is of type Error", new Error("failed")],
    ["body is a Promise", Promise.resolve()],
    ["body is a stream", Readable.from([])],
    ["body is binary data (ArrayBuffer)", new ArrayBuffer(1)],
    ["body is binary data (Float32Array)", new Float32Array(1)],
    ["body.file is binary data", { file: Buffer.from("a") }],
    ["circular", cycle],
  ])("refuses a body: %s", ([text, body]) => {
    const error = { code: "INVALID_ARGUMENT", message: expect.stringContaining(text) };
    expect(() => serializeBody(body)).toThrow(expect.objectContaining(error));
  });
});

test("json() parses the body, and leaves the message cloneable", () => {
  const message = receive('{"a":1}');
  expect(message.json()).toEqual({ a: 1 });
  expect(structuredClone(message).text).toBe('{"a":1}');
  expect(() => receive("oops").json()).toThrow(/the body is not JSON$/);
});

describe("consuming", () => {
  async function consume(
    bodies: string[],
    handler: Handler,
    options = {},
    broker = new FakeBroker(),
  ) {
    broker.enqueue(bodies, "group");
    const consumer = broker.connection.consume("jobs", handler, options);
    await advance(3_000);
    await consumer;
    const reports = broker.sent.map(({ MessageAttributes }) =>
      JSON.parse(MessageAttributes?.["SpanMQ.deadLetter"]?.StringValue ?? ""),
    );
    return { reports, left: [...broker.queue.keys()], broker };
  }

  function throwing(error: unknown) {
    return () => Promise.reject(error);
  }

  test("reports invalid messages as unrecoverable, and continues the group", async () => {
    const seen: unknown[] = [];
    const { reports, left } = await consume(
      ["oops", '{"amount":1}', '{"amount":"2"}'],
      (message) => seen.push(message.data, message.json()),
      { schema: schema.refine(async () => true) },
    );
    expect([seen, left]).toEqual([[{ amount: 2 }, { amount: "2" }], []]);
    expect(reports).toMatchObject(
      ["the body is not JSON", "does not match the schema: amount: "].map((text) => ({
        reason: "redelivery-limit",
        unrecoverable: true,
        failure: expect.stringContaining(text),
      })),
    );
  });

  test("recognises a subclass from another copy of the package, through once", async () => {
    const copy = await import(`../../client/errors/errors.ts?${"copy"}`);
    expect(copy.UnrecoverableError).not.toBe(UnrecoverableError);
    class NoCustomer extends (copy.UnrecoverableError as typeof UnrecoverableError) {
      override name = "NoCustomer";
    }
    const options = { store: memoryStore(), handlerTimeout: 1_000 };
    const { reports, left } = await consume(["a"], once(throwing(new NoCustomer("c1")), options));
    expect([reports, left]).toMatchObject([
      [{ failure: expect.stringMatching(/^NoCustomer: c1\n {4}at /) }],
      [],
    ]);
  });

  test.for<[string, Handler, object]>([
    ["the validator throws", vi.fn(), { schema: { "~standard": { validate: throwing("down") } } }],
    ["another message is not JSON", () => receive("oops").json(), {}],
  ])("redelivers if %s", async ([, handler, options]) => {
    expect(await consume(["1"], handler, options)).toMatchObject({ reports: [], left: ["1"] });
  });

  test("runs a failing asynchronous Zod check once per delivery, so that no rejection is left unhandled", async () => {
    const lookUp = vi.fn(async () => Promise.reject(new Error("down")));
    const result = await consume(["1"], vi.fn(), { schema: z.any().refine(lookUp) });
    expect(result).toMatchObject({ reports: [], left: ["1"] });
    expect(lookUp).toHaveBeenCalledTimes(result.broker.receiveCounts.get("1") ?? 0);
  });

  test("keeps the message if the broker does not accept it", async () => {
    const broker = new FakeBroker();
    broker.beforeCall = (action) => action === "SendMessage" && Promise.reject(new Error("denied"));
    const { left } = await consume(["a"], throwing(new UnrecoverableError()), {}, broker);
    expect([left, broker.problemCodes]).toEqual([["a"], ["HANDLER_FAILED", "ACKNOWLEDGE_FAILED"]]);
  });

  test.for([
    ["shared", "will be dead-lettered"],
    ["discarding", "will be dropped"],
  ])("under the %s strategy, says that the message %s", async ([strategy, text]) => {
    const broker = new FakeBroker();
    Object.assign(broker.context.config, {
      destinationPolicies: [{ destination: "queue://>", deadLetterStrategy: { strategy } }],
    });
    await consume(["a"], throwing(new UnrecoverableError()), {}, broker);
    expect(broker.problems[0]?.message).toContain(text);
  });

  test.for([{}, JSON.parse])("refuses the schema %s", async (invalid) => {
    const consumer = new FakeBroker().connection.consume("jobs", vi.fn(), {
      schema: invalid as never,
    });
    await expect(consumer).rejects.toThrow("schema must be a Standard Schema");
  });
});
