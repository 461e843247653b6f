import { expect, test } from "vitest";
import { toArtemisFigures, toSqsFigures } from "../../bench/bridge/figures.ts";
import type { Result } from "../../bench/bridge/measure.ts";
import { warmUp } from "../../bench/bridge/warm-up.ts";
import { listMissedFigures } from "../../bench/model/figures.ts";

function aResult(messagesPerSecond: number, bridge: number, fields?: Partial<Result>): Result {
  return {
    messagesPerSecond,
    cpuMicroseconds: { bridge, source: 20, target: 10, total: bridge + 30 },
    rounds: [],
    warmUp: { rounds: 3, isComplete: true },
    processes: 1,
    peakMegabytes: 150,
    ...fields,
  };
}

test.for([
  ["runs its minimum although no compiler is busy", [], 5, true],
  ["outlasts a pause of the compilers", [0.4, 0.4, 0.4, 0, 0, 0.2], 9, true],
  ["gives up if the compilers stay busy", Array<number>(100).fill(0.4), 55, false],
] as const)("the warm-up %s", async ([, shares, rounds, isComplete]) => {
  const remaining = [...shares];
  const result = await warmUp(5, async () => ({ compilerShare: remaining.shift() ?? 0 }));
  expect(result).toEqual({ rounds, isComplete });
});

test("compares the rate with the fastest Camel, and CPU with the most efficient one", () => {
  const peers = [aResult(20_000, 90), aResult(15_000, 80)];
  const figures = toSqsFigures("SQS", aResult(4_000, 500), aResult(30_000, 100), peers);
  expect(listMissedFigures(figures, "goal")).toEqual([
    expect.stringContaining("fastest peer: 0.2 times"),
    expect.stringContaining("most efficient peer: 0.16 times"),
  ]);
});

test("counts the brokers' CPU beside the core bridge, and marks an incomplete warm-up", () => {
  const core = aResult(40_000, 0, { warmUp: { rounds: 70, isComplete: false } });
  const [ratio, ours, peer] = toArtemisFigures("Artemis", aResult(10_000, 100), [core]);
  expect([ratio?.value, ours?.value, peer?.value]).toEqual([0.25, 130, 30]);
  expect(ratio?.what).toContain("warm-up incomplete");
});
