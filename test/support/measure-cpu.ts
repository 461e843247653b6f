// vitest.config.ts runs this file before each test file. `CpuReporter` prints the results.
import { existsSync, readFileSync } from "node:fs";
import { afterAll, aroundEach, type TaskMeta } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    cpuSeconds?: number;
  }
}

const startSeconds = readCpuSeconds();
const runningTests = new Set<TaskMeta>();
let chargedSeconds = startSeconds;

aroundEach(async (runTest, { task }) => {
  chargeRunningTests();
  runningTests.add(task.meta);
  await runTest();
  chargeRunningTests();
  runningTests.delete(task.meta);
});

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires the context to be destructured.
afterAll(({}, file) => {
  file.meta.cpuSeconds = readCpuSeconds() - startSeconds;
});

/** Divides the CPU time since the last call equally among the tests that ran at the same time. */
function chargeRunningTests(): void {
  const seconds = readCpuSeconds();
  for (const meta of runningTests) {
    meta.cpuSeconds = (meta.cpuSeconds ?? 0) + (seconds - chargedSeconds) / runningTests.size;
  }
  chargedSeconds = seconds;
}

/** Returns this process's CPU time. On Linux, it adds that of the children that have ended. */
function readCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const stat = existsSync("/proc/self/stat") ? readFileSync("/proc/self/stat", "utf8") : "";
  // `cutime` and `cstime` count hundredths of a second. The process's name can contain spaces.
  const [childUser = 0, childSystem = 0] = stat
    .replace(/.*\) /, "")
    .split(" ")
    .slice(13, 15)
    .map(Number);
  return (user + system) / 1e6 + (childUser + childSystem) / 100;
}
