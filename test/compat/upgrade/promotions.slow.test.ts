// Promotions before, between and after the upgrades of two regions, and across a rollback.

import { expect, test } from "vitest";
import { hourMs, minuteMs } from "../../support/durations.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout } from "../support/checkout.ts";
import { useRelease } from "../support/use-release.ts";
import { skip } from "./account.ts";
import { type PromotedNetwork, startPromotedNetwork } from "./promoted-network.ts";

const previous = useRelease();

/** `us` is the primary. "Old" and "new" name the release of the operator's admin API. */
const steps = {
  "upgrade us": (net) => net.upgrade("us"),
  "upgrade eu": (net) => net.upgrade("eu"),
  "old promote": (net) => net.promote(previous),
  "new promote": (net) => net.promote(currentCheckout),
  "old end": (net) => net.end(previous),
  "new end": (net) => net.end(currentCheckout),
  settle: () => skip(5 * hourMs),
  "roll back us": (net) => net.rollBack("us", () => sleep(2 * minuteMs)),
  "roll back eu": rollBackAfterSurvey,
  "new promote, then roll back eu": (net) => net.rollBack("eu", () => net.promote(currentCheckout)),
  "new end, then roll back eu": (net) => net.rollBack("eu", () => net.end(currentCheckout)),
} satisfies Record<string, (net: PromotedNetwork) => Promise<unknown>>;

type Plan = readonly (keyof typeof steps)[];

const everydayPlan: Plan = ["old promote", "upgrade eu", "upgrade us", "new end"];
const plans: readonly Plan[] = [
  // Before either upgrade
  everydayPlan,
  ["old promote", "upgrade us", "old end", "upgrade eu"],
  // Between the upgrades
  ["upgrade eu", "old promote", "new end", "upgrade us"],
  ["upgrade eu", "new promote", "old end", "upgrade us"],
  ["upgrade us", "old promote", "new end", "upgrade eu"],
  ["upgrade us", "new promote", "old end", "upgrade eu"],
  // After both
  ["upgrade us", "upgrade eu", "old promote", "old end"],
  ["upgrade us", "upgrade eu", "settle", "new promote", "new end"],
  // Across a rollback
  ["roll back eu", "old promote", "old end"],
  ["new promote, then roll back eu", "old end"],
  ["old promote", "roll back us", "new end, then roll back eu", "old promote", "old end"],
];

for (const plan of plans)
  test.runIf(runsReleaseTests || plan === everydayPlan)(
    `delivers each message once through: ${plan.join("; ")}`,
    async () => {
      const net = await startPromotedNetwork(previous);
      for (const step of plan) await steps[step](net);
      await net.finish();
    },
  );

/** Leaves the previous release a topic's survey, and an index with its pages' first due times. */
async function rollBackAfterSurvey({ rollBack, calls }: PromotedNetwork): Promise<void> {
  await rollBack("eu", () => sleep(7 * minuteMs));
  expect(calls.some(({ input }) => input.Body && /\/surveys\//.test(input.Key))).toBe(true);
  expect(calls.some(({ input }) => /"firstDueAt"/.test(input.Body))).toBe(true);
}
