// A durable subscription's way back, and each interruption of it.

import { expect, test } from "vitest";
import { dayMs, minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { skipTime, sleep } from "../../support/virtual-aws/running-clock.ts";
import {
  durable,
  getFeedArn,
  reversed,
  startAtStandby,
  startDurableWorld,
} from "./durable-world.ts";
import { pair, regions } from "./world.ts";

type World = Awaited<ReturnType<typeof startDurableWorld>>;

const once = { lost: [], repeated: [] };
const back = { ...reversed, ...durable };
/** A purge can delete an existing target's events for this long, so a move skips none of them. */
const purgeMs = minuteMs;

/** Fails over, and ends the promotion. */
async function startAfterFailover(): Promise<World> {
  const world = await startDurableWorld();
  await world.failOver();
  await world.admin.endPromotion(pair);
  return world;
}

function purge({ aws: { cloud } }: World, arn: string): void {
  cloud.queues.delete(arn);
  cloud.queues.create(arn);
}

function findSubscriptionQueue({ aws }: World, broker: "us" | "eu"): string {
  const arns = aws.cloud.queues.arns().filter((arn) => arn.includes(regions[broker]));
  return arns.find((arn) => arn.includes("audit")) as string;
}

test("a busy topic runs each event once through an end and the move back", async () => {
  const world = await startDurableWorld();
  await world.failOver();
  const stop = world.keepBusy("us");

  await world.admin.endPromotion(pair);
  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  await world.moveSubscriber();
  await sleep(minuteMs);
  await world.admin.moveDurable(back);
  await world.moveSubscriber("us");

  await stop();
  expect(world.readSides()).toEqual({ us: "collecting", eu: "absent" });
  expect(await world.compare()).toEqual(once);
});

test("an early end leaves the subscriber no backlog to wait for until its merge", async () => {
  const world = await startDurableWorld();
  const { aws, admin } = world;
  await world.moveSubscriber();
  const before = await world.publish("us", "before");
  aws.fail(regions.us, "error");
  const promoting = admin.promote(pair);
  await world.waitForSide("eu", "collecting");
  aws.restore(regions.us);
  await world.moveSubscriber("eu");
  const stop = world.keepBusy("us");

  const ending = admin.endPromotion(pair);
  await sleep(3 * minuteMs);

  expect(world.readSides().us).toBe("collecting");
  expect(world.handled).toEqual(expect.arrayContaining(before));
  await Promise.all([stop(), promoting, ending]);
  expect(await world.compare()).toEqual(once);
});

test("a move back names the subscriber that is still connected", async () => {
  const world = await startAtStandby();
  await world.moveSubscriber("eu");

  await expect(world.admin.moveDurable(back)).rejects.toMatchObject({
    code: "SUBSCRIPTION_IN_USE",
  });

  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
});

test("a planned promotion moves the subscription of a busy broker", async () => {
  const world = await startDurableWorld();
  await world.admin.promote({ ...pair, planned: true });
  await world.moveSubscriber();
  // The feed serves only a subscription that a standby or a move has created.
  await world.admin.promote({ ...pair, planned: true });
  const stop = world.keepBusy("eu");

  await world.admin.promote({ ...reversed, planned: true });

  await stop();
  expect(world.readSides()).toEqual({ us: "collecting", eu: "absent" });
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});

test.for([
  { what: "keeps failing", receiveCount: 0 },
  { what: "has failed for so long that it hides for 30 minutes", receiveCount: 900 },
])("a busy feed stops a move while an older event $what", async ({ receiveCount }, { skip }) => {
  keepInCiIf(receiveCount > 0, skip);
  const world = await startAtStandby();
  const { aws, admin } = world;
  const stop = world.keepBusy("eu");
  aws.interfere(({ operation, input, region }) => {
    const isDelivery = /^Send/.test(operation) && input.QueueUrl.includes("audit");
    if (!isDelivery || region !== regions.eu || !JSON.stringify(input).includes("stuck")) return;
    return Object.assign(new Error("failed"), { $metadata: { httpStatusCode: 500 } });
  });
  await sleep(5_000);
  await world.publish("eu", "stuck", 1);
  const { queues } = aws.cloud;
  const stuck = queues.peek(getFeedArn("eu")).find(({ body }) => body.includes("stuck"));
  await sleep(minuteMs);
  if (stuck && receiveCount > 0) {
    purge(world, getFeedArn("eu"));
    queues.send(getFeedArn("eu"), stuck, { receiveCount, sentAt: Date.now() - dayMs });
  }
  await sleep(10 * minuteMs);

  await expect(admin.moveDurable(back)).rejects.toThrow("wait for dispatch");

  expect(world.readSides().eu).toBe("collecting");
  await stop();
  aws.interfere();
  await sleep(receiveCount > 0 ? 15 * minuteMs : minuteMs);
  await admin.moveDurable(back);
  await world.moveSubscriber("us");
  expect((await world.compare()).lost).toEqual([]);
});

test("a feed whose dispatch is throttled stops a move, although no event is visible", async () => {
  const world = await startAtStandby();
  const stop = world.keepBusy("eu");
  await sleep(minuteMs);
  await stop();
  // Lambda receives the event, and cannot invoke the function.
  world.aws.interfere(({ operation, input }) =>
    operation === "RunFunction" && input.name === "spanmq-shop-eu-dispatch" ? "hangs" : undefined,
  );
  await world.publish("eu", "unseen", 1);

  await expect(world.admin.moveDurable(back)).rejects.toThrow();

  expect(world.readSides().eu).toBe("collecting");
});

test("a move refills a purged target, and skips only newer events", async () => {
  const world = await startAtStandby();
  await world.moveSubscriber("us");
  await world.moveSubscriber();
  await sleep(minuteMs);
  await world.publish("us", "purged", 20);
  purge(world, findSubscriptionQueue(world, "us"));

  const moving = world.admin.moveDurable(back);
  await sleep(purgeMs);
  const stop = world.keepBusy("us");
  await moving;

  await stop();
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});

test("a subscriber that starts before the move repeats only what both sides had by then", async () => {
  const world = await startAtStandby();
  await world.publish("eu", "only at eu");
  await world.moveSubscriber("us");
  await sleep(minuteMs);
  const both = await world.publish("us", "at both");
  await sleep(minuteMs);
  const { problems } = await world.admin.status();
  expect(problems.map(({ message }) => message).join()).toContain(
    "A move fetches them, but repeats",
  );

  const moving = world.admin.moveDurable(back);
  await sleep(purgeMs);
  const stop = world.keepBusy("us");
  const { warning } = await moving;

  await stop();
  expect(warning).toContain("3 of the moved messages may also have reached us before");
  expect(await world.compare()).toEqual({ lost: [], repeated: both });
});

test.runIf(runsReleaseTests)("an end after three weeks repeats nothing", async () => {
  const world = await startDurableWorld();
  await world.failOver();
  await world.moveSubscriber();
  for (let day = 0; day < 21; day += 1) {
    skipTime(dayMs);
    await sleep(4 * minuteMs);
  }

  await world.admin.endPromotion(pair);

  await world.moveSubscriber("eu");
  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect(await world.compare()).toEqual(once);
});

test("a move is refused until the promotion has ended", async () => {
  const world = await startDurableWorld();
  await world.failOver();
  await world.moveSubscriber();
  await expect(world.admin.moveDurable(back)).rejects.toThrow("promote --end --from us --to eu");
});

test("an outage during the merge stops the end, and its repeat finishes the merge", async () => {
  const world = await startDurableWorld();
  await world.failOver();
  const ending = world.admin.endPromotion(pair).catch((error: Error) => error);
  await world.waitForSide("us", "detached");
  world.aws.fail(regions.us, "error");
  expect(await ending).toBeInstanceOf(Error);
  world.aws.restore(regions.us);

  await world.admin.endPromotion(pair);

  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect(await world.compare()).toEqual(once);
});

test.for(["is interrupted", "still runs"])(
  "a promotion reopens the side of a merge that %s",
  async (how, { skip }) => {
    keepInCiIf(how === "still runs", skip);
    const world = await startDurableWorld();
    const { aws, admin } = world;
    await world.failOver();
    const stopping = new AbortController();
    const ending = admin.endPromotion({ ...pair, signal: stopping.signal }).catch(() => {});
    await world.waitForSide("us", "detached");
    if (how === "is interrupted") stopping.abort();
    await world.moveSubscriber();
    const waiting = await world.publish("eu", "waiting");

    await admin.promote(reversed);
    await ending;
    aws.fail(regions.eu, "error");
    const later = await world.publish("us", "later");
    await world.moveSubscriber("us");

    expect((await world.compare()).lost).toEqual([]);
    const fresh = [...waiting, ...later];
    expect(world.handled.filter((text) => fresh.includes(text)).toSorted()).toEqual(
      fresh.toSorted(),
    );
  },
);

test.for(["us", "eu"] as const)(
  "a move that stops halfway loses nothing when %s then fails",
  async (lost, { skip }) => {
    keepInCiIf(lost === "eu", skip);
    const world = await startAfterFailover();
    const { aws, admin } = world;
    const promotion = lost === "us" ? pair : reversed;
    await world.moveSubscriber();
    await world.publish("eu", "waiting", 25);
    const stopping = new AbortController();
    const request = { ...back, signal: stopping.signal, onProgress: () => stopping.abort() };
    await expect(admin.moveDurable(request)).rejects.toThrow();
    expect(world.readSides()).toEqual({ us: "collecting", eu: "detached" });

    aws.fail(regions[lost], "error");
    await admin.promote(promotion);
    const survivor = lost === "us" ? "eu" : "us";
    const later = await world.publish(survivor, "later");
    // Nobody opens the survivor's side before the end, which must not take it for a spare copy.
    aws.restore(regions[lost]);
    await admin.endPromotion(promotion);

    await world.moveSubscriber(survivor);
    expect((await world.compare()).lost).toEqual([]);
    expect(world.handled.filter((text) => later.includes(text)).toSorted()).toEqual(later);
  },
);

test("a move in the other direction returns what an interrupted one has taken", async () => {
  const world = await startAtStandby();
  await world.publish("eu", "waiting", 25);
  const stopping = new AbortController();
  const request = { ...back, signal: stopping.signal, onProgress: () => stopping.abort() };
  await expect(world.admin.moveDurable(request)).rejects.toThrow();

  await world.admin.moveDurable({ ...pair, ...durable });

  await world.moveSubscriber("eu");
  expect(await world.compare()).toEqual(once);
});

test("a subscriber reopens a detached side at a promoted broker", async () => {
  const world = await startAfterFailover();
  await world.moveSubscriber();
  await world.publish("eu", "waiting");
  const stopping = new AbortController();
  const moving = world.admin.moveDurable({ ...back, signal: stopping.signal }).catch(() => {});
  await world.waitForSide("eu", "detached");
  stopping.abort();
  await moving;
  await expect(world.moveSubscriber("eu")).rejects.toThrow("is being moved");
  // This subscriber keeps the promotion from moving the other side, and so from reopening this one.
  const other = await world.open("us", { clientID: durable.clientID });
  await other.subscribeDurable("prices", durable.subscriptionName, world.handle);
  await world.admin.promote({ ...pair, planned: true });
  world.aws.fail(regions.us, "error");

  await world.moveSubscriber("eu");

  expect(await world.compare()).toEqual(once);
});
