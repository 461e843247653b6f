import type { TestResult } from "./run-tests.ts";

export interface KnownDifference {
  /** Words from the one line of `docs/reference/differences.md` that explains these failures. */
  readonly documentedAs: string;
  /** Matches their errors, so that a listed test that fails in another way is a regression. */
  readonly symptom: RegExp;
  /** These tests fail in every run. */
  readonly fails?: readonly string[];
  /** These tests pass in some runs. */
  readonly varies?: readonly string[];
}

/** Any other failure through the gateway is a regression. */
export const knownDifferences: readonly KnownDifference[] = [];

/** Returns the documented difference that explains a failure. */
export function findDifference({ name, error }: TestResult): KnownDifference | undefined {
  if (error === undefined) return undefined;
  return knownDifferences.find(
    (difference) => listTests(difference).includes(name) && difference.symptom.test(error),
  );
}

export function listTests({ fails = [], varies = [] }: KnownDifference): string[] {
  return [...fails, ...varies];
}
