import { expect, test } from "vitest";
import { brokerId } from "../../../core/ids.ts";
import { decideLease, getLeaseMs } from "../../../core/ownership/owner-lease.ts";

const self = { consumer: "self", broker: brokerId("us"), host: "host", priority: 1 };
const other = { ...self, consumer: "other", until: 1 };

test.for([
  ["takes a free lease", undefined, "write"],
  ["takes an expired lease of a higher priority", { ...other, priority: 2, until: 0 }, "write"],
  ["takes a lease of a lower priority", { ...other, priority: 0 }, "write"],
  ["leaves a lease of the same priority", other, "stand-by"],
  ["leaves a lease of a higher priority", { ...other, priority: 2 }, "stand-by"],
  ["keeps its recent lease", { ...self, until: 20_001 }, "keep"],
  ["renews its lease after a third of its time", { ...self, until: 20_000 }, "write"],
] as const)("an exclusive consumer %s", ([, stored, decision]) => {
  expect(decideLease(stored, self, 30_000, 0)).toBe(decision);
});

test("a lease follows the visibility timeout between 10 and 60 seconds", () => {
  expect([1, 30, 900].map(getLeaseMs)).toEqual([10_000, 30_000, 60_000]);
});
