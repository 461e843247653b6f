import { test } from "vitest";
import { releases } from "../support/release.ts";
import { currentCheckout } from "./support/checkout.ts";
import { readFixture } from "./support/fixtures.ts";
import { readScenario, type ScenarioState } from "./support/since-0.3/scenario.ts";
import { scenariosSince03 } from "./support/since-0.3/scenarios.ts";

test.for(scenariosSince03)("after an upgrade from 0.3, $claim", async (scenario) => {
  const state = readFixture<ScenarioState>(releases["0.3"], `${scenario.name}-state`);
  await readScenario(scenario, { checkout: currentCheckout }, state);
});
