import { expect, test, vi } from "vitest";
import { getDeliveryCounter } from "../../client/delivery/delivery-counter.ts";

const failures = [
  { name: "AccessDeniedException", namesGrant: true },
  { name: "TimeoutError", namesGrant: false },
];

test.for(failures)("a delivery count that fails with $name", async ({ name, namesGrant }) => {
  const onProblem = vi.fn();
  const counter = getDeliveryCounter({
    addresses: { own: { auditTable: "sys-audit" } },
    deliveryCounts: { add: () => Promise.reject(Object.assign(new Error("failed"), { name })) },
    onProblem,
  } as never);
  await counter.add("key", "m", { deliveries: 1, postponements: 0 });
  expect(onProblem.mock.lastCall?.[0].message.includes("grantConsume")).toBe(namesGrant);
});
