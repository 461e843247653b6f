import { test } from "vitest";
import { keepInCiIf } from "../../support/release-only.ts";
import { runEdits } from "./run.ts";

test.for([
  [30, "add a queue with its functions"],
  [21, "add a topic with a subscription and a publisher"],
  [12, "delete or replace a policy during a promotion"],
] as const)(
  "with seed %i, the README's app can %s, and take a random edit",
  async ([seed, first], { skip }) => {
    keepInCiIf(seed === 21, skip);
    await runEdits(seed, 2, first);
  },
);
