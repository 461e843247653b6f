import { describe, expect, test } from "vitest";
import { withBasePolicy } from "../support/base-policy.ts";
import { seed } from "../support/seed.ts";
import { generateScenario } from "./generate/scenario.ts";
import { checkScenario, simulateRuns } from "./run.ts";

describe(`random scenarios on random networks, seed ${seed}`, () => {
  test("give the same report for the same seed", async () => {
    const [original, repeat] = [await simulateRuns(2, seed), await simulateRuns(2, seed)];
    expect(repeat).toEqual(original);
  });
});

/** These seeds found their races under the permissive base policy. */
function checkPermissive(at: number) {
  const scenario = generateScenario(at);
  return checkScenario({ ...scenario, network: withBasePolicy(scenario.network, "permissive") });
}

test("a handover whose count falls once takes longer than ten minutes, and then ends", async () => {
  expect(await checkPermissive(793128)).toEqual([]);
});

test("a stalled link takes its messages again once its breaker has closed", async () => {
  expect(await checkPermissive(59463)).toEqual([]);
});

test("a ring of brokers forgets the selector of a subscriber that has left", async () => {
  expect(await checkPermissive(108302)).toEqual([]);
});
