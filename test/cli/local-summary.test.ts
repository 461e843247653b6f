import { expect, test } from "vitest";
import { formatSummary } from "../../cli/local/summary.ts";

const summary = { network: "n", brokers: [], standIns: [], protected: [], environment: {} };

test("says that atomic commits are on only if the gateways have a table", () => {
  expect(formatSummary(summary, "once")).toContain("Atomic commits are on, with table once.");
  expect(formatSummary(summary)).not.toContain("Atomic");
});
