import { expect, test } from "vitest";
import { runRegionScenario } from "./scenario.ts";

// Seed 4 leaves a third broker waiting for a lost one. Seeds 11 and 33 promote a broker twice.
// Seed 198086 releases a parked message that the primary has delivered.
test.for([1, 2, 3, 4, 11, 33, 198086])(
  "the loss of a region breaks no promise with seed %i",
  async (seed) => {
    const { violations, counts } = await runRegionScenario(seed);
    expect(violations).toEqual([]);
    expect(counts.messages).toBeGreaterThan(0);
  },
);
