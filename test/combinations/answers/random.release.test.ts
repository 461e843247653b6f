import { test } from "vitest";
import { seed } from "../../support/seed.ts";
import { checkAnswers } from "./rules.ts";
import { generateScenario } from "./scenario.ts";

const seeds = Array.from({ length: Number(process.env.SPANMQ_RUNS || 60) }, (_, at) => seed + at);

test.for(seeds)("the answers are true for seed %d", async (each) => {
  await checkAnswers(generateScenario(each));
});
