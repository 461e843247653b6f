// An end that needs several invocations. A function's call that IAM would deny fails the test.

import { expect, test } from "vitest";
import { captureMetrics } from "../../guarantees/health/account.ts";
import { minuteMs } from "../../support/durations.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { startDurableWorld } from "../repeats/durable-world.ts";
import { regions } from "../repeats/world.ts";
import { FailoverFunctions, synthesiseFailovers, waitFor } from "./constructs.ts";

const once = { lost: [], repeated: [] };

/** `us` has failed and returned, its subscriber is at `eu`, and no queue between them is idle. */
async function startBusyEnd(others: Record<string, { region: string }> = {}) {
  const input = {
    network: "shop",
    defaults: { topics: ["prices"] },
    // With a network subscription, the events from `eu` also pass its feed.
    subscriptions: { billing: { topic: "topic://prices" } },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu }, ...others },
    links: [
      { link: "us <-> eu", standby: "sync" },
      ...Object.keys(others).flatMap((broker) => [
        { link: `${broker} <-> us`, standby: "sync" },
        `${broker} <-> eu`,
      ]),
    ],
  };
  const functions = new FailoverFunctions();
  captureMetrics();
  const network = { stacks: synthesiseFailovers(input, []), functions: [] };
  const world = await startDurableWorld(network as never, { applications: functions.modules });
  await world.moveSubscriber();
  await world.publish("us", "before");
  world.aws.fail(regions.us, "error");
  await waitFor("the promotion", () => functions.listSteps().includes("eu promoted"));
  await world.moveSubscriber("eu");
  world.aws.restore(regions.us);
  const stop = world.keepAllBusy();
  return {
    ...world,
    functions,
    stop,
    hasEnded: () => functions.listSteps().includes("eu standby"),
  };
}

test("an automatic end finishes on a busy network, and status says what it waits for", async () => {
  const { admin, functions, stop, hasEnded, readSides, compare } = await startBusyEnd();
  const repairedAt = Date.now();

  await sleep(12 * minuteMs);
  const { failovers = [], outages } = await admin.status();
  const waitingFor = expect.stringMatching(/^older events of .* to pass spanmq-shop-/);
  expect(failovers.find(({ to }) => to === "eu")).toMatchObject({ ending: true, waitingFor });
  expect(outages?.[0]?.next).toContain("by itself now. The end waits for older events");
  await waitFor("the end", hasEnded, 48);
  // For docs/reference/performance.md. A trace would end among the captured metrics.
  const minutes = Math.round((Date.now() - repairedAt) / minuteMs);
  if (runsReleaseTests) process.stderr.write(`runbook: automatic: ${minutes} minutes\n`);

  await stop();
  expect(readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect(functions.errors.filter(({ broker }) => broker === "eu")).toEqual([]);
  expect(await compare()).toEqual(once);
});

test.runIf(runsReleaseTests)(
  "each check fails while a link's silences keep an end from advancing, and the end continues",
  async () => {
    const { aws, admin, functions, stop, hasEnded, compare } = await startBusyEnd({
      ap: { region: regions.ap },
    });
    const listErrors = () => functions.errors.filter(({ broker }) => broker === "eu");
    const countResults = () => functions.results.filter(({ broker }) => broker === "eu").length;
    let ticks = 0;
    aws.interfere(({ operation, input }) => {
      if (operation !== "RunSchedule" || !input.arn.includes(regions.ap)) return undefined;
      ticks += 1;
      return ticks % 7 === 0 ? "hangs" : undefined;
    });

    await sleep(60 * minuteMs);
    expect(listErrors()).toEqual([]);
    await waitFor("the error", () => listErrors().length > 0, 60);
    const results = countResults();
    await sleep(15 * minuteMs);
    expect(countResults()).toBe(results);
    for (const { message } of listErrors())
      expect(message).toMatch(/no progress for \d+ minutes, and still waits for/);
    expect((await admin.status()).outages?.[0]?.next).toContain("keeps trying to hand back");

    aws.interfere();
    await waitFor("a check without an error", () => countResults() > results, 45);
    const errors = listErrors().length;
    await waitFor("the end", hasEnded, 45);
    await stop();
    expect(await compare()).toEqual(once);
    expect(listErrors()).toHaveLength(errors);
  },
);
