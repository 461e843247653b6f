import { describe, expect, test } from "vitest";
import type { SendRequest } from "../../core/ports/send.ts";
import { seed } from "../support/seed.ts";
import { type Disturbance, noDisturbance } from "../support/simulator/disturbance.ts";
import { type Cell, createBody } from "./cells.ts";
import { findViolations } from "./invariants.ts";
import { runHandoverScenario } from "./network/handover-scenario.ts";
import { runNetworkScenario } from "./network/scenario.ts";
import { traceMessage } from "./network/trace.ts";
import { runChaos } from "./run.ts";

/** The fixed seeds were chosen under the permissive base policy, without batched claims. */
const asChosen = { basePolicy: "permissive" as const, hasBatchClaimFaults: false };

describe(`random scenarios with injected faults, seed ${seed}`, () => {
  test("give the same report for the same seed", async () => {
    const [original, repeat] = [await runChaos(1, seed), await runChaos(1, seed)];
    expect(repeat).toEqual(original);
  });

  test("trace a message of each cell to its consumer", async () => {
    const { tallies } = await runNetworkScenario(seed);
    for (const cell of tallies.keys())
      expect(await traceMessage(seed, createBody(cell, 0))).toContainEqual(
        expect.stringContaining("consumer receives from "),
      );
  });
});

test("FIFO groups stay in order while their consumers change under faults", async () => {
  const events = new Set<string>();
  // With the last three seeds, routing to the new consumer during a handover would reorder a group.
  for (const at of [1, 2, 3, 9, 11, 14]) {
    const result = await runHandoverScenario(at);
    expect(findViolations(result)).toEqual([]);
    expect(result.order?.isReordered).toBe(false);
    for (const row of result.faultCounts.keys()) events.add(row.split(" × ")[0] ?? "");
  }
  expect([...events]).toEqual(expect.arrayContaining(["handover", "pack accepted"]));
});

test("without clock skew, no claim is taken over from a handler that may still be running", async () => {
  // With these seeds two handlers hold the same message, so a takeover would duplicate it.
  for (const at of [8, 48]) {
    const { tallies } = await runNetworkScenario(
      at,
      (disturbance) => ({
        ...disturbance,
        skew: noDisturbance.skew,
      }),
      {},
      asChosen,
    );
    const all = [...tallies.values()];
    expect(all.flatMap(({ duplicated }) => duplicated)).toEqual([]);
    expect(all.flatMap(({ excused }) => Object.keys(excused))).not.toContain("clock-skew");
  }
});

/** Makes brokers send twice to local targets, as distinct messages, without opening a window. */
function duplicateLocalSends<D extends Disturbance>(disturbance: D): D {
  const isMeant = ({ target }: SendRequest): boolean =>
    target.to !== "link" && target.to !== "undelivered";
  return {
    ...disturbance,
    invocation: (ports, work, about) => {
      const { sendBatch } = ports.targets;
      const asAnother = ({ order, ...request }: SendRequest): SendRequest =>
        order
          ? { ...request, order: { ...order, deduplicationId: `${order.deduplicationId}-again` } }
          : request;
      const twice = async (sendRequests: readonly SendRequest[]) => {
        await sendBatch(sendRequests.filter(isMeant).map(asAnother));
        return sendBatch(sendRequests);
      };
      return disturbance.invocation({ ...ports, targets: { sendBatch: twice } }, work, about);
    },
  };
}

test.for<{ cell: Cell; seed: number }>([
  { cell: "fifo-direct.unaudited", seed: 11 },
  { cell: "fifo-queue.unaudited", seed: 50 },
  { cell: "fifo-topic.unaudited", seed: 104 },
  { cell: "fifo-queue.audited", seed: 13 },
  { cell: "queue.unaudited", seed: 7 },
  { cell: "direct.unaudited", seed: 11 },
  { cell: "composite.unaudited", seed: 14 },
])("duplicates in $cell are violations when no fault explains them", async ({ cell, seed: at }) => {
  const { sent = 0, duplicated = [] } =
    (await runNetworkScenario(at, duplicateLocalSends, {}, asChosen)).tallies.get(cell) ?? {};
  expect(duplicated.length / sent).toBeGreaterThan(0.5);
});
