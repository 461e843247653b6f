import { type TestContext, test } from "vitest";
import { releases, type Version } from "../../support/release.ts";
import { currentCheckout } from "./checkout.ts";
import { readFixture } from "./fixtures.ts";
import { readScenario, type ScenarioState } from "./scenario.ts";
import { scenariosByVersion } from "./scenarios.ts";

/**
 * Tests that the current code finishes the work that a release left in each feature scenario.
 *
 * @param select Can skip the scenario of a name.
 */
export function testScenarioState(
  version: Version,
  select?: (name: string, skip: TestContext["skip"]) => void,
): void {
  test.for(scenariosByVersion[version])("$claim", async (scenario, { skip }) => {
    select?.(scenario.name, skip);
    const state = readFixture<ScenarioState>(releases[version], `${scenario.name}-state`);
    await readScenario(scenario, { checkout: currentCheckout }, state);
  });
}
