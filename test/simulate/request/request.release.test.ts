import { describe, expect, test } from "vitest";
import { seed as firstSeed } from "../../support/seed.ts";
import { findRequestViolations } from "./check.ts";
import { checkRequestSeed, runRequestScenario } from "./run.ts";
import { generateRequestScenario } from "./scenario.ts";

const seeds = Array.from({ length: 10 }, (_, index) => firstSeed + index);

describe("request/reply on random networks with faults", () => {
  test.for(seeds)("each reply ends in the right place once, seed %i", async (seed) => {
    expect((await checkRequestSeed(seed)).broken).toEqual([]);
  });

  test("the check reports lost, duplicated and misdelivered replies, and leftovers", async () => {
    const scenario = generateRequestScenario(1);
    const result = await runRequestScenario(scenario);
    const [first = expect.fail("The scenario has no reply."), ...others] = result.replies;
    expect(result.faultCounts.size).toBeGreaterThan(0);
    for (const corruption of [
      { replies: others },
      { replies: [first, first, ...others] },
      { replies: [{ ...first, holder: "requester 9" }, ...others] },
      { leftovers: ["inbox"] },
    ])
      expect(findRequestViolations(scenario, { ...result, ...corruption })).toHaveLength(1);
  });
});
