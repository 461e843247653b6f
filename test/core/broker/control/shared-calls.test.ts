import { expect, test, vi } from "vitest";
import { withSharedCalls } from "../../../../core/broker/control/shared-calls.ts";
import { demandRootRow, leaseRows } from "../../../../core/broker/state/rows.ts";
import { createControlHarness } from "../../../support/control-harness.ts";

async function createBumper() {
  const { ports } = await createControlHarness({});
  const readBuckets = async () => (await demandRootRow(ports.stateStore).read())?.value.buckets;
  const write = vi.spyOn(ports.stateStore, "write");
  const { bumpBucket } = withSharedCalls(ports);
  return { bump: async (bucket: string) => bumpBucket?.(bucket), readBuckets, write };
}

test("bumps that start together share a write, and one that starts during it waits", async () => {
  const { bump, readBuckets, write } = await createBumper();

  const together = ["00", "01", "00"].map(bump);
  await Promise.resolve();
  await Promise.all([...together, bump("02")]);

  expect(await readBuckets()).toEqual({ "00": 2, "01": 1, "02": 1 });
  expect(write).toHaveBeenCalledTimes(2);
});

test("a failed write fails each of its bumps, and no later one", async () => {
  const { bump, readBuckets, write } = await createBumper();
  write.mockRejectedValueOnce(new Error("throttled"));

  const results = await Promise.allSettled(["00", "01"].map(bump));
  await bump("02");

  expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  expect(await readBuckets()).toEqual({ "02": 1 });
});

test.for([
  [3, "fulfilled"],
  [4, "rejected"],
] as const)("a bump that meets %i conflicts is %s", async ([conflicts, status]) => {
  const { bump, write } = await createBumper();
  for (let index = 0; index < conflicts; index++) write.mockResolvedValueOnce("conflict");

  expect(await Promise.allSettled([bump("00")])).toMatchObject([{ status }]);
});

test("equal reads share a call, but never one that began before them", async () => {
  const { ports } = await createControlHarness({});
  const list = vi.spyOn(ports.stateStore, "list");
  const earlier = Promise.withResolvers<never[]>();
  list.mockReturnValueOnce(earlier.promise);
  const leases = leaseRows(withSharedCalls(ports).stateStore);

  const together = [leases.list(), leases.list()];
  await leaseRows(ports.stateStore).write("new", { until: 1 }, undefined);
  const later = leases.list();
  earlier.resolve([]);

  expect(await Promise.all([...together, later])).toMatchObject([[], [], [{ id: "new" }]]);
  expect(list).toHaveBeenCalledTimes(2);
});

test("a failed read fails only its own callers", async () => {
  const { ports } = await createControlHarness({});
  vi.spyOn(ports.stateStore, "read").mockRejectedValueOnce(new Error("throttled"));
  const leases = leaseRows(withSharedCalls(ports).stateStore);

  const results = await Promise.allSettled([leases.read("a"), leases.read("b")]);

  expect(results.map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
});
