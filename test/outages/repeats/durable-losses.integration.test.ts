// Events that a durable subscription's move could leave at neither side.

import { expect, test } from "vitest";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { getAddresses } from "../../combinations/network.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import {
  durable,
  getFeedArn,
  reversed,
  startAtStandby,
  startDurableWorld,
  triangle,
} from "./durable-world.ts";
import { createBodies, pair, regions } from "./world.ts";

type World = Awaited<ReturnType<typeof startDurableWorld>>;

const once = { lost: [], repeated: [] };
const back = { ...reversed, ...durable };
const [us, eu] = [getAddresses("us"), getAddresses("eu")];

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

test.runIf(runsReleaseTests)(
  "a move keeps its source if a queue's count lacks the events that have just entered it",
  async () => {
    const world = await startAtStandby({ depthLag: {} });
    const { aws, admin } = world;
    await admin.stopLink("us:us-eu");
    await sleep(2 * minuteMs);
    await world.publish("us", "parked", 5);
    const inbound = eu.inboundQueue(us.location.id, "us-eu");
    // Only the inbound queue's count lags, so the events leave one count before they enter the next.
    const counts: { at: number; response: object }[] = [];
    aws.interfere((call) => {
      if (call.operation === "PublishBatch" && call.region === regions.eu)
        return JSON.stringify(call.input).includes("parked 0") ? "hangs" : undefined;
      if (call.operation !== "GetQueueAttributes" || !call.input.QueueUrl.endsWith(inbound)) return;
      counts.push({ at: Date.now(), response: aws.perform(call) as object });
      return counts.find(({ at }) => at > Date.now() - 55_000)?.response;
    });

    const outcome = admin.moveDurable(back).catch(String);
    await sleep(2 * minuteMs);
    await admin.startLink("us:us-eu");

    expect(await outcome).toContain(`wait for dispatch in ${inbound}`);
  },
);

/** The subscription is at `us`, and the target's broker `ap` is two links away. */
async function startChain() {
  const input = {
    defaults: { topics: ["prices"] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu }, ap: { region: regions.ap } },
    links: ["us <-> eu", "eu <-> ap"].map((link) => ({ link, networkTTL: 2 })),
  };
  const world = await startDurableWorld({ ...prepareNetwork(input, [], 60), functions: [] });
  const operator = await world.aws.connectAdmin();
  const move = () => operator.moveDurable({ from: "us", to: "ap", ...durable });
  return { ...world, operator, move };
}

test.runIf(runsReleaseTests)(
  "a move keeps its source while events wait two links away",
  async () => {
    const world = await startChain();
    const { operator, move } = world;
    await operator.stopLink("ap -> eu");
    await sleep(2 * minuteMs);
    const ap = await world.open("ap");
    world.published.push(...createBodies("far", 5));
    for (const text of world.published) await ap.publish("prices", text);
    await sleep(minuteMs);
    await world.moveSubscriber("ap");

    await expect(move()).rejects.toMatchObject({
      code: "MOVE_FAILED",
      message: expect.stringContaining("5 messages wait for their link in spanmq-shop-ap-"),
    });
    expect(world.readSides().us).toBe("collecting");

    await operator.startLink("ap -> eu");
    expect(await move()).toEqual({ moved: 5 });
    expect(await world.compare()).toEqual(once);
  },
);

test("a move keeps its source while a link is silent two links away", async () => {
  const world = await startChain();
  await world.moveSubscriber("ap");
  world.aws.interfere(({ caller, region }) =>
    caller?.includes("shop-ap-") && region === regions.eu ? "hangs" : undefined,
  );

  await expect(world.move()).rejects.toThrow("eu has heard nothing from broker ap");

  expect(world.readSides().us).toBe("collecting");
});

/** Leaves events at `ap` that only the subscription at `us` will get. */
async function startWithEventsAtThird() {
  const world = await startDurableWorld(triangle());
  const operator = await world.aws.connectAdmin();
  await operator.stopLink("ap -> us");
  await sleep(2 * minuteMs);
  const ap = await world.open("ap");
  await ap.publish("prices", "parked");
  world.published.push("parked");
  await sleep(minuteMs);
  // The target then needs no answer from `ap`, which already sends the topic to `eu`.
  await world.moveSubscriber("eu");
  await world.moveSubscriber();
  await sleep(minuteMs);
  return { ...world, operator };
}

test.for([
  { seconds: 20, outcome: "1 messages wait for their link" },
  { seconds: 600, outcome: "broker ap can still have events, and does not answer" },
])(
  "a move keeps its source if a third broker's counts hang for $seconds seconds",
  async ({ seconds, outcome }, { skip }) => {
    keepInCiIf(seconds === 20, skip);
    const world = await startWithEventsAtThird();
    const until = Date.now() + 1_000 * seconds;
    world.aws.interfere(({ operation, region, caller }) => {
      const isCount = operation === "GetQueueAttributes" && !caller?.includes("shop-");
      return isCount && region === regions.ap && Date.now() < until ? "hangs" : undefined;
    });

    await expect(world.operator.moveDurable({ ...pair, ...durable })).rejects.toThrow(outcome);

    expect(world.readSides().us).toBe("collecting");
  },
);

test("a move keeps its source while a third broker is down", async () => {
  const world = await startWithEventsAtThird();
  const { aws, operator } = world;
  aws.fail(regions.ap, "error");
  await sleep(2 * minuteMs);

  const outcome = await operator.moveDurable({ ...pair, ...durable }).catch(String);

  aws.restore(regions.ap);
  await operator.startLink("ap -> us");
  if (typeof outcome === "string") await operator.moveDurable({ ...pair, ...durable });
  await world.moveSubscriber("eu");
  expect(await world.compare()).toEqual(once);
  expect(outcome).toContain("has heard nothing from broker ap");
});

test("a move that cannot read a third broker keeps its source while that link is stopped", async () => {
  const world = await startWithEventsAtThird();
  const { admin, operator } = world;

  await expect(admin.moveDurable({ ...pair, ...durable })).rejects.toMatchObject({
    code: "MOVE_FAILED",
    message: expect.stringContaining("start the link"),
  });

  await operator.startLink("ap -> us");
  await sleep(2 * minuteMs);
  await admin.moveDurable({ ...pair, ...durable });
  await world.moveSubscriber("eu");
  expect(await world.compare()).toEqual(once);
});

test("a move keeps its source while the target's region cannot reach it", async () => {
  const world = await startAtStandby();
  await world.moveSubscriber("us");
  await world.moveSubscriber();
  world.aws.interfere(({ caller, region }) =>
    caller?.includes("shop-us-") && region === regions.eu ? "hangs" : undefined,
  );

  await expect(world.admin.moveDurable(back)).rejects.toThrow("has heard nothing from broker us");

  expect(world.readSides()).toEqual({ us: "collecting", eu: "collecting" });
});

test("a partition stops the end, and its repeat finishes the merge", async () => {
  const world = await startDurableWorld();
  await world.failOver();
  const { aws, admin } = world;
  aws.interfere(({ caller, region }) =>
    caller?.includes("shop-eu-") && region === regions.us ? "hangs" : undefined,
  );
  await sleep(minuteMs);

  await expect(admin.endPromotion(pair)).rejects.toMatchObject({ code: "TIMEOUT" });

  aws.interfere();
  await sleep(2 * minuteMs);
  await admin.endPromotion(pair);
  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  expect(await world.compare()).toEqual(once);
});

/** Cuts the brokers off from each other. The operator still reaches both. */
function partition({ aws }: World): void {
  aws.interfere(({ caller, region }) => {
    const peer = region === regions.us ? "eu" : "us";
    return caller?.includes(`shop-${peer}-`) ? "hangs" : undefined;
  });
}

/** Returns the warnings of an end that must fail. One that skips its merge has a warning. */
async function expectEndToStop({ admin }: World): Promise<string[]> {
  const warnings: string[] = [];
  const ending = admin.endPromotion({
    ...pair,
    onProgress: ({ warning }) => warning && warnings.push(warning),
  });
  await expect(ending).rejects.toMatchObject({ code: "TIMEOUT" });
  return warnings;
}

async function expectEndToMerge(world: World): Promise<void> {
  await world.admin.endPromotion(pair);
  expect(world.readSides()).toEqual({ us: "absent", eu: "collecting" });
  await world.moveSubscriber("eu");
  expect(await world.compare()).toEqual(once);
}

test.runIf(runsReleaseTests)(
  "a partition that holds up the standby's demand stops the end",
  async () => {
    const world = await startDurableWorld();
    await world.failOver();
    partition(world);
    await world.moveSubscriber();

    expect(await expectEndToStop(world)).toEqual([]);

    world.aws.interfere();
    await sleep(2 * minuteMs);
    await expectEndToMerge(world);
  },
);

test.runIf(runsReleaseTests)(
  "a partition that keeps events parked at the standby stops the end",
  async () => {
    const world = await startDurableWorld();
    await world.failOver();
    await world.admin.stopLink("eu -> us");
    await sleep(2 * minuteMs);
    await world.publish("eu", "parked");
    world.aws.interfere(({ caller, region }) =>
      caller?.includes("shop-eu-") && region === regions.us ? "hangs" : undefined,
    );
    await expect(world.admin.startLink("eu -> us")).rejects.toThrow("still applies");

    expect(await expectEndToStop(world)).toEqual([]);

    world.aws.interfere();
    await sleep(5 * minuteMs);
    await expectEndToMerge(world);
  },
);

test.runIf(runsReleaseTests)(
  "events that wait for a stopped link leave both sides, and do not stop the end",
  async () => {
    const world = await startDurableWorld();
    await world.failOver();
    await world.admin.stopLink("eu -> us");
    await sleep(2 * minuteMs);
    await world.publish("eu", "parked");

    await world.admin.endPromotion(pair);

    expect(world.readSides()).toEqual({ us: "collecting", eu: "collecting" });
  },
);

test("a waiting move stops if its target is promoted, which recovers the same events", async () => {
  const world = await startAtStandby();
  const { admin } = world;
  const promotion = { from: "eu", to: "us" };
  await world.publish("eu", "backlog");
  const moving = admin.moveDurable(back).catch((error) => error);
  await world.waitForSide("us", "collecting");

  await admin.promote(promotion);

  expect(await moving).toMatchObject({ code: "RECOVERY_REFUSED" });
  await world.moveSubscriber("us");
  await admin.endPromotion(promotion);
  expect(world.readSides()).toEqual({ us: "collecting", eu: "absent" });
  expect(await world.compare()).toEqual(once);
});

test("a move gives up if a third broker's probes keep stopping", async () => {
  const world = await startDurableWorld(triangle());
  await world.moveSubscriber();
  let ticks = 0;
  world.aws.interfere(({ operation, input }) => {
    if (operation !== "RunSchedule" || !input.arn.includes(regions.ap)) return undefined;
    ticks += 1;
    return ticks % 3 === 0 ? undefined : "hangs";
  });
  const limit = new AbortController();
  setTimeout(() => limit.abort(), 20 * minuteMs);

  await expect(
    world.admin.moveDurable({ ...pair, ...durable, settleMs: 100_000, signal: limit.signal }),
  ).rejects.toMatchObject({ code: "MOVE_FAILED", message: expect.stringContaining("broker ap") });
});

test("a move works although the operator's clock is 90 seconds ahead of the probes' times", async () => {
  const { aws, admin, readSides } = await startAtStandby();
  aws.interfere((call) => {
    if (call.caller?.includes("shop-") || call.input.Key?.pk?.S !== "hello#") return undefined;
    const row = JSON.stringify(aws.perform(call));
    return JSON.parse(row.replace(/(?<=heardAt\D+)\d+/, (at) => `${Number(at) - 90_000}`));
  });

  await admin.moveDurable(back);

  expect(readSides()).toEqual({ us: "collecting", eu: "absent" });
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

test("a subscriber that starts at a new target during the move gets each event once", async () => {
  const world = await startAtStandby();
  await world.publish("eu", "backlog");
  const moving = world.admin.moveDurable(back);
  await world.waitForSide("us", "collecting");

  await world.moveSubscriber("us");
  const live = [...(await world.publish("eu", "of eu")), ...(await world.publish("us", "of us"))];

  expect(world.handled.toSorted()).toEqual(live);
  expect(await moving).toEqual({ moved: 3 });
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
  async (settleMs, { skip }) => {
    keepInCiIf(settleMs === 0, skip);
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
