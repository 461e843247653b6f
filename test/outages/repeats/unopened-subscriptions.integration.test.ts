import { expect, test } from "vitest";
import { dayMs } from "../../../core/delivery/retention.ts";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { skipTime, sleep } from "../../support/virtual-aws/running-clock.ts";
import { type Broker, createBodies, pair, regions, startWorld } from "./world.ts";

/** Starts two regions, and creates a durable subscription at `us`. */
async function start({ isOneWay = false, topic = "prices" } = {}) {
  const policies = [{ destination: `topic://${topic}`, standby: { broker: "eu", mode: "sync" } }];
  const input = {
    defaults: { topics: [topic] },
    brokers: {
      us: { region: regions.us, ...(isOneWay && { destinationPolicies: policies }) },
      eu: { region: regions.eu },
    },
    links: [isOneWay ? "us -> eu" : { link: "us <-> eu", standby: "sync" }],
  };
  const world = await startWorld({ ...prepareNetwork(input, [], 1), functions: [] });

  async function subscribe(broker: Broker) {
    const connection = await world.open(broker, { clientID: "app" });
    await connection.subscribeDurable(topic, "audit", world.handle);
    return connection;
  }

  async function publish(broker: Broker, prefix: string): Promise<string[]> {
    const connection = await world.open(broker);
    const texts = createBodies(prefix, 3);
    for (const text of texts) await connection.publish(topic, text, { groupId: "all" });
    await connection.close();
    await sleep(10_000);
    return texts;
  }

  const subscriber = await subscribe("us");
  await sleep(minuteMs);
  return {
    ...world,
    subscriber,
    subscribe,
    publish,
    listHolders: async () => (await world.admin.listDurables()).items.map(({ broker }) => broker),
    async consumeAt(broker: Broker): Promise<string[]> {
      await subscribe(broker);
      await sleep(2 * minuteMs);
      return world.handled.toSorted();
    },
  };
}

/** No function runs during the skipped time. */
async function skip(ms: number): Promise<void> {
  skipTime(ms);
  await sleep(3 * minuteMs);
}

test.for([1, 2])(
  "an outage repeats nothing after a drill that promotes %i times",
  async (times, { skip }) => {
    keepInCiIf(times === 2, skip);
    const { aws, admin, subscriber, publish, listHolders, consumeAt } = await start();
    for (let done = 0; done < times; done++) await admin.promote(pair);
    await admin.endPromotion(pair);
    expect(await listHolders()).toEqual(["us"]);
    const handled = await publish("us", "handled");
    await subscriber.close();
    const waiting = await publish("us", "waiting");

    aws.fail(regions.us, "error");
    await admin.promote(pair);

    expect(await consumeAt("eu")).toEqual([...handled, ...waiting]);
  },
);

test.for([
  { link: "us <-> eu", holder: "us" },
  { link: "us -> eu", holder: "eu" },
] as const)("over $link, $holder keeps the events of an outage", async ({ link, holder }) => {
  const world = await start({ isOneWay: link === "us -> eu" });
  await world.subscriber.close();
  const before = await world.publish("us", "before");
  world.aws.fail(regions.us, "error");
  await world.admin.promote(pair);
  const during = await world.publish("eu", "during");
  world.aws.restore(regions.us);

  await world.admin.endPromotion(pair);

  expect(await world.listHolders()).toEqual([holder]);
  expect(await world.consumeAt(holder)).toEqual([...before, ...during]);
});

test.for([
  { topic: "prices", waited: 6, before: 0, after: 9 },
  { topic: "prices", waited: 6, before: 8.5, after: 0 },
  { topic: "ticks.fifo", waited: 12.5, before: 0, after: 2 },
])(
  "events of $topic that waited $waited days outlast an outage of $before days before the promotion and $after after it",
  async ({ topic, waited, before, after }) => {
    const { aws, admin, subscriber, publish, consumeAt } = await start({ topic });
    await subscriber.close();
    const events = await publish("us", "event");
    await sleep(minuteMs);
    await skip(waited * dayMs);
    aws.fail(regions.us, "error");
    await skip(before * dayMs);
    await admin.promote(pair);
    await skip(after * dayMs);
    aws.restore(regions.us);

    await admin.endPromotion(pair);

    expect(await consumeAt("eu")).toEqual(events);
  },
);

test.for(["before", "after"] as const)(
  "a subscriber that opens at the standby just %s the end's removal gets each event once",
  async (when) => {
    const { aws, admin, subscriber, subscribe, publish, loseAndRestore, handled, listHolders } =
      await start();
    await subscriber.close();
    const events = await publish("us", "event");
    await loseAndRestore();
    let opened: Promise<unknown> | undefined;
    aws.interfere(({ operation, input }) => {
      const isRequest = /^Send/.test(operation) && JSON.stringify(input).includes("unsubscribe");
      if (opened || (when === "before" ? !isRequest : operation !== "DeleteQueue"))
        return undefined;
      opened = subscribe("eu");
      // The request is lost, so the subscriber is first.
      return when === "before" ? { Successful: input.Entries, Failed: [] } : undefined;
    });

    await admin.endPromotion(pair);
    await opened;
    await sleep(3 * minuteMs);

    expect(handled.toSorted()).toEqual(events);
    expect(await listHolders()).toEqual(["eu"]);
  },
);
