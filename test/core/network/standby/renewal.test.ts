import { beforeEach, describe, expect, test } from "vitest";
import { withPointer } from "../../../../core/message/formats/pointer.ts";
import { getSubscriptionQueue } from "../../../../core/presence/durable.ts";
import { toConsumer } from "../../../../core/standby/subscriptions.ts";
import { dayMs, minuteMs } from "../../../support/durations.ts";
import { createMemoryBodies } from "../../../support/memory/bodies.ts";
import { keepInCiIf } from "../../../support/release-only.ts";
import { simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";
import { ledger, loseRegion, orders, standbyNetwork } from "./journal-scene.ts";
import { durable, network, other, prices, start, ticks } from "./topic-scene.ts";

const topic = "topic://payments";
/** With longer intervals, a running primary would count as silent. */
const slowTicks = { tickIntervalMs: dayMs / 6 };

test("recovers a 20-day-old event of a network subscription and of a durable one", async () => {
  const destinationPolicies = ["topic://>", "queue://>"].map((destination) => ({
    destination,
    standby: { broker: "eu", mode: "async" } as const,
  }));
  const brokers = { us: { destinationPolicies }, eu: {} };
  const input = {
    ...networkOf("us <-> eu", {}, { brokers }),
    defaults: { topics: ["payments"] },
    subscriptions: { ledger: { topic: "payments" } },
  };
  const net = await simulate(input, slowTicks);
  const subscriber = net.connect("us");
  await subscriber.consume(topic, { durable });
  await net.run(60_000);
  await subscriber.close();
  net.publish("us", topic, ["old"]);
  await net.run(20 * dayMs);
  net.publish("us", topic, ["recent"]);
  await net.run(dayMs / 4);
  net.cut("us");
  net.stall("us");

  const job = await net.promote("us", "eu", { since: "all" });

  const consumer = await net.startConsumer("eu", "queue://ledger");
  await net.run(60_000);
  expect(consumer.bodies().toSorted()).toEqual(["old", "recent"]);
  expect(job.subscriptions).toMatchObject([{ subscription: "app:audit", total: 2, sent: 2 }]);
});

type Scene = Awaited<ReturnType<typeof start>>;

async function startTopics(input = network()): Promise<Scene> {
  const net = await start(input, 0, slowTicks);
  await net.run(dayMs / 4);
  return net;
}

/** Lets the days pass, of which the primary is lost for the last `lostDays`. */
async function wait(net: Scene, days: number, lostDays: number): Promise<void> {
  await net.run((days - lostDays) * dayMs + dayMs / 4);
  net.lose();
  await net.run(lostDays * dayMs);
}

describe.for([
  ["while its primary runs", 0],
  ["and its primary is lost for the last 20", 20],
  ["and its primary is lost throughout", 40],
] as const)("an event that waits for 40 days %s", ([, lostDays]) => {
  // In the middle row, the primary and then the standby renew the copy.
  beforeEach(({ skip }) => keepInCiIf(lostDays === 20, skip));

  test("reaches only the subscriptions that lack it", async () => {
    const net = await startTopics();
    const younger = { ...durable, subscriptionName: "younger" };
    await net.visit("us");
    await net.subscribe("us", prices, { durable: other });
    await net.publish(["old"]);
    await net.visit("us", prices, { durable: younger });
    await wait(net, 40, lostDays);

    await net.promote("us", "eu");

    expect(await net.visit("eu")).toEqual(["old"]);
    expect(await net.visit("eu", prices, { durable: other })).toEqual([]);
    expect(await net.visit("eu", prices, { durable: younger })).toEqual([]);
    expect(net.problems()).toEqual([]);
  });

  test("is not repeated for a subscription at both brokers", async () => {
    const net = await startTopics();
    await net.visit("us");
    await net.visit("us", prices, { durable: other });
    await net.visit("eu");
    await net.publish(["old"]);
    expect(await net.visit("eu")).toEqual(["old"]);
    await wait(net, 40, lostDays);

    await net.promote("us", "eu");

    expect(await net.visit("eu")).toEqual([]);
    expect(await net.visit("eu", prices, { durable: other })).toEqual(["old"]);
  });

  test("reaches a subscription at both brokers if it never crossed the link", async () => {
    const net = await startTopics();
    await net.visit("us");
    await net.visit("eu");
    await net.command("us", "to-eu", "stop");
    await net.run(minuteMs);
    await net.publish(["old"]);
    await wait(net, 40, lostDays);
    expect(await net.visit("eu")).toEqual([]);

    await net.promote("us", "eu");

    expect(await net.visit("eu")).toEqual(["old"]);
  });

  test("reaches a subscription that SNS fills with envelopes", async () => {
    const consumers = [{ destination: prices, ...durable }];
    const net = await startTopics(network({ consumers }));
    await net.publish(["old"]);
    const queue = getSubscriptionQueue(toConsumer({ durable, destination: prices as never }));
    const { arn } = net.broker("us").where.queueOf({ to: "own-queue", queue });
    const [waiting] = net.cloud.queues.receive(arn, 1, 0) ?? [];
    expect(JSON.parse(waiting?.body ?? "")).toMatchObject({ Type: "Notification" });
    await wait(net, 40, lostDays);

    await net.promote("us", "eu", { since: "all" });

    expect(await net.visit("eu")).toEqual(["old"]);
  });
});

describe("a silent primary's copies", () => {
  test("keep the order of a FIFO topic, which was 12 days old at the failure", async () => {
    const net = await startTopics();
    await net.visit("us", ticks);
    await net.publish(["1", "2"], ticks);
    await net.run(12 * dayMs);
    await net.publish(["3"], ticks);
    await wait(net, 20, 20);

    await net.promote("us", "eu");

    expect(await net.visit("eu", ticks)).toEqual(["1", "2", "3"]);
  });

  test("include an event that is scheduled beyond their 15 days", async () => {
    const net = await startTopics();
    await net.visit("us");
    const producer = net.connect("us");
    await producer.send(prices, "later", { delayMs: 20 * dayMs });
    await producer.close();
    await wait(net, 18, 18);

    await net.promote("us", "eu");
    await net.run(3 * dayMs);

    expect(await net.visit("eu")).toEqual(["later"]);
  });

  test("expire if no subscription lacks their events", async () => {
    const net = await startTopics();
    await net.subscribe("us");
    await net.visit("us", prices, { durable: other, selector: "kind = 'fx'" });
    await net.publish(["consumed"]);
    await wait(net, 17, 17);

    expect(net.broker("eu").retained.journals.objects.keys("us/copies/")).toEqual([]);
  });

  test("keep the order of a FIFO queue whose messages were copied in reverse", async () => {
    const net = await loseRegion(standbyNetwork(), slowTicks);
    const [first, second] = ["1", "2"].map((id) =>
      net.messages(ledger, [id], { position: `us.ingress.${id}` }),
    );
    net.copy(second ?? []);
    await net.run(3 * dayMs);
    net.copy(first ?? []);
    await net.run(27 * dayMs);

    await net.promote("us", "eu");

    expect(net.recovered(ledger)).toEqual(["1", "2"]);
  });

  test("keep their times for --since", async () => {
    const plain = standbyNetwork("async", { consumers: [{ destination: orders }] });
    const net = await loseRegion(plain, slowTicks);
    net.copy(net.messages(orders, ["finished"]));
    await net.run(dayMs);
    const since = net.now();
    net.copy(net.messages(orders, ["waiting"]));
    await net.run(20 * dayMs);

    await net.promote("us", "eu", { since });

    expect(net.recovered()).toEqual(["waiting"]);
  });

  test("need no --since if the declared consumer sent receipts until the failure", async () => {
    const declared = standbyNetwork("async", { consumers: [{ destination: orders }] });
    const net = await loseRegion(declared, slowTicks);
    const messages = net.messages(orders, ["finished", "waiting"]);
    net.copy(messages);
    net.consume(messages.slice(0, 1));
    await net.run(40 * dayMs);

    await net.promote("us", "eu");

    expect(net.recovered()).toEqual(["waiting"]);
  });

  test("are all renewed by invocations that have time for only one batch", async () => {
    const net = await loseRegion(standbyNetwork(), { tickIntervalMs: dayMs / 8 });
    const ids = Array.from({ length: 1_200 }, (_, index) => `m${index}`);
    net.copy(net.messages(orders, ids));
    net.standby.invocation = (ports, work) => {
      const writes = net.standby.objects.usage.write;
      const hasTimeLeft = () => work !== "maintain" || net.standby.objects.usage.write < writes + 1;
      return { ...ports, hasTimeLeft };
    };
    await net.run(17 * dayMs);

    expect(await net.promote("us", "eu", { isDryRun: true })).toMatchObject({
      destinations: [{ total: ids.length }],
    });
  });

  test("keep a large message's body in the standby's bucket", async () => {
    const input = standbyNetwork("async", { largeMessages: true });
    const eu = { ...input.brokers.eu, largeMessages: true };
    const net = await loseRegion(
      { ...input, brokers: { ...input.brokers, eu } } as never,
      slowTicks,
    );
    const bodies = createMemoryBodies(net.now);
    net.standby.invocation = (ports) => ({ ...ports, bodies });
    const getBucket = (broker: string) => net.broker(broker).where.own.bodyBucket;
    const key = `${"a".repeat(64)}.txt`;
    const body = { bucket: getBucket("eu"), key };
    await bodies.write(body, "large");
    const pointer = { bucket: getBucket("us").name, key, bytes: 5 };
    net.copy(net.messages(orders, ["large"]).map((message) => withPointer(message, pointer)));

    await net.run(60 * dayMs);

    expect(await bodies.readWriteTime(body)).toBeGreaterThan(net.now() - 15 * dayMs);
  });

  test("are no longer renewed after a promotion", async () => {
    const net = await loseRegion(standbyNetwork(), slowTicks);
    net.copy(net.messages(orders, ["recovered"]));
    await net.run(minuteMs);
    await net.promote("us", "eu");

    await net.run(17 * dayMs);

    expect(net.standby.objects.keys("us/copies/")).toEqual([]);
  });
});
