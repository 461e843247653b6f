import { describe, expect, it } from "vitest";
import { checkHealth } from "../../../../core/broker/health/check.ts";
import { clearFault, getFaultStart, reportFault } from "../../../../core/broker/health/faults.ts";
import { faultRows } from "../../../../core/broker/state/rows.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";

const report = { id: "send|q", what: "cannot send", resource: "q", error: "AccessDenied: no" };

async function reportAt(seconds: readonly number[], fields = {}) {
  const stateStore = createMemoryStateStore();
  for (const at of seconds) await reportFault(stateStore, { ...report, ...fields }, at * 1_000);
  return stateStore;
}

describe("a reported fault", () => {
  it.each([
    ["one failure", [0], {}, 70, false],
    ["failures for half a minute", [0, 2, 6, 14, 30], {}, 70, false],
    ["failures for a minute", [0, 2, 6, 14, 30, 62], {}, 62, true],
    ["two failures an hour apart", [0, 3_600], {}, 3_600, false],
    ["a failure that began a minute ago", [60], { since: 0 }, 60, true],
    ["failures whose retry is not due yet", [0, 60], { retryInMs: 900_000 }, 900, true],
    ["failures whose retry succeeded", [0, 60], {}, 180, false],
  ])("%s", async (_, seconds, fields, checkedAt, isLasting) => {
    const stateStore = await reportAt(seconds, fields);
    const faults = await checkHealth({ stateStore }, checkedAt * 1_000);
    expect(faults).toMatchObject(isLasting ? [{ resource: "q", since: 0 }] : []);
  });

  it.each([
    { graceMs: 0, seconds: [100], isLasting: true },
    { graceMs: 0, seconds: [100, 160], isLasting: true },
    { graceMs: 110_000, seconds: [100, 160], isLasting: false },
    { graceMs: 110_000, seconds: [100, 160, 220], isLasting: true },
  ])("keeps its true start with a grace of $graceMs ms, reported at $seconds", async (row) => {
    const stateStore = await reportAt(row.seconds, { graceMs: row.graceMs });
    const faults = await checkHealth({ stateStore }, Math.max(...row.seconds) * 1_000);
    expect(faults.map(getFaultStart)).toEqual(row.isLasting ? [100_000] : []);
    // A reader that knows only `since` and `seenAt` must reach the same verdict.
    const stored = await faultRows(stateStore).list();
    expect(stored.map(({ value }) => value.seenAt - value.since >= 50_000)).toEqual([
      row.isLasting,
    ]);
  });

  it("is deleted once it has ended and its messages have been retried", async () => {
    const [expired, cleared] = [await reportAt([0, 60]), await reportAt([0, 60])];
    await checkHealth({ stateStore: expired }, 180_000);
    await clearFault(cleared, report.id);
    for (const stateStore of [expired, cleared]) {
      expect(await checkHealth({ stateStore }, 479_999)).toEqual([]);
      expect(await faultRows(stateStore).list()).toHaveLength(1);
      await checkHealth({ stateStore }, 480_000);
    }
    expect([await faultRows(expired).list(), await faultRows(cleared).list()]).toEqual([[], []]);
  });

  it("does not fail its reporter when the table does", async () => {
    const read = () => Promise.reject(new Error("denied"));
    expect(await reportFault({ ...createMemoryStateStore(), read }, report, 0)).toBe(false);
  });
});

it("clears a fault that is reported again at the same moment", async () => {
  const store = createMemoryStateStore();
  await reportFault(store, report, 0);
  await Promise.all([reportFault(store, report, 60_000), clearFault(store, report.id)]);
  expect(store.all("fault")).toMatchObject([{ expiresAt: 0 }]);
});
