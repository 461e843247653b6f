import { beforeAll, expect, test } from "vitest";
import { applyPatch, listFaults } from "./fault.ts";
import { findMissingTests } from "./list-tests.ts";

let missing: string[];
beforeAll(async () => {
  missing = (await findMissingTests(listFaults())).map(({ name }) => name);
});

test.for(listFaults())("$name applies and names an existing test", async (fault) => {
  await applyPatch(fault, ".", "--check");
  expect(missing, `${fault.file} has no test "${fault.test}"`).not.toContain(fault.name);
});

/** These delivery bugs would lose, duplicate, reorder or strand messages. Each needs a patch. */
test.for([
  { fault: "settle before sending", patch: "settle-before-hand-over" },
  { fault: "no settle", patch: "no-settle" },
  { fault: "claim key without scope", patch: "claim-key-without-scope" },
  { fault: "claim key without visit", patch: "claim-key-without-path" },
  { fault: "drop on a claim whatever its age or owner", patch: "drop-whatever-its-age" },
  { fault: "take-over without compare-and-set", patch: "take-over-without-compare" },
  { fault: "new plan after a time-out", patch: "new-plan-after-a-time-out" },
  { fault: "release after a time-out", patch: "release-after-a-time-out" },
  { fault: "delete before sending in DUPLICATES_OK", patch: "delete-before-hand-over" },
  { fault: "deduplication id = message id", patch: "deduplication-id-is-message-id" },
  { fault: "two messages of one group in one batch call", patch: "two-of-a-group-in-one-call" },
  { fault: "hop test on path length", patch: "hop-test-on-path-length" },
  { fault: "lease by table TTL", patch: "lease-by-table-ttl" },
  { fault: "cursor not atomic", patch: "cursor-not-atomic" },
  { fault: "backlog mark cleared without the counter", patch: "cleared-without-the-counter" },
])("has a patch for: $fault", ({ patch }) => {
  expect(listFaults().map(({ name }) => name)).toContain(patch);
});
