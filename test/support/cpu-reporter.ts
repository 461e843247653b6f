import type { Reporter, TestCase, TestModule } from "vitest/node";

const listedFiles = 10;
const heavyTestSeconds = 3;

/**
 * Prints each heavy test, and the files that took longest, with the CPU time that `measure-cpu.ts`
 * has recorded. `.ci/run` sorts both kinds of line by their second word.
 */
export class CpuReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const line of [...describeHeavyTests(modules), ...describeSlowFiles(modules)]) {
      process.stdout.write(`${line}\n`);
    }
  }
}

function describeHeavyTests(modules: readonly TestModule[]): string[] {
  return modules
    .flatMap((module) => [...module.children.allTests()])
    .filter((test) => getCpuSeconds(test) > heavyTestSeconds)
    .toSorted((a, b) => getCpuSeconds(b) - getCpuSeconds(a))
    .map((test) => {
      const place = `${test.module.relativeModuleId} > ${test.fullName}`;
      return `heavy: ${getCpuSeconds(test).toFixed(0)} s of CPU: ${place}`;
    });
}

function describeSlowFiles(modules: readonly TestModule[]): string[] {
  return modules
    .filter((module) => getSeconds(module) >= 1 && module.meta().cpuSeconds !== undefined)
    .toSorted((a, b) => getSeconds(b) - getSeconds(a))
    .slice(0, listedFiles)
    .map((module) => {
      const times = `${getSeconds(module).toFixed(0)} s, with ${getCpuSeconds(module).toFixed(0)} s of CPU`;
      return `slow: ${times}: ${module.relativeModuleId}`;
    });
}

function getCpuSeconds(task: TestCase | TestModule): number {
  return task.meta().cpuSeconds ?? 0;
}

function getSeconds(module: TestModule): number {
  const { collectDuration, duration } = module.diagnostic();
  return (collectDuration + duration) / 1_000;
}
