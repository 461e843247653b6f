// Events that a durable subscription's move could leave at neither side.

import { expect, test } from "vitest";
import { getAddresses } from "../../combinations/network.ts";
import { minuteMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { durable, getFeedArn, reversed, startDurableWorld } from "./durable-world.ts";
import { pair, regions } from "./world.ts";

type World = Awaited<ReturnType<typeof startDurableWorld>>;

const once = { lost: [], repeated: [] };
const back = { ...reversed, ...durable };
const [us, eu] = [getAddresses("us"), getAddresses("eu")];

/** Fails over, ends the promotion, and stops the subscriber. */
async function startAtStandby(): Promise<World> {
  const world = await startDurableWorld();
  await world.failOver();
  await world.admin.endPromotion(pair);
  await world.moveSubscriber();
  await sleep(2 * minuteMs);
  return world;
}

function failSendsToEu({ aws }: World): void {
  aws.interfere(({ operation, input, region }) => {
    if (!/^Send/.test(operation) || region !== regions.eu || !input.QueueUrl.includes("audit"))
      return;
    return Object.assign(new Error("failed"), { $metadata: { httpStatusCode: 500 } });
  });
}

test("a move keeps its source while events wait in that broker's inbound queue", async () => {
  const world = await startAtStandby();
  const { aws, admin } = world;
  aws.interfere(({ operation, input }) =>
    operation === "RunFunction" && input.name === "spanmq-shop-eu-dispatch" ? "hangs" : undefined,
  );
  await world.publish("us", "late", 5);

  await expect(admin.moveDurable(back)).rejects.toThrow("wait for dispatch");

  aws.interfere();
  await sleep(5 * minuteMs);
  await admin.moveDurable(back);
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});

test("a move keeps its source while events are parked for the link to it", async () => {
  const world = await startAtStandby();
  const { admin } = world;
  await admin.stopLink("us:us-eu");
  await sleep(2 * minuteMs);
  await world.publish("us", "parked", 5);

  await expect(admin.moveDurable(back)).rejects.toThrow("wait for their link");

  await admin.startLink("us:us-eu");
  await admin.moveDurable(back);
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});

test("a move keeps its source while events for it wait in the peer's feed", async () => {
  const world = await startAtStandby();
  const { aws, admin } = world;
  // The feed serves a stopped link.
  await admin.stopLink("us:us-eu");
  await sleep(2 * minuteMs);
  world.stop("us", ["dispatch"]);
  await world.publish("us", "fed", 5);
  expect(aws.cloud.queues.peek(getFeedArn("us"))).toHaveLength(5);

  await expect(admin.moveDurable(back)).rejects.toThrow(
    "wait for dispatch in spanmq-shop-us-sys-feed",
  );

  world.resume();
  await admin.startLink("us:us-eu");
  await sleep(5 * minuteMs);
  await admin.moveDurable(back);
  await world.moveSubscriber("us");
  expect((await world.compare()).lost).toEqual([]);
});

test("a link that is never idle does not stop a move", async () => {
  const world = await startAtStandby();
  const inbound = eu.queueArn(eu.inboundQueue(us.location.id, "us-eu"));
  expect(world.aws.cloud.queues.arns()).toContain(inbound);
  world.aws.deleteDelaysMs.set(inbound, 15_000);
  const stop = world.keepBusy("us");
  await sleep(minuteMs);

  await world.admin.moveDurable(back);

  await stop();
  await world.moveSubscriber("us");
  expect(await world.compare()).toEqual(once);
});

test("a promotion recovers what a side held before it was reopened", async () => {
  const world = await startDurableWorld();
  const { aws, admin } = world;
  await world.moveSubscriber();
  await world.publish("us", "old", 5);
  await sleep(2 * minuteMs);
  failSendsToEu(world);
  await expect(admin.moveDurable({ ...pair, ...durable })).rejects.toThrow();
  aws.interfere();
  await admin.moveDurable(back);
  await sleep(3 * minuteMs);

  aws.fail(regions.us, "error");
  await admin.promote(pair);

  await world.moveSubscriber("eu");
  expect(await world.compare()).toEqual(once);
});

test.for([60_000, 0])(
  "a move with settleMs %i loses nothing to a purge of its target that lasts a minute",
  async (settleMs) => {
    const world = await startAtStandby();
    await world.moveSubscriber("us");
    await world.moveSubscriber();
    await sleep(minuteMs);
    await world.publish("us", "purged");
    const { queues } = world.aws.cloud;
    const arn = queues.arns().find((each) => each.includes(regions.us) && each.includes("audit"));

    const moving = world.admin.moveDurable({ ...back, settleMs });
    await world.publish("us", "during the purge");
    await sleep(45_000);
    queues.delete(arn as string);
    queues.create(arn as string);
    await moving;

    await world.moveSubscriber("us");
    expect(await world.compare()).toEqual(once);
  },
);

test("an error of the target's SQS stops the end, and its repeat finishes the merge", async () => {
  const world = await startDurableWorld();
  await world.failOver();
  const { aws, admin } = world;
  // Only the primary's side gets these events.
  await admin.stopLink("us:us-eu");
  await sleep(2 * minuteMs);
  await world.publish("us", "late");
  failSendsToEu(world);

  await expect(admin.endPromotion(pair)).rejects.toMatchObject({ code: "TIMEOUT" });

  aws.interfere();
  await admin.endPromotion(pair);
  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect((await world.compare()).lost).toEqual([]);
});
