import { describe, test } from "vitest";
import { currentCheckout } from "../compat/support/checkout.ts";
import { brokers } from "../compat/support/queues.ts";
import { readScenario, writeScenario } from "../compat/support/scenario.ts";
import { listRepeatableScenarios } from "../compat/support/scenarios.ts";
import { useRelease } from "../compat/support/use-release.ts";
import { latestVersion } from "../support/release.ts";

const releasedCheckout = useRelease();

describe.for(brokers)("while %s and its clients run the previous release", (released) => {
  test.for(listRepeatableScenarios(latestVersion))("$claim", async (scenario) => {
    const checkouts = {
      checkout: currentCheckout,
      brokerCheckouts: { [released]: releasedCheckout },
    };
    await readScenario(scenario, checkouts, await writeScenario(scenario, checkouts));
  });
});
