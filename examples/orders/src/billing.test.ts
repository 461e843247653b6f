import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeConnection, createQueueEvent, invokeHandler } from "spanmq/testing";
import { createBilling } from "./billing.ts";
import { queues } from "./order.ts";

const order = { id: "o-1", email: "ada@example.com", amount: 25 };

test("bills an order once, even if it arrives twice", async () => {
  const connection = await createFakeConnection();
  const bill = createBilling(connection);
  const event = createQueueEvent(queues.orders, [{ body: order }]);
  await invokeHandler(bill, event);
  assert.deepEqual(await invokeHandler(bill, event), { retried: [], deadLetters: [] });
  const amounts = connection.writes.map(({ Update }) => Update?.ExpressionAttributeValues);
  assert.deepEqual(amounts, [{ ":amount": { N: "25" } }]);
  const sent = connection.sent.map((message) => [message.destination, message.json()]);
  assert.deepEqual(sent, [["queue://orders.invoices", order]]);
});

for (const [change, reason] of [
  [{ amount: 20_000 }, /over the credit limit/],
  [{ email: "ada" }, /email/],
] as const) {
  test(`dead-letters an order with ${JSON.stringify(change)}`, async (t) => {
    t.mock.method(console, "error", () => {});
    const connection = await createFakeConnection();
    const event = createQueueEvent(queues.orders, [{ body: { ...order, ...change } }]);
    const { deadLetters } = await invokeHandler(createBilling(connection), event);
    assert.match(deadLetters[0]?.reason ?? "", reason);
    assert.deepEqual([...connection.writes, ...connection.sent], []);
  });
}
