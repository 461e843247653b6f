import { expect, test } from "vitest";
import {
  countPermittedRuns,
  type OrderResult,
  summariseOrder,
} from "../support/histories/order-gate.ts";

// The expected counts come from exact sums of the binomial distribution.
test.for([
  { runs: 2_000, share: 0, permitted: 0 },
  { runs: 0, share: 0.15, permitted: 0 },
  { runs: 24, share: 0.15, permitted: 11 },
  { runs: 1_400, share: 0.02, permitted: 49 },
  { runs: 1_400, share: 0.15, permitted: 261 },
  { runs: 10_000, share: 0.15, permitted: 1_634 },
])("a ceiling of $share permits $permitted of $runs runs", ({ runs, share, permitted }) => {
  expect(countPermittedRuns(runs, share)).toBe(permitted);
});

test("reports, promised runs and other scenarios do not raise a ceiling", () => {
  const reported: OrderResult = {
    scenario: "handover",
    isPromised: false,
    isReordered: true,
    isReported: true,
  };
  const results = [
    ...Array(10).fill(reported),
    ...Array(500).fill({ ...reported, isPromised: true, isReordered: false }),
    ...Array(500).fill({ ...reported, scenario: "network", isReordered: false }),
  ];
  expect(summariseOrder(results)).toMatchObject([
    { promised: 500, bestEffort: 10, reordered: 10, unreported: 0, isAboveCeiling: true },
    { scenario: "network", reordered: 0, isAboveCeiling: false },
  ]);
});
