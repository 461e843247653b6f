import { expect, test } from "vitest";
import type { BacklogRecord } from "../../core/ports/queues.ts";
import { summariseOrder } from "../support/histories/order-gate.ts";
import { keepInCiIf, runsReleaseTests } from "../support/release-only.ts";
import type { Disturbance } from "../support/simulator/disturbance.ts";
import { findViolations } from "./invariants.ts";
import { runHandoverSeed } from "./network/handover-scenario.ts";

/** Shows the ledger each group's deliveries in swapped pairs. */
function swapDeliveries<D extends Disturbance>(disturbance: D): D {
  const held = new Map<string | undefined, readonly BacklogRecord[]>();
  return {
    ...disturbance,
    received: (queues, arn, records, by) => {
      if (by !== "consumer") return disturbance.received(queues, arn, records, by);
      const group = records[0]?.group;
      const earlier = held.get(group);
      if (!earlier) return void held.set(group, records);
      held.delete(group);
      return disturbance.received(queues, arn, [...records, ...earlier], by);
    },
  };
}

test("swapped deliveries violate an invariant where order is promised", async () => {
  const violations = findViolations(await runHandoverSeed(2, swapDeliveries));
  expect(violations.map(({ invariant }) => invariant)).toContain(
    "messages of a group stay in order",
  );
});

test.runIf(runsReleaseTests)(
  "swapped deliveries exceed the ceiling where order is best effort",
  async () => {
    const results = [];
    for (const seed of [1, 3, 4, 5, 7, 8, 9, 11])
      results.push(await runHandoverSeed(seed, swapDeliveries));
    expect(summariseOrder(results.flatMap(({ order }) => order ?? []))).toMatchObject([
      { isAboveCeiling: true },
    ]);
  },
);

// Each seed has reordered a group. Whether it still does depends on timing, and is not promised.
test.for([
  { seed: 175895, consumers: "exclusive consumers at one broker" },
  { seed: 177400, consumers: "default consumers at two brokers" },
  { seed: 231213, consumers: "exclusive consumers at two brokers" },
  { seed: 875088, consumers: "plain consumers at three brokers" },
  { seed: 813516, consumers: "prefetching consumers at two brokers" },
])("a race among $consumers costs nothing but best-effort order", async ({ seed }, { skip }) => {
  keepInCiIf(seed === 177400, skip);
  const result = await runHandoverSeed(seed);
  expect(result.order?.isPromised).toBe(false);
  expect(findViolations(result)).toEqual([]);
});
