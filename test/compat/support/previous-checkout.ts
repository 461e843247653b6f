import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach } from "vitest";
import { extractRelease, hasCommit, latestVersion, releases } from "../../support/release.ts";

/** Extracts the previous release for a test file, and returns its folder. A shallow clone skips the file. */
export function usePreviousCheckout(): string {
  const commit = releases[latestVersion];
  const hasHistory = hasCommit(commit);
  const checkout = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
  beforeAll(() => {
    if (hasHistory) extractRelease(commit, checkout);
  });
  beforeEach(({ skip }) => {
    skip(!hasHistory, `The git history does not contain the release, commit ${commit}.`);
  });
  afterAll(() => rmSync(checkout, { recursive: true }));
  return checkout;
}
