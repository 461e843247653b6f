import { handle } from "@hono/aws-lambda";
import { Hono } from "hono";
import { type SpanMqError, send, transact } from "spanmq";
import { Order, orderPlaced, queues } from "./order.ts";
import { log, tracer } from "./telemetry.ts";

const oneDayMs = 24 * 60 * 60_000;
const { ONCE_TABLE = "once", ORDERS_TABLE = "orders" } = process.env;

export const api = new Hono();

api.use((c, next) =>
  tracer.startActiveSpan(c.req.method, (span) => next().finally(() => span.end())),
);

api.post("/orders", async (c) => {
  const { data: order, error } = Order.safeParse(await c.req.json().catch(() => undefined));
  if (!order) return c.json({ issues: error.issues }, 400);
  // The row and the three messages commit together. A caller can repeat a request that failed.
  const result = await transact(
    (tx) => {
      const Item = { id: { S: order.id }, order: { S: JSON.stringify(order) } };
      tx.write({ Put: { TableName: ORDERS_TABLE, Item } });
      tx.send(queues.orders, order);
      tx.send(queues.reminders, order, { delayMs: oneDayMs });
      tx.publish(orderPlaced, order);
    },
    { table: ONCE_TABLE, id: order.id, fingerprint: order },
  ).catch((error: SpanMqError) => {
    if (error.code !== "FINGERPRINT_MISMATCH") throw error;
  });
  if (!result) return c.json({ error: "another order has this id" }, 422);
  log(`accepted ${order.id}`);
  return c.body(null, result.isNew ? 201 : 200);
});

api.post("/orders/:id/attachments", async (c) => {
  const orderId = c.req.param("id");
  const file = new Uint8Array(await c.req.arrayBuffer());
  await send(queues.attachments, file, { properties: { orderId } });
  log(`accepted an attachment for ${orderId}`);
  return c.body(null, 202);
});

export const handler = handle(api);
