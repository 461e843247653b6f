import { expect, test } from "vitest";
import { releases } from "../support/release.ts";
import { currentCheckout } from "./support/checkout.ts";
import { readFixture } from "./support/fixtures.ts";
import { writeScenario } from "./support/since-0.3/scenario.ts";
import { scenariosSince03 } from "./support/since-0.3/scenarios.ts";

test.for(scenariosSince03)("the $name scenario writes what 0.3 wrote", async (scenario) => {
  const released = readFixture<Record<string, string[]>>(
    releases["0.3"],
    `${scenario.name}-formats`,
  );
  const { formats } = await writeScenario(scenario, { checkout: currentCheckout });
  const missing = Object.entries(released).flatMap(([format, lines]) =>
    lines.filter((line) => !formats[format]?.includes(line)).map((line) => `${format}: ${line}`),
  );
  expect(missing).toEqual([]);
});
