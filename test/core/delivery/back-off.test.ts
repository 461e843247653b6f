import { expect, test } from "vitest";
import { getBackOffSeconds, getMaxBackOffMs } from "../../../core/delivery/back-off.ts";

test.for([
  { receives: 0, limit: 1_000, seconds: 2 },
  { receives: 2, limit: 1_000, seconds: 4 },
  { receives: 820, limit: 1_000, seconds: 55 },
  { receives: 821, limit: 1_000, seconds: 110 },
  { receives: 1_000, limit: 1_000, seconds: 1_800 },
  { receives: 820, limit: Infinity, seconds: 55 },
  { receives: 5_000, limit: Infinity, seconds: 1_800 },
  { receives: 120, limit: 300, seconds: 55 },
  { receives: 130, limit: 300, seconds: 1_800 },
  { receives: 10, limit: 100, seconds: 1_024 },
  { receives: 10, limit: 0, seconds: 1_024 },
])("receive $receives of $limit is retried after $seconds s", ({ receives, limit, seconds }) => {
  expect(getBackOffSeconds(receives, limit)).toBe(seconds);
});

test("a message is retried twice in two minutes throughout an outage of 12 hours", () => {
  expect(getMaxBackOffMs(12 * 3_600_000)).toBeLessThan(60_000);
  let outageMs = 0;
  for (let receives = 1; receives <= 1_000; receives += 1) {
    const delayMs = 1_000 * getBackOffSeconds(receives);
    expect(delayMs).toBeLessThanOrEqual(getMaxBackOffMs(outageMs));
    outageMs += delayMs;
  }
});

test.for([180, 300, 1_000])("a limit of %i receives lasts for over three days", (limit) => {
  const delays = Array.from({ length: limit }, (_, index) => getBackOffSeconds(index + 1, limit));
  expect(delays.reduce((sum, seconds) => sum + seconds)).toBeGreaterThan(3 * 86_400);
});
