import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";
import type { ControlCalls } from "../../bench/control/count-control.ts";
import type { BenchResults } from "../../bench/run.ts";

describe("control's AWS calls per destination", () => {
  let counted: readonly ControlCalls[];
  beforeAll(async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      "bench/bench.entry.ts",
      "--json",
      "--only",
      "control",
    ]);
    const { control = [] }: BenchResults = JSON.parse(stdout);
    counted = control;
  }, 600_000);

  test("do not grow from 20 to 2,000 destinations", () => {
    const scenarios = [...Map.groupBy(counted, ({ what }) => what).values()];
    expect(scenarios).toHaveLength(7);
    for (const [few, many] of scenarios) {
      expect([few?.destinations, many?.destinations]).toEqual([20, 2_000]);
      expect(few?.callsPerDestination.sum, few?.what).toBeGreaterThan(0);
      expect(many?.callsPerDestination.sum, many?.what).toBeLessThanOrEqual(
        few?.callsPerDestination.sum ?? 0,
      );
    }
  });

  test("match test/bench/README.md", async () => {
    const lines = (await readFile("test/bench/README.md", "utf8"))
      .split("\n")
      .map((line) => line.split("|").map((cell) => cell.trim()));
    for (const { what, destinations, callsPerDestination: calls } of counted) {
      const cells = lines.find(
        ([, first, second]) => first === what && second === String(destinations),
      );
      const figures = [
        calls.sqs,
        calls.sns,
        calls.dynamodb,
        calls.lambda,
        calls.sum,
        calls.readUnits,
        calls.writeUnits,
      ];
      expect(cells?.slice(3, 10), `${what}, ${destinations}`).toEqual(
        figures.map((n) => n.toFixed(2)),
      );
    }
  });
});
