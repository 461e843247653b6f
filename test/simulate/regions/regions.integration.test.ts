import { expect, test } from "vitest";
import { summariseOrder } from "../../support/histories/order-gate.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { seed } from "../../support/seed.ts";
import { runRegionScenario } from "./scenario.ts";

test(`random losses of regions pass every check, from seed ${seed}`, async () => {
  const results = [];
  for (let at = seed; at < seed + (runsReleaseTests ? 60 : 12); at += 1) {
    const { violations, order } = await runRegionScenario(at, drawDepthLag(at));
    expect(violations, `seed ${at}`).toEqual([]);
    if (order) results.push(order);
  }
  expect(summariseOrder(results)).toMatchObject([{ isAboveCeiling: false }]);
});

test(`subscriptions pass the same checks, from seed ${seed}`, async () => {
  for (let at = seed; at < seed + (runsReleaseTests ? 15 : 4); at += 1) {
    const { violations } = await runRegionScenario(
      at,
      drawDepthLag(at),
      undefined,
      "subscriptions",
    );
    expect(violations, `seed ${at}`).toEqual([]);
  }
});
