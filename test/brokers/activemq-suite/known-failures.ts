export interface KnownDifference {
  /** Words from the one line of `docs/reference/differences.md` that explains these failures. */
  readonly documentedAs: string;
  /** These tests fail in every run. */
  readonly fails?: readonly string[];
  /** These tests pass in some runs. */
  readonly varies?: readonly string[];
}

/** A failure of any other test through the gateway is a regression. */
export const knownDifferences: readonly KnownDifference[] = [];

export function findDifference(testName: string): KnownDifference | undefined {
  return knownDifferences.find(({ fails = [], varies = [] }) =>
    [...fails, ...varies].includes(testName),
  );
}
