// Runs the real stacks, functions, clients, gateway and admin API in an AWS account in memory.
import { describe, expect, it } from "vitest";
import { keepInCiIf, runsReleaseTests } from "../support/release-only.ts";
import { seed } from "../support/seed.ts";
import { coverPairs, coverValues, listAllPairs } from "./cover.ts";
import { describeValues, impossiblePairs, includesPair } from "./dimensions.ts";
import { synthesiseNetwork } from "./network.ts";
import { planRun } from "./plan.ts";
import { runPlan } from "./run.ts";

const combinations = coverPairs(seed);
/** CI has time for three cases. The first ones differ the most. */
const sample = coverValues(combinations).slice(0, 3);
const usual = { message: "plain", producer: "client", consumer: "client", event: "none" } as const;

it("covers every pair, except those that the product rules out", () => {
  const uncovered = listAllPairs().filter(
    (pair) => !combinations.some((combination) => includesPair(combination, pair)),
  );
  expect(uncovered.map(describeValues).sort()).toEqual(
    impossiblePairs.map(({ pair }) => describeValues(pair)).sort(),
  );
});

describe("refuses to deploy", () => {
  for (const { pair, refusal } of impossiblePairs.filter(({ refusal }) => refusal))
    it(describeValues(pair), () => {
      expect(() => synthesiseNetwork(planRun({ ...usual, ...pair }, seed))).toThrow(refusal);
    });
});

it.for(["worker", "Lambda with the middleware", "Lambda that counts failures"] as const)(
  "a poison message fails alone in the batches of a %s",
  async (consumer, { skip }) => {
    keepInCiIf(consumer !== "Lambda that counts failures", skip);
    await runPlan(planRun({ ...usual, consumer, event: "poison" }, seed));
  },
);

it("transactions commit once through a redrive of a subscriber's poison message", () =>
  runPlan({
    ...planRun({ ...usual, consumer: "durable", event: "poison" }, seed),
    usesTransactions: true,
  }));

describe("delivers each message once, and ends healthy", () => {
  for (const combination of combinations)
    it.runIf(runsReleaseTests || sample.includes(combination))(describeValues(combination), () =>
      runPlan(planRun(combination, seed)),
    );
});
