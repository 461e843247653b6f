import { test } from "vitest";
import { listSeeds } from "../../support/seed.ts";
import { checkAnswers } from "./rules.ts";
import { generateScenario } from "./scenario.ts";

test.for(listSeeds(60))("the answers are true for seed %d", async (seed) => {
  await checkAnswers(generateScenario(seed));
});
