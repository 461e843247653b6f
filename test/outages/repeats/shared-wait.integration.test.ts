// An end merges all durable subscriptions after one wait, and a repeated end merges the rest.

import { expect, test } from "vitest";
import { openNetwork } from "../../../admin/brokers/network.ts";
import { endPromotion } from "../../../admin/standby/end.ts";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { traceEvent } from "../trace.ts";
import { durable, reversed, startDurableWorld, triangle } from "./durable-world.ts";
import { createBodies, pair, regions } from "./world.ts";

const once = { lost: [], repeated: [] };

test("an end merges 25 subscriptions after one wait, and says what it waits for", async () => {
  const world = await startDurableWorld();
  const { admin } = world;
  const names = createBodies("extra", 24).map((name) => name.replace(" ", "-"));
  async function openAll(broker: "us" | "eu"): Promise<void> {
    const client = await world.open(broker, { clientID: "others" });
    await Promise.all(names.map((name) => client.subscribeDurable("prices", name, () => {})));
    await client.close();
  }
  await openAll("us");
  await world.failOver();
  await openAll("eu");
  await sleep(2 * minuteMs);
  const waits = new Set<string | undefined>();
  const startedAt = Date.now();

  const ending = admin.endPromotion({
    ...pair,
    onProgress: ({ waitingFor }) => waits.add(waitingFor),
  });
  await world.waitForSide("us", "detached");
  const { outages } = await admin.status();
  await ending;

  // The wait and the drains each let SQS's counts settle for two minutes.
  expect(Date.now() - startedAt).toBeLessThan(5.5 * minuteMs);
  expect([...waits]).toContainEqual(expect.stringMatching(/^older events of 25 .* to pass /));
  expect(outages?.[0]?.next).toContain("An end has begun, and waits for us to hand over");
  const sides = (await admin.listDurables()).items.map(({ broker }) => broker);
  expect(sides).toEqual(Array(25).fill("eu"));
  expect(await world.compare()).toEqual(once);
});

test.runIf(runsReleaseTests).for([
  { traffic: "quiet", maxMinutes: 10 },
  { traffic: "busy", maxMinutes: 30 },
])("an end on a $traffic network takes no longer than the runbook says", async (row) => {
  const input = {
    defaults: { topics: ["prices"] },
    // With a network subscription, the events from `eu` also pass its feed.
    subscriptions: { billing: { topic: "topic://prices" } },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  const world = await startDurableWorld({ ...prepareNetwork(input, [], 60), functions: [] });
  await world.failOver();
  const stop = row.traffic === "busy" ? world.keepAllBusy() : undefined;
  const startedAt = Date.now();

  await world.admin.endPromotion(pair);

  const tookMs = Date.now() - startedAt;
  traceEvent(`runbook: ${row.traffic}: ${Math.round(tookMs / 1_000)} s`);
  await stop?.();
  expect(tookMs).toBeLessThan(row.maxMinutes * minuteMs);
  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect(await world.compare()).toEqual(once);
});

test("a second end, which status advises, merges what a lost third broker has held up", async () => {
  const world = await startDurableWorld(triangle());
  const { aws, admin } = world;
  await world.failOver();
  aws.fail(regions.ap, "error");
  await sleep(2 * minuteMs);
  const warnings: string[] = [];
  await admin.endPromotion({
    ...pair,
    onProgress: ({ warning }) => warning && warnings.push(warning),
  });
  expect(world.readSides()).toEqual({ us: "collecting", eu: "collecting" });
  expect(warnings.join()).toContain("spanmq promote --end --from us --to eu");
  aws.restore(regions.ap);
  await sleep(3 * minuteMs);
  await world.publish("us", "after");

  const { problems } = await admin.status();
  const advice = problems.find(({ message }) => message.includes("Its subscriber is now at eu"));
  expect(advice?.command).toEqual(["promote", "--end", "--from", "us", "--to", "eu"]);
  // Without a subscriber, nothing shows which side is in use.
  await world.moveSubscriber();
  await admin.endPromotion(pair);
  expect(world.readSides()).toEqual({ us: "collecting", eu: "collecting" });
  await world.moveSubscriber("eu");
  await admin.endPromotion(pair);

  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect(await world.compare()).toEqual(once);
});

type World = Awaited<ReturnType<typeof startDurableWorld>>;

/** Stops an end once it has reported `wait`, and returns the stages that it has passed. */
async function interruptEnd(
  { aws }: World,
  wait: RegExp,
  passedStages: Record<string, number> = {},
  brokers = ["us", "eu"],
) {
  const network = await openNetwork({ network: "shop", brokers: brokers.map(aws.locate) });
  const stopping = new AbortController();
  const waits: string[] = [];
  const ending = endPromotion(network, {
    ...pair,
    passedStages,
    signal: stopping.signal,
    onProgress({ waitingFor = "" }) {
      waits.push(waitingFor);
      if (wait.test(waitingFor)) stopping.abort();
    },
  });
  await expect(ending).rejects.toMatchObject({ code: "ABORTED" });
  return { passedStages, waits, hasWaited: waits.some((text) => text.startsWith("older events")) };
}

test("an end skips the passed stages only for the sides that they were passed for", async () => {
  const world = await startDurableWorld();
  for (const broker of ["us", "eu"] as const) {
    const client = await world.open(broker, { clientID: "other" });
    await client.subscribeDurable("prices", "reader", () => {});
    await client.close();
  }
  await world.failOver();
  const { passedStages, hasWaited } = await interruptEnd(world, /to hand over/);
  // A drain would have removed this side too.
  await world.admin.deleteDurable({ broker: "us", clientID: "other", subscriptionName: "reader" });
  const resume = async () =>
    (await interruptEnd(world, /^older events|to hand over/, { ...passedStages })).hasWaited;
  expect([hasWaited, await resume()]).toEqual([true, false]);

  await world.moveSubscriber();
  await world.admin.deleteDurable({ broker: "eu", ...durable });
  await world.moveSubscriber("eu");

  expect(await resume()).toBe(true);
  expect(world.readSides()).toEqual({ us: "collecting", eu: "collecting" });
});

test("an end keeps the stages that it has passed at a third broker", async () => {
  const input = {
    defaults: { topics: ["prices"] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu }, ap: { region: regions.ap } },
    links: [
      { link: "us <-> eu", standby: "sync" },
      { link: "eu -> ap", networkTTL: 2, excludedDestinations: ["queue://>"] },
      { link: "ap -> us", networkTTL: 2 },
    ],
  };
  const world = await startDurableWorld({ ...prepareNetwork(input, [], 60), functions: [] });
  await world.failOver();
  const { cloud, deleteDelaysMs } = world.aws;
  const atThird = "spanmq-shop-ap-in-eu";
  for (const arn of cloud.queues.arns())
    if (arn.includes(atThird) || arn.includes("shop-us-in-ap")) deleteDelaysMs.set(arn, 15_000);
  const stop = world.keepBusy("eu");
  const passedStages = {};
  async function hasWaitedAtThird(): Promise<boolean> {
    const { waits } = await interruptEnd(world, /shop-us-in-ap/, passedStages, ["us", "eu", "ap"]);
    return waits.join().includes(atThird);
  }

  expect([await hasWaitedAtThird(), await hasWaitedAtThird()]).toEqual([true, false]);

  await stop();
});

test.for([
  ["restarts", "a whole", "eu"],
  ["subscribes again", "a whole", "eu"],
  ["starts half an hour later", "an interrupted", "us"],
  ["follows a planned failback", "an interrupted", "us"],
] as const)(
  "a subscriber that %s after %s end is served at %s",
  async ([step, end, broker], { skip }) => {
    keepInCiIf(step === "follows a planned failback", skip);
    const world = await startDurableWorld();
    const { admin } = world;
    await world.failOver();
    await (end === "a whole" ? admin.endPromotion(pair) : interruptEnd(world, /^older events/));
    await world.moveSubscriber();

    if (step === "subscribes again") await admin.deleteDurable({ broker, ...durable });
    if (step === "starts half an hour later") await sleep(30 * minuteMs);
    if (step === "follows a planned failback") await admin.promote({ ...reversed, planned: true });
    await world.moveSubscriber(broker);
    await world.publish("us", "after");

    // The primary's side holds the outage's events until a merge.
    const repeated = step === "starts half an hour later" ? world.published.slice(0, 6) : [];
    expect(await world.compare()).toEqual({ lost: [], repeated });
  },
);

test("a lost third broker holds up only the subscriptions whose events it can send", async () => {
  const input = {
    defaults: { topics: ["prices", "news"] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu }, ap: { region: regions.ap } },
    links: [
      { link: "us <-> eu", standby: "sync" },
      { link: "ap -> us", excludedDestinations: ["topic://prices"] },
    ],
  };
  const world = await startDurableWorld({ ...prepareNetwork(input, [], 60), functions: [] });
  const { aws, admin } = world;
  for (const broker of ["us", "eu"] as const) {
    const client = await world.open(broker, { clientID: "other" });
    await client.subscribeDurable("news", "reader", () => {});
    await client.close();
  }
  await world.failOver();
  aws.fail(regions.ap, "error");
  await sleep(2 * minuteMs);

  await admin.endPromotion(pair);

  const { items } = await admin.listDurables();
  expect(items.filter(({ broker }) => broker === "us")).toMatchObject([
    { destination: "topic://news" },
  ]);
  expect(await world.compare()).toEqual(once);
});
