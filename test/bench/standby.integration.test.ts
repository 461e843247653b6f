import { expect, test } from "vitest";
import { listMissedFigures } from "../../bench/model/figures.ts";
import { modelLatency } from "../../bench/standby/latency.ts";

test("a copy lags by less than a second, and sync adds one round trip to a send", async () => {
  const figures = await modelLatency(0.1);
  expect(figures.find(({ unit }) => unit === "round trips")?.value).toBe(1);
  expect(listMissedFigures(figures)).toEqual([]);
});
