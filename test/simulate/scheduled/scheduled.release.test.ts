import { expect, test } from "vitest";
import { seed as firstSeed } from "../../support/seed.ts";
import { checkScheduledSeed, findScheduleViolations, runScheduledScenario } from "./run.ts";
import { generateScheduledScenario } from "./scenario.ts";

test.for(Array.from({ length: 12 }, (_, index) => firstSeed + index))(
  "scheduled messages arrive once and never early under faults, seed %i",
  async (seed) => {
    expect((await checkScheduledSeed(seed)).broken).toEqual([]);
  },
);

test("removes a first row whose writer crashed before the message was nearly due", async () => {
  expect((await checkScheduledSeed(36)).broken).toEqual([]);
});

test("the check reports early, lost and duplicated messages", async () => {
  const result = await runScheduledScenario(generateScheduledScenario(1));
  const check = (deliveries: typeof result.deliveries) =>
    findScheduleViolations({ ...result, deliveries }).join();
  expect(result.faultCounts.size).toBeGreaterThan(0);
  expect(check(result.deliveries.map((each) => ({ ...each, at: 0 })))).toContain("early");
  expect(check([])).toContain("0 times");
  expect(check([...result.deliveries, ...result.deliveries])).toContain("2 times");
});
