import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import type { BenchResults } from "../../bench/run.ts";

test("reports local latency during an outage and the time to catch up", async () => {
  const args = ["bench/bench.entry.ts", "--json", "--messages", "40", "--only", "outage"];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  const { outage }: BenchResults = JSON.parse(stdout);
  const figure = expect.any(Number);
  expect(outage).toEqual({
    healthyQueue: {
      messages: 10,
      rounds: figure,
      undisturbedMs: figure,
      hangingMs: figure,
      ratio: figure,
      ratios: expect.any(Array),
    },
    catchUp: { messages: 40, seconds: figure },
  });
}, 240_000);
