import { cancelScheduled, createHandler, request, send } from "../../../client/index.ts";

/** Asks for an order's price, and cancels one of its two timeouts. */
export const handler = createHandler(async ({ text: order }) => {
  const price = await request("queue://prices", order);
  const delay = { delayMs: 30 * 60_000 };
  await cancelScheduled("results", await send("results", "cancelled timeout", delay));
  await send("results", "wanted timeout", delay);
  await send("results", price.text);
});
