// The events that a promotion, a replay or a redrive puts into a subscription get a copy too.

import { expect, test } from "vitest";
import { UnrecoverableError } from "../../../client/index.ts";
import { onFirstUse } from "../../../core/on-first-use.ts";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { durable, reversed } from "./durable-world.ts";
import { type Broker, createBodies, pair, regions, startWorld } from "./world.ts";

const network = onFirstUse(() => {
  const input = {
    defaults: { topics: ["prices", "steps.fifo"] },
    brokers: {
      us: { region: regions.us, largeMessages: true },
      eu: { region: regions.eu, largeMessages: true },
    },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  return { ...prepareNetwork(input, [], 60), functions: [] };
});

/** Leaves events of one group in the subscription at `us`. The eighth is large. */
async function start(topic: string, count: number) {
  const world = await startWorld(network());
  const bodies = createBodies("event", count).with(7, "large".repeat(300_000));
  const handled: number[] = [];

  /** Runs the subscriber until it has had `limit` events, or for two minutes. */
  async function consume(broker: Broker, { limit = Infinity, rejects = false } = {}) {
    const client = await world.open(broker, { clientID: durable.clientID });
    const end = handled.length + limit;
    await client.subscribeDurable(topic, durable.subscriptionName, ({ text }) => {
      if (rejects) throw new UnrecoverableError("the handler has failed");
      if (handled.length >= end) return { later: 30_000 };
      handled.push(bodies.indexOf(text));
      return undefined;
    });
    await sleep(2 * minuteMs);
    await client.close();
    await sleep(minuteMs);
  }

  await consume("us");
  const options = topic.endsWith(".fifo") ? { groupId: "a" } : {};
  for (const body of bodies) await world.us.publish(topic, body, options);
  await sleep(minuteMs);
  return {
    ...world,
    consume,
    async lose(request: typeof pair) {
      world.aws.fail(regions[request.from as Broker], "error");
      return world.admin.promote(request);
    },
    expectEachOnce(): void {
      const seen = options.groupId ? handled : handled.toSorted((a, b) => a - b);
      expect(seen).toEqual([...bodies.keys()]);
    },
    handled,
  };
}

test.for(["prices", "steps.fifo"])(
  "a subscriber of %s that is behind through a promotion and its end survives a second loss",
  async (topic, { skip }) => {
    keepInCiIf(topic === "steps.fifo", skip);
    const world = await start(topic, 20);
    const { sent, warning } = await world.lose(pair);
    expect([sent, warning]).toEqual([20, undefined]);
    await world.consume("eu", { limit: 6 });
    world.aws.restore(regions.us);
    await sleep(3 * minuteMs);
    await world.admin.endPromotion(pair);

    expect(await world.lose(reversed)).toMatchObject({ sent: 14 });

    await world.consume("us");
    world.expectEachOnce();
  },
);

test.for([
  { topic: "prices", fault: "refuses" },
  { topic: "steps.fifo", fault: "refuses" },
  { topic: "prices", fault: "hangs" },
])(
  "recovered events of $topic survive a second loss if the queue of pending copies $fault at first",
  async ({ topic, fault }, { skip }) => {
    keepInCiIf(topic === "prices" && fault === "refuses", skip);
    const world = await start(topic, 8);
    let failsUntil: number | undefined;
    world.aws.interfere(({ operation, input, region }) => {
      if (region !== regions.eu || !operation.startsWith("SendMessage")) return undefined;
      if (!/pending/.test(input.QueueUrl) || !JSON.stringify(input).includes("event 000"))
        return undefined;
      failsUntil ??= Date.now() + minuteMs;
      if (Date.now() >= failsUntil) return undefined;
      return fault === "hangs"
        ? "hangs"
        : Promise.reject(createAwsError("RequestThrottled", "refused"));
    });

    const { sent, warning } = await world.lose(pair);

    expect(failsUntil).toBeDefined();
    await world.consume("eu", { limit: 3 });
    world.aws.restore(regions.us);
    await sleep(3 * minuteMs);
    await world.admin.endPromotion(pair);
    await world.lose(reversed);
    await world.consume("us");
    world.expectEachOnce();
    expect([sent, warning]).toEqual([8, undefined]);
  },
);

test("a promotion delivers its events, and warns, if a policy denies their copies", async () => {
  const world = await start("prices", 8);
  world.aws.interfere(({ operation, input }) =>
    operation.startsWith("SendMessage") && /eu-sys-pending/.test(input.QueueUrl)
      ? Promise.reject(createAwsError("AccessDeniedException", "denied"))
      : undefined,
  );

  const { sent, warning } = await world.lose(pair);

  expect(sent).toBe(8);
  expect(warning).toMatch(/no copy at us, because queue \S+ denies/);
  await world.consume("eu");
  world.expectEachOnce();
});

test.for(["prices", "steps.fifo"])(
  "redriven events of %s survive the loss of their region, and handled ones do not repeat",
  async (topic, { skip }) => {
    keepInCiIf(topic === "prices", skip);
    const world = await start(topic, 8);
    await world.consume("us", { rejects: true });

    const { redriven, warning } = await world.admin.redrive({ broker: "us" });
    expect([redriven, warning]).toEqual([8, undefined]);
    await world.consume("us", { limit: 3 });
    await world.lose(pair);

    await world.consume("eu");
    world.expectEachOnce();
  },
);

test("a hanging standby delays a redrive of one group once, and gets the copies later", async () => {
  const world = await start("steps.fifo", 20);
  await world.consume("us", { rejects: true });
  world.aws.fail(regions.eu, "hang");
  const startedAt = Date.now();

  expect(await world.admin.redrive({ broker: "us" })).toMatchObject({ redriven: 20 });

  expect(Date.now() - startedAt).toBeLessThan(minuteMs);
  world.aws.restore(regions.eu);
  await sleep(4 * minuteMs);
  await world.lose(pair);
  await world.consume("eu");
  world.expectEachOnce();
});

test("events that are replayed to a subscription survive the loss of their region", async () => {
  const world = await start("prices", 8);
  await world.admin.moveDurable({ ...pair, ...durable });
  await world.consume("eu");
  world.handled.length = 0;
  const since = Date.now() - 60 * minuteMs;

  const request = { from: "us", destination: "topic://prices", since, subscription: durable };
  const { sent, warning } = await world.admin.replay(request);
  expect([sent, warning]).toEqual([8, undefined]);
  await world.consume("eu", { limit: 3 });
  await world.lose(reversed);

  await world.consume("us");
  world.expectEachOnce();
});
