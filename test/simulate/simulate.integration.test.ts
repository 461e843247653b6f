import { expect, test } from "vitest";
import { keepInCiIf } from "../support/release-only.ts";
import { seed } from "../support/seed.ts";
import { simulateRuns } from "./run.ts";

const seeds = Array.from({ length: 30 }, (_, index) => seed + index);

test.for(seeds)("a generated network violates no invariant with seed %i", async (at, { skip }) => {
  keepInCiIf(at < seed + 6, skip);
  expect(await simulateRuns(1, at)).toMatchObject({ broken: [], runs: 1 });
});
