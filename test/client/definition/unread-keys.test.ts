import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import { withDefinitions } from "../../../client/connection/definitions.ts";
import {
  type Client,
  defineQueue,
  defineTopic,
  type StandardSchema,
  send,
  transact,
} from "../../../client/index.ts";
import { runWithConnection } from "../../../local/events/test-connection.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";
import { createRegions, settle } from "../failover/fake-regions.ts";
import { useFakeClock } from "../fake-broker.ts";

useFakeClock();

class Box {
  readonly #value: unknown;
  constructor(value: unknown) {
    this.#value = value;
  }
  open(): unknown {
    return this.#value;
  }
}

const id = "o-1";
const row = { id, cardToken: "secret" };
const Order = z.object({ id: z.string() });
const VOrder = v.object({ id: v.string() });
const nested = { order: row, lines: [row, row], byId: { a: row }, cardToken: "secret" };
const nestedKept = { order: { id }, lines: [{ id }, { id }], byId: { a: { id } } };

async function sendWith(schema: StandardSchema, body: unknown): Promise<unknown> {
  const client = createFakeConnection({});
  await settle(client.send(defineQueue("a", schema), body));
  return client.sent[0]?.json();
}

test.for<[string, StandardSchema, unknown, unknown]>([
  ["a zod object", Order, row, { id }],
  ["a valibot object", VOrder, row, { id }],
  [
    "nested zod schemas",
    z.object({ order: Order, lines: z.array(Order), byId: z.record(z.string(), Order) }),
    nested,
    nestedKept,
  ],
  [
    "nested valibot schemas",
    v.object({ order: VOrder, lines: v.array(VOrder), byId: v.record(v.string(), VOrder) }),
    nested,
    nestedKept,
  ],
  ["an array", z.array(Order), [row], [{ id }]],
  ["absent optional zod keys", z.object({ note: z.string().optional() }), row, {}],
  ["absent optional valibot keys", v.object({ note: v.optional(v.string()) }), row, {}],
  ["a random default", Order.extend({ n: z.number().default(Math.random) }), row, { id }],
  ["a renaming transform", Order.transform((order) => ({ key: order.id })), row, { id }],
  ["a transform to a private field", Order.transform((order) => new Box(order)), row, { id }],
  ["a union", z.union([z.strictObject({ n: z.number() }), Order]), row, { id }],
  ["a frozen output", Order.readonly(), row, { id }],
  ["an asynchronous check", Order.refine(async () => true), row, { id }],
  ["an unknown value", z.object({ order: z.unknown() }), nested, { order: row }],
])("drops the unread keys under %s", async ([, schema, body, expected]) => {
  const before = structuredClone(body);
  expect(await sendWith(schema, body)).toEqual(expected);
  expect(body).toEqual(before);
});

test.for<[string, StandardSchema]>([
  ["a loose zod object", z.looseObject({ id: z.string() })],
  ["a loose valibot object", v.looseObject({ id: v.string() })],
  ["a record", z.record(z.string(), z.string())],
  ["an object with no named key", z.object({})],
  ["a custom check", z.custom((value) => Object(value).id === id)],
  [
    "a custom check in a Map",
    z.custom((value) => Object(value).id).transform((value) => new Map([[1, value]])),
  ],
  ["an unknown value in a private field", z.unknown().transform((value) => new Box(value))],
  ["a transform that clones", z.unknown().transform((value) => structuredClone(value))],
])("keeps every key under %s", async ([, schema]) => {
  expect(await sendWith(schema, row)).toEqual(row);
});

test("sends a key that a schema renames in its input", async () => {
  function rename(input: Record<string, unknown>): unknown {
    input.id = input.key;
    delete input.key;
    return input;
  }
  expect(await sendWith(z.preprocess(rename, Order), { key: id, cardToken: "secret" })).toEqual({
    key: id,
  });
});

const orders = defineQueue("orders", Order);
const paid = defineTopic("paid", Order);

test.for<[string, (connection: Client) => Promise<unknown>]>([
  ["publish", (connection) => connection.publish(paid, row)],
  ["request", (connection) => connection.request(orders, row)],
  [
    "the imported send",
    (connection) =>
      runWithConnection(
        async () => connection,
        () => send(orders, row),
      ),
  ],
  ["tx.send", (connection) => transact((tx) => tx.send(orders, row), { table: "t", connection })],
  [
    "tx.publish",
    (connection) => transact((tx) => tx.publish(paid, row), { table: "t", connection }),
  ],
])("%s drops them", async ([, call]) => {
  const client = createFakeConnection({ onRequest: () => "ok" });
  await settle(call(client));
  expect(client.sent.map(({ text }) => text)).toEqual(['{"id":"o-1"}']);
});

test("a failover connection drops them, also at its second broker", async () => {
  const { a, b, connect } = createRegions();
  const client = withDefinitions(await connect());
  await settle(client.send(orders, row));
  a.isDown = true;
  await settle(client.send(orders, row));
  expect([a.sentBodies[0], ...b.sentBodies]).toEqual(['{"id":"o-1"}', '{"id":"o-1"}']);
});
