import { expect, test } from "vitest";
import { reportOrderAtRisk } from "../../core/broker/handover/risks.ts";
import { toDestination } from "../../core/destination/destination.ts";
import type { BacklogRecord } from "../../core/ports/queues.ts";
import { findExceededCeilings } from "../support/histories/order-counts.ts";
import type { Disturbance } from "../support/simulator/disturbance.ts";
import { findViolations } from "./invariants.ts";
import { runHandoverScenario } from "./network/handover-scenario.ts";
import { orderCeilings } from "./order-ceilings.ts";
import { buildReport } from "./report.ts";

const destination = toDestination("queue://orders.fifo");

/** Makes dispatch report a risk before each of its first `limit` sends. */
function reportRisks<D extends Disturbance>(disturbance: D, now: () => number, limit: number): D {
  const risk = { cause: "late-drain", route: { to: "queue" } } as const;
  let reports = 0;
  return {
    ...disturbance,
    invocation: (ports, work, context) => {
      const sendBatch: typeof ports.targets.sendBatch = async (requests) => {
        if (requests.length > 0 && reports++ < limit)
          await reportOrderAtRisk(ports, { destination }, risk, now());
        return ports.targets.sendBatch(requests);
      };
      return disturbance.invocation({ ...ports, targets: { sendBatch } }, work, context);
    },
  };
}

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

test("a broker that always reports a risk exceeds the ceiling", async () => {
  const results = [];
  for (const seed of [1, 2, 3, 4])
    results.push(
      await runHandoverScenario(seed, (faults, now) => reportRisks(faults, now, Infinity)),
    );
  expect(findExceededCeilings(buildReport(results).order, results.length, orderCeilings)).toEqual([
    expect.stringContaining("reported: late-drain: runsAtRisk is 4 of 4"),
  ]);
});

test("a report excuses the messages under way, and no message that is sent later", async () => {
  const result = await runHandoverScenario(3, (faults, now) =>
    reportRisks(swapDeliveries(faults), now, 1),
  );
  expect(result.order?.["reported: late-drain"]?.messagesOvertaken).toBeGreaterThan(0);
  expect(findViolations(result).map(({ invariant }) => invariant)).toContain(
    "messages of a group stay in order",
  );
});

test.for([
  { runsAtRisk: 430, runsReordered: 110, exceeded: 0 },
  { runsAtRisk: 470, runsReordered: 110, exceeded: 1 },
  { runsAtRisk: 430, runsReordered: 140, exceeded: 1 },
])(
  "$runsAtRisk risks and $runsReordered reorderings in 1,000 runs exceed $exceeded of the ceilings 40% and 10%",
  ({ exceeded, ...count }) => {
    const counts = { "lagging count": { ...count, messagesOvertaken: 500 } };
    const ceilings = { "lagging count": { runsAtRisk: 40, runsReordered: 10 } };
    expect(findExceededCeilings(counts, 1_000, ceilings)).toHaveLength(exceeded);
  },
);
