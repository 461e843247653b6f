import { expect, test } from "vitest";
import { summariseOrder } from "../support/histories/order-gate.ts";
import { runsReleaseTests } from "../support/release-only.ts";
import { seed } from "../support/seed.ts";
import { runChaos } from "./run.ts";

const count = runsReleaseTests ? 28 : 8;

test(`random scenarios with injected faults pass every check, from seed ${seed}`, async () => {
  const { broken, runs, order } = await runChaos(count, seed);
  expect({ broken, runs }).toEqual({ broken: [], runs: count });
  expect(summariseOrder(order).filter(({ isAboveCeiling }) => isAboveCeiling)).toEqual([]);
  const handovers = summariseOrder(order).find(({ scenario }) => scenario === "handover");
  expect(handovers?.promised).toBeGreaterThanOrEqual(runs / 4);
});
