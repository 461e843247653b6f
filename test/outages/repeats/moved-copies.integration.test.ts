// A move gives the target's standby a copy of each event, for that one subscription.

import { expect, test } from "vitest";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { dayMs, minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { skipTime, sleep } from "../../support/virtual-aws/running-clock.ts";
import { durable, reversed, startAtStandby, startDurableWorld, triangle } from "./durable-world.ts";
import { createBodies, pair, regions, startWorld } from "./world.ts";

type World = Awaited<ReturnType<typeof startDurableWorld>>;

const once = { lost: [], repeated: [] };
const back = { ...reversed, ...durable };

/** The subscription is at `eu`, with events of both brokers that nobody has handled. */
async function startWithBacklog(): Promise<World> {
  const world = await startAtStandby();
  await world.publish("eu", "backlog of eu");
  await world.publish("us", "backlog of us");
  return world;
}

async function loseUs(world: World): Promise<void> {
  await sleep(minuteMs);
  world.aws.fail(regions.us, "error");
  await world.moveSubscriber();
  await world.admin.promote(pair);
  await world.moveSubscriber("eu");
}

test("a promotion recovers moved events, and its end does not repeat them", async () => {
  const world = await startWithBacklog();

  expect(await world.admin.moveDurable(back)).toEqual({ moved: 6 });
  await loseUs(world);
  expect(await world.compare()).toEqual(once);

  world.aws.restore(regions.us);
  await sleep(3 * minuteMs);
  await world.admin.endPromotion(pair);
  expect(await world.compare()).toEqual(once);
});

test("a promotion repeats no moved event that has been handled", async () => {
  const world = await startWithBacklog();
  await world.admin.moveDurable(back);
  await world.moveSubscriber("us");

  await loseUs(world);

  expect(await world.compare()).toEqual(once);
});

test("a promotion repeats no moved event if the source is lost before the move has deleted it", async () => {
  const world = await startWithBacklog();
  const interruption = new AbortController();
  const onProgress = ({ moved }: { moved: number }) => moved === 6 && interruption.abort();
  await sleep(minuteMs);
  const { signal } = interruption;
  await expect(world.admin.moveDurable({ ...back, signal, onProgress })).rejects.toThrow();

  world.aws.fail(regions.eu, "error");
  await world.admin.promote(reversed);
  await world.moveSubscriber("us");

  expect(await world.compare()).toEqual(once);
});

test("a promotion repeats no handled event that reached the move's source over a link", async () => {
  const world = await startDurableWorld(triangle());
  await world.moveSubscriber();
  await sleep(2 * minuteMs);
  await (await world.open("ap")).publish("prices", "of ap");
  await sleep(minuteMs);
  expect(await world.admin.moveDurable({ ...pair, ...durable })).toEqual({ moved: 1 });
  await world.moveSubscriber("eu");
  await world.moveSubscriber();
  await sleep(minuteMs);

  world.aws.fail(regions.eu, "error");
  await world.admin.promote(reversed);
  await world.moveSubscriber("us");

  expect(world.handled).toEqual(["of ap"]);
});

test("no other subscription and no replay gets a moved event's copy", async () => {
  const world = await startWithBacklog();
  const other = await world.open("us", { clientID: "other" });
  await (await other.subscribeDurable("prices", "late", () => {})).close();
  await sleep(2 * minuteMs);
  const replay = {
    from: "us",
    destination: "topic://prices",
    since: Date.now() - 60 * minuteMs,
    dryRun: true,
  };
  const { total } = await world.admin.replay(replay);
  await world.admin.moveDurable(back);
  await sleep(2 * minuteMs);

  expect(await world.admin.replay(replay)).toMatchObject({ total });
  world.aws.fail(regions.us, "error");
  const { destinations } = await world.admin.promote(pair);
  expect(destinations.filter(({ sent }) => sent > 0)).toMatchObject([
    { subscription: "app:audit", sent: 6 },
  ]);
});

test("the events that a planned promotion moves survive the loss of their new broker", async () => {
  const world = await startDurableWorld();
  await world.moveSubscriber();
  await world.publish("us", "backlog");

  const { warning = "" } = await world.admin.promote({ ...pair, planned: true });
  await sleep(minuteMs);
  world.aws.fail(regions.eu, "error");
  await world.admin.promote(reversed);
  await world.moveSubscriber("us");

  expect(warning).not.toContain("Not covered");
  expect(await world.compare()).toEqual(once);
});

const denial = Object.assign(new Error("denied"), { name: "AccessDenied" });

test.for(["fails", "hangs"] as const)(
  "moved events get their copies through dispatch if the clients' journal queue %s",
  async (fault, { skip }) => {
    keepInCiIf(fault === "hangs", skip);
    const world = await startWithBacklog();
    world.aws.interfere(({ operation, input }) => {
      if (!/^Send/.test(operation) || !input.QueueUrl.endsWith("journal-client-us")) return;
      return fault === "hangs" ? fault : denial;
    });

    expect(await world.admin.moveDurable(back)).toEqual({ moved: 6 });

    world.aws.interfere();
    await loseUs(world);
    expect(await world.compare()).toEqual(once);
  },
);

test.for(["is denied", "hangs"] as const)(
  "a move loses nothing if its write to the target's audit %s",
  async (fault, { skip }) => {
    keepInCiIf(fault === "hangs", skip);
    const world = await startWithBacklog();
    let writes = 0;
    world.aws.interfere(({ operation, input, caller }) => {
      if (!/^BatchWrite/.test(operation) || caller?.includes("shop-")) return;
      if (!JSON.stringify(input).includes("recovered|")) return;
      writes++;
      return fault === "hangs" ? fault : denial;
    });

    expect(await world.admin.moveDurable(back)).toEqual({ moved: 6 });

    expect(writes).toBeGreaterThan(0);
    world.aws.interfere();
    await loseUs(world);
    expect(await world.compare()).toEqual(once);
  },
);

test("a move finishes with a warning if no queue takes its copies", async () => {
  const world = await startWithBacklog();
  world.aws.interfere(({ operation, input, caller }) => {
    if (!/^Send/.test(operation) || caller?.includes("shop-")) return;
    return /journal-client-us$|copies$/.test(input.QueueUrl) ? denial : undefined;
  });

  const { moved, warning } = await world.admin.moveDurable(back);

  expect(moved).toBe(6);
  expect(warning).toContain("Not covered at us: topic://prices");
  world.aws.interfere();
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});

test.for(["standby", "primary"])(
  "the %s renews a moved event's copy",
  async (renewer, { skip }) => {
    keepInCiIf(renewer === "standby", skip);
    const world = await startWithBacklog();
    await world.admin.moveDurable(back);
    await sleep(2 * minuteMs);
    for (let day = 0; day < 18; day += 3) {
      // The standby's sweep takes the skip for a silence, unless it must wait for the next probes.
      if (renewer === "primary")
        world.aws.interfere(({ service, region }) =>
          service === "s3" && region === regions.eu ? new Error("S3 is down") : undefined,
        );
      await skipTime(3 * dayMs);
      await sleep(3 * minuteMs);
      world.aws.interfere();
      await sleep(12 * minuteMs);
    }

    await loseUs(world);

    expect(await world.compare()).toEqual(once);
  },
);

test("a promotion recovers moved FIFO events in order, with their large bodies", async () => {
  const input = {
    defaults: { topics: ["steps.fifo"] },
    brokers: {
      us: { region: regions.us, largeMessages: true },
      eu: { region: regions.eu, largeMessages: true },
    },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  const world = await startWorld({ ...prepareNetwork(input, [], 60), functions: [] });
  async function visitEu(): Promise<void> {
    const subscriber = await world.open("eu", { clientID: durable.clientID });
    await subscriber.subscribeDurable("steps.fifo", durable.subscriptionName, world.handle);
    await sleep(2 * minuteMs);
    await subscriber.close();
  }
  await visitEu();
  const bodies = ["first", "large".repeat(300_000), "third"];
  for (const body of bodies) await world.eu.publish("steps.fifo", body, { groupId: "a" });
  await sleep(minuteMs);

  expect(await world.admin.moveDurable(back)).toEqual({ moved: 3 });
  world.aws.fail(regions.us, "error");
  await world.admin.promote(pair);
  await visitEu();

  expect(world.handled.map((text) => bodies.indexOf(text))).toEqual([0, 1, 2]);
});

test.runIf(runsReleaseTests)(
  "a promotion keeps the order of FIFO events that share a timestamp, and have moved before",
  async () => {
    const input = {
      defaults: { topics: ["steps.fifo"] },
      brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
      links: [{ link: "us <-> eu", standby: "sync" }],
    };
    const world = await startWorld({ ...prepareNetwork(input, [], 60), functions: [] });
    async function visit(broker: "us" | "eu"): Promise<void> {
      const subscriber = await world.open(broker, { clientID: durable.clientID });
      await subscriber.subscribeDurable("steps.fifo", durable.subscriptionName, world.handle);
      await sleep(2 * minuteMs);
      await subscriber.close();
    }
    await visit("eu");
    const bodies = createBodies("step", 8);
    await Promise.all(bodies.map((body) => world.eu.publish("steps.fifo", body, { groupId: "a" })));
    await sleep(minuteMs);

    for (const move of [back, { ...pair, ...durable }, back]) await world.admin.moveDurable(move);
    world.aws.fail(regions.us, "error");
    await world.admin.promote(pair);
    await visit("eu");

    expect(world.handled).toEqual(bodies);
  },
);

test("an async standby recovers the moved events that nobody has handled", async () => {
  const input = {
    defaults: { topics: ["prices"] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "async" }],
  };
  const world = await startDurableWorld({ ...prepareNetwork(input, [], 60), functions: [] });
  await world.moveSubscriber();
  await world.publish("us", "backlog");
  await world.admin.moveDurable({ ...pair, ...durable });
  await world.moveSubscriber("eu");
  await world.moveSubscriber();
  await world.publish("eu", "waiting");

  expect(await world.admin.moveDurable(back)).toEqual({ moved: 3 });

  await loseUs(world);
  expect(await world.compare()).toEqual(once);
});

test("a large move takes several batches at a time, and loses nothing if its target fails", async () => {
  const world = await startAtStandby();
  const { aws, admin } = world;
  world.published.push(...createBodies("backlog", 170));
  await Promise.all(world.published.map((text) => world.eu.publish("prices", text)));
  await sleep(2 * minuteMs);
  const seen = { sent: 0, deleted: 0, mostAtOnce: 0 };
  aws.interfere(({ operation, input }) => {
    if (!input.QueueUrl?.includes("audit")) return;
    if (operation === "DeleteMessageBatch") seen.deleted += input.Entries.length;
    if (!operation.startsWith("Send")) return;
    if (seen.sent === 150) return denial;
    seen.sent += 1;
    seen.mostAtOnce = Math.max(seen.mostAtOnce, seen.sent - seen.deleted);
    return undefined;
  });

  await expect(admin.moveDurable(back)).rejects.toThrow("Run the move again");

  expect(seen.mostAtOnce).toBeGreaterThan(10);
  aws.interfere();
  await admin.moveDurable(back);
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});
