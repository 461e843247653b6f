import type { Reporter, TestModule } from "vitest/node";

const maxErrorLength = 1_500;

interface Failure {
  readonly place: string;
  readonly errors: readonly { readonly message?: string }[];
}

/**
 * Prints one line for each failure and for each reason to skip, then `N passed, N failed, N skipped`
 * as the last line of the run. A todo counts as skipped.
 */
export class ClosingLineReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: Failure["errors"]): void {
    const results = modules.flatMap((module) =>
      [...module.children.allTests()].map((test) => test.result()),
    );
    const passed = results.filter(({ state }) => state === "passed");
    const skipped = results.filter((result) => result.state === "skipped");
    const failures = [
      ...modules.flatMap(listFailures),
      ...unhandledErrors.map((error) => ({ place: "outside any test", errors: [error] })),
    ];
    const reasons = skipped.flatMap(({ note }) => note ?? []);
    const lines = [
      ...failures.map(describeFailure),
      ...[...Map.groupBy(reasons, (reason) => reason)].map(
        ([reason, { length }]) => `${length} skipped: ${reason}`,
      ),
      `${passed.length} passed, ${failures.length} failed, ${skipped.length} skipped`,
    ];
    process.stdout.write(`${lines.join("\n")}\n`);
  }
}

/** Errors in imports and hooks stop tests from running, so each is a failure too. */
function listFailures(module: TestModule): Failure[] {
  const file = module.relativeModuleId;
  const outsideTests = [module, ...module.children.allSuites()].flatMap((each) => each.errors());
  const failedTests = [...module.children.allTests()].filter((test) =>
    ["failed", "pending"].includes(test.result().state),
  );
  return [
    ...outsideTests.map((error) => ({ place: file, errors: [error] })),
    ...failedTests.map((test) => ({
      place: `${file} > ${test.fullName}`,
      errors: test.result().errors ?? [],
    })),
  ];
}

/** `.ci/run` repeats these lines at its end, because a CI log may keep only that part. */
function describeFailure({ place, errors }: Failure): string {
  const texts = errors.map(({ message = "" }) => message.slice(0, maxErrorLength));
  return `failure: ${place}: ${texts.join("; ")}`.replaceAll(/\s+/g, " ");
}
