import { describe, expect, test } from "vitest";
import { seed } from "../support/seed.ts";
import { simulateRuns } from "./run.ts";

describe(`random scenarios on random networks, seed ${seed}`, () => {
  test("give the same report for the same seed", async () => {
    const [original, repeat] = [await simulateRuns(2, seed), await simulateRuns(2, seed)];
    expect(repeat).toEqual(original);
  });
});

test("a handover whose count falls once takes longer than ten minutes, and then ends", async () => {
  expect((await simulateRuns(1, 793128)).broken).toEqual([]);
});

test("a stalled link takes its messages again once its breaker has closed", async () => {
  expect((await simulateRuns(1, 59463)).broken).toEqual([]);
});

test("a ring of brokers forgets the selector of a subscriber that has left", async () => {
  expect((await simulateRuns(1, 108302)).broken).toEqual([]);
});
