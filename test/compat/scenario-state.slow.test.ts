import { describe, test } from "vitest";
import { listVersionsSince, releases } from "../support/release.ts";
import { currentCheckout } from "./support/checkout.ts";
import { readFixture } from "./support/fixtures.ts";
import { readScenario, type ScenarioState } from "./support/scenario.ts";
import { scenariosByVersion } from "./support/scenarios.ts";

describe.for(listVersionsSince("0.3"))("after an upgrade from %s", (version) => {
  test.for(scenariosByVersion[version])("$claim", async (scenario) => {
    const state = readFixture<ScenarioState>(releases[version], `${scenario.name}-state`);
    await readScenario(scenario, { checkout: currentCheckout }, state);
  });
});
