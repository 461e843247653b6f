// Breaks each dependency of a broker, a link and a deployed bridge in turn. The real functions,
// admin API and stacks run on a virtual clock. health-variants.release.test.ts has each dependency's
// further ways to fail.

import { describe, expect, it } from "vitest";
import { createFaultGauge } from "../../functions/telemetry/health.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { breaksDeadLetters, breaksScheduling, dependencies } from "./health/dependencies.ts";
import { expectReportedUntilRepaired } from "./health/lasting-fault.ts";
import { startHealthNetwork } from "./health/network.ts";

describe("a dependency that stays broken", () => {
  const rows = dependencies.filter(({ isVariant }) => !isVariant);
  it.for(rows)("$title", (row, { skip }) => {
    keepInCiIf(rows.indexOf(row) % 2 === 0, skip);
    return expectReportedUntilRepaired(row);
  });
});

it("reports the messages that a deleted SNS subscription has missed, and restores it", async () => {
  const network = await startHealthNetwork();
  await network.run(8 * minuteMs);
  network.deleteSubscriptions("prices");
  await network.run(3 * minuteMs);
  expect(await network.listErrors()).toEqual([expect.stringMatching(/lost the SNS.*prices/)]);
  expect(network.listAlarms()).not.toEqual([]);
  await network.runTraffic(3 * minuteMs);
  expect(network.listMissing()).toEqual([]);
});

it("reports nothing while every dependency works", async () => {
  const network = await startHealthNetwork();
  await network.runTraffic(3 * minuteMs);
  expect(network.listMissing()).toEqual([]);
  expect(await network.listErrors()).toEqual([]);
  expect(network.listBreachedMetrics()).toEqual([]);
  expect(network.listFaultWrites()).toEqual([]);
});

it("delivers a topic message that SNS may not send to the peer's inbound queue", async () => {
  const network = await startHealthNetwork();
  network.rejectSnsDeliveries();
  await network.runTraffic(3 * minuteMs);
  expect(network.listMissing()).toEqual([]);
});

it.each(breaksDeadLetters)("keeps a dead letter while $title", async ({ interference, cause }) => {
  const network = await startHealthNetwork();
  network.interfere(interference);
  network.send("not.creatable");
  await network.run(3 * minuteMs);
  expect(await network.listErrors()).toContainEqual(expect.stringMatching(cause));
  expect(network.listBreachedMetrics()).not.toEqual([]);

  network.interfere();
  await network.run(4 * minuteMs);
  expect(await network.listErrors()).toEqual([expect.stringMatching(/^Dead-letter.* 1 message/)]);
});

it.each(breaksScheduling)("warns before it is late if $title", async (dependency) => {
  const { interference, cause, delayMinutes } = dependency;
  const network = await startHealthNetwork();
  network.interfere(interference);
  network.send("reminder", "queue://local", delayMinutes * minuteMs);
  await network.run((delayMinutes - 6) * minuteMs);
  expect(await network.listErrors()).toContainEqual(expect.stringMatching(cause));
  expect(network.listBreachedMetrics()).not.toEqual([]);

  network.interfere();
  await network.run(6 * minuteMs - 1_000);
  expect(network.isQueued("local", "reminder")).toBe(false);
  await network.run(3_000);
  expect(network.isQueued("local", "reminder")).toBe(true);
  expect(await network.listErrors()).toEqual([]);
});

it("reports a write budget that cannot be updated, and keeps the scheduled message", async () => {
  const network = await startHealthNetwork();
  const denial = Object.assign(new Error("no budget"), { name: "AccessDeniedException" });
  network.interfere(({ operation, input }) =>
    operation === "UpdateItem" && input.Key.pk.S.endsWith("scheduled-writes") ? denial : undefined,
  );
  network.send("reminder", "queue://local", 20 * minuteMs);
  await network.run(4 * minuteMs);
  expect(await network.listErrors()).toContainEqual(expect.stringContaining("no budget"));
  network.interfere();
  await network.run(16 * minuteMs + 2_000);
  expect(network.isQueued("local", "reminder")).toBe(true);
});

it("does not let another network's broker of the same name move the alarm", async () => {
  const network = await startHealthNetwork();
  createFaultGauge({ network: "other", broker: "us" }, true)(1);
  expect(network.listBreachedMetrics()).toEqual([]);
  createFaultGauge({ network: "n", broker: "us" }, true)(1);
  expect(network.listBreachedMetrics()).toEqual([expect.stringContaining("us of network n")]);
});
