import { describe, expect, test } from "vitest";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import {
  createBodies,
  defineNetwork,
  pair,
  regions,
  startWorld,
  threeRegions,
  twoRegions,
  type World,
} from "./world.ts";

const events = createBodies("event", 5);
const reversed = { from: "eu", to: "us" };

describe("an event that is scheduled across a promotion enters its subscription once", () => {
  test("and still reaches the ordinary subscribers of both brokers", async () => {
    const { us, eu, schedule, drill, handled } = await startWorld();
    const waitUntilDue = await schedule(events);
    await drill();
    const seen = { us: [] as string[], eu: [] as string[] };
    await us.subscribe("events", ({ text }) => void seen.us.push(text));
    await eu.subscribe("events", ({ text }) => void seen.eu.push(text));

    await waitUntilDue();

    for (const texts of [handled, seen.us, seen.eu]) expect(texts.toSorted()).toEqual(events);
  });

  test.runIf(runsReleaseTests).for<[string, (world: World) => Promise<unknown>]>([
    ["a drill in the other direction", ({ drill }) => drill(reversed)],
    ["drills back and forth", ({ drill }) => drill(reversed).then(() => drill())],
    ["a second drill", ({ drill }) => drill()],
    [
      "the standby's removal",
      ({ deploy }) => deploy(defineNetwork(["us", "eu"], { hasStandby: false })),
    ],
  ])("after %s", async ([, act]) => {
    const world = await startWorld();
    const waitUntilDue = await world.schedule(events, 45);
    await world.drill();
    await act(world);

    await waitUntilDue();

    expect(world.handled.toSorted()).toEqual(events);
  });

  test.runIf(runsReleaseTests).for([
    ["with consumers in a third region", threeRegions],
    ["with consumers only at the primary", () => defineNetwork(["us"])],
    ["with consumers at both brokers", twoRegions],
  ] as const)("if `since` has left out its copy, %s", async ([, getNetwork]) => {
    const { schedule, drill, handled } = await startWorld(getNetwork());
    const waitUntilDue = await schedule(events);
    await drill({ ...pair, since: Date.now() + 60 * minuteMs });

    await waitUntilDue();

    expect(handled.toSorted()).toEqual(events);
  });

  test.runIf(runsReleaseTests).for(["is slow", "is lost"])(
    "if the standby %s when the event is due",
    async (state) => {
      const network = defineNetwork(["us", "eu", "ap"], { networkTTL: 2 });
      const { aws, admin, eu, open, schedule, drill, handled } = await startWorld(network);
      const waitUntilDue = await schedule(events);
      await drill();
      // The primary's event then reaches the standby through ap, before the standby's own.
      for (const connection of [eu, await open("ap")])
        await connection.subscribe("events", () => {});
      aws.interfere(({ operation, input }) =>
        operation === "PollQueue" && input.queueArn.endsWith("eu-sys-ingress")
          ? new Error("Lambda is slow")
          : undefined,
      );
      await waitUntilDue();

      if (state === "is lost") {
        aws.fail(regions.eu, "error");
        await admin.promote(reversed);
      } else aws.interfere();
      await sleep(minuteMs);

      expect(handled.toSorted()).toEqual(events);
      aws.restore(regions.eu);
    },
  );

  test.runIf(runsReleaseTests)("unless it is cancelled", async () => {
    const { us, schedule, drill, handled } = await startWorld();
    const id = await us.publish("events", "cancelled", { delayMs: 22 * minuteMs });
    const waitUntilDue = await schedule(events);
    await drill();

    await us.cancelScheduled("topic://events", id);
    await waitUntilDue();

    expect(handled.toSorted()).toEqual(events);
  });

  test.runIf(runsReleaseTests)("if the demoted primary has accepted it", async () => {
    const { admin, schedule, loseAndRestore, handled } = await startWorld();
    await loseAndRestore();
    // The end then no longer waits for the events that SQS delays.
    await sleep(17 * minuteMs);
    const waitUntilDue = await schedule(events.slice(1));
    await schedule(events.slice(0, 1), 12);
    await sleep(3 * minuteMs);
    await admin.endPromotion(pair);

    await waitUntilDue();

    expect(handled.toSorted()).toEqual(events);
  });
});

test.for([
  { delayMinutes: 14, downMinutes: 2 },
  { delayMinutes: 25, downMinutes: 2 },
  { delayMinutes: 22, downMinutes: 14 },
])(
  "a message with a delay of $delayMinutes minutes runs once, if a promoted standby is down for $downMinutes",
  async ({ delayMinutes, downMinutes }, { skip }) => {
    keepInCiIf(delayMinutes !== 25, skip);
    const { aws, admin, us, handled } = await startWorld();
    const orders = createBodies("order", 5);
    await admin.promote(pair);
    // The end no longer waits for the messages that SQS was delaying at the demotion.
    await sleep(16 * minuteMs);
    aws.fail(regions.eu, "error");
    const delayMs = delayMinutes * minuteMs;
    const dueAt = Date.now() + delayMs;
    await Promise.all(orders.map((text) => us.send("orders", text, { delayMs })));
    await sleep(downMinutes * minuteMs);
    aws.restore(regions.eu);
    await sleep(3 * minuteMs);

    await admin.endPromotion(pair);

    expect(Date.now()).toBeLessThan(dueAt);
    await sleep(dueAt + 2 * minuteMs - Date.now());
    expect(handled.toSorted()).toEqual(orders);
  },
);
