// Breaks each dependency of a broker, a link and a deployed bridge in turn. The real functions,
// admin API and stacks run on a virtual clock.
import { describe, expect, it } from "vitest";
import { createFaultGauge } from "../../functions/telemetry/health.ts";
import { breaksDeadLetters, dependencies } from "./health/dependencies.ts";
import { startHealthNetwork } from "./health/network.ts";

const second = 1_000;
const minute = 60 * second;

describe("a dependency that stays broken", () => {
  it.each(dependencies)("$title", async ({ interference, cause, isCold }) => {
    const network = await startHealthNetwork();
    if (isCold) network.restartFunctions();
    const interferences = network.interfere(interference);
    await network.runTraffic(3 * minute);

    expect(interferences()).toBeGreaterThan(0);
    for (const minutes of [3, 4, 5]) {
      if (minutes > 3) await network.run(minute);
      expect(await network.listErrors(), `after ${minutes} minutes`).toContainEqual(
        expect.stringMatching(cause),
      );
      expect(network.listBreachedMetrics(), `after ${minutes} minutes`).not.toEqual([]);
    }
    expect(network.listAlarms()).not.toEqual([]);

    network.interfere();
    await network.recover();
    expect(await network.listLost()).toEqual([]);
    expect(await network.listErrors()).toEqual([]);
    expect(network.listBreachedMetrics()).toEqual([]);
  });
});

describe("a dependency that fails for 20 seconds", () => {
  const brief = dependencies.filter(({ title }) => title.endsWith("throttled"));
  it.each(brief)("$title", async ({ interference, isCold }) => {
    const network = await startHealthNetwork();
    if (isCold) network.restartFunctions();
    network.interfere(interference);
    await network.runTraffic(20 * second);
    // A failed read of `status` itself, and a topic that loses messages now, are errors at once.
    const errors = await network.listErrors();
    expect(errors.filter((error) => !/unreachable|misses the messages/.test(error))).toEqual([]);

    network.interfere();
    for (let elapsed = 0; elapsed < 4 * minute; elapsed += 40 * second) {
      await network.run(40 * second);
      expect([...(await network.listErrors()), ...network.listAlarms()]).toEqual([]);
    }
    expect(await network.listLost()).toEqual([]);
  });
});

it("reports nothing while every dependency works", async () => {
  const network = await startHealthNetwork();
  await network.runTraffic(3 * minute);
  expect(network.listMissing()).toEqual([]);
  expect(await network.listErrors()).toEqual([]);
  expect(network.listBreachedMetrics()).toEqual([]);
  expect(network.listFaultWrites()).toEqual([]);
});

it("delivers a topic message that SNS may not send to the peer's inbound queue", async () => {
  const network = await startHealthNetwork();
  network.rejectSnsDeliveries();
  await network.runTraffic(3 * minute);
  expect(network.listMissing()).toEqual([]);
});

it.each(breaksDeadLetters)("keeps a dead letter while $title", async ({ interference, cause }) => {
  const network = await startHealthNetwork();
  network.interfere(interference);
  network.send("not.creatable");
  await network.run(3 * minute);
  expect(await network.listErrors()).toContainEqual(expect.stringMatching(cause));
  expect(network.listBreachedMetrics()).not.toEqual([]);

  network.interfere();
  await network.run(4 * minute);
  expect(await network.listErrors()).toEqual([expect.stringMatching(/^Dead-letter.* 1 message/)]);
});

it("does not let another network's broker of the same name move the alarm", async () => {
  const network = await startHealthNetwork();
  createFaultGauge({ network: "other", broker: "us" }, true)(1);
  expect(network.listBreachedMetrics()).toEqual([]);
  createFaultGauge({ network: "n", broker: "us" }, true)(1);
  expect(network.listBreachedMetrics()).toEqual([expect.stringContaining("us of network n")]);
});
