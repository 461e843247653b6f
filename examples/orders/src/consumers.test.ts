import assert from "node:assert/strict";
import { test } from "node:test";
import { createQueueEvent, invokeHandler } from "spanmq/testing";
import { invoice } from "./consumers.ts";
import { queues } from "./order.ts";

const order = { id: "o-1", email: "ada@example.com", amount: 25 };

test("invoices an order once, even if it arrives twice", async (t) => {
  const log = t.mock.method(console, "log", () => {});
  const event = createQueueEvent(queues.invoices, [{ body: order }]);
  await invokeHandler(invoice, event);
  assert.deepEqual(await invokeHandler(invoice, event), { retried: [], deadLetters: [] });
  assert.equal(log.mock.callCount(), 1);
  assert.match(log.mock.calls[0]?.arguments[0], /invoiced 25 for o-1/);
});
