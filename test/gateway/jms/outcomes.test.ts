import { expect, test } from "vitest";
import { judgeDelivery } from "../../../gateway/jms/consuming/outcomes.ts";

const exact = (deliveryCount: number) => ({ deliveryCount, isGuess: false });
const failed = (count: number, isOwedDelivery = false) => ({ ...exact(count), isOwedDelivery });
const marked = { deliveryCount: 2, isGuess: true, isOwedDelivery: false };
const owed = { ...marked, isOwedDelivery: true };

test.for([
  ["released", exact(1), "offer", exact(1)],
  ["released", owed, "offer", owed],
  ["postponed", exact(1), "offer-later", exact(1)],
  ["failed", exact(1), "fail", failed(2)],
  ["failed", marked, "fail", failed(3)],
  ["failed", owed, "fail", failed(3, true)],
  ["refused", exact(1), "dead-letter", exact(1)],
  ["refused", owed, "dead-letter", owed],
  ["unacknowledged", exact(1), "offer", marked],
  ["unacknowledged", exact(3), "offer", exact(3)],
  ["interrupted", exact(1), "offer", owed],
  ["interrupted", exact(3), "offer", exact(3)],
  ["over-limit", exact(1), "offer-later", owed],
  ["over-limit", exact(3), "offer-later", exact(3)],
  ["in-doubt", exact(1), "return", owed],
  ["in-doubt", exact(3), "return", exact(3)],
] as const)("the ending %s at %j leads to %s", ([ending, count, action, next]) => {
  expect(judgeDelivery(ending, count)).toEqual({ action, next });
});

test.for([
  ["on-arrival", undefined, exact(2), "dead-letter", exact(2)],
  ["on-arrival", undefined, marked, "offer", exact(1)],
  ["on-arrival", undefined, failed(4, true), "offer", exact(3)],
  ["after-failure", 7, exact(1), "dead-letter", exact(1)],
  ["after-failure", 7, marked, "dead-letter", marked],
  ["after-failure", 7, owed, "offer", exact(7)],
  ["after-failure", undefined, owed, "offer", exact(1)],
] as const)(
  "a client's limit (%s, %s deliveries) at %j leads to %s",
  ([limit, maxDeliveryCount, count, action, next]) => {
    const rejection = { message: "past the limit", limit, maxDeliveryCount };
    expect(judgeDelivery("refused", count, rejection)).toEqual({ action, next });
  },
);

test.for([
  [undefined, exact(1), "fail", failed(2)],
  ["after-failure", exact(3), "fail", failed(4)],
  ["after-failure", owed, "offer", exact(7)],
  ["on-arrival", exact(3), "offer", exact(2)],
  ["on-arrival", exact(1), "fail", failed(2)],
] as const)(
  "with retryRejected, a refusal (limit: %s) at %j leads to %s",
  ([limit, count, action, next]) => {
    const rejection = { message: "no", maxDeliveryCount: 7, ...(limit && { limit }) };
    expect(judgeDelivery("refused", count, rejection, true)).toEqual({ action, next });
  },
);
