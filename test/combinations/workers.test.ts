import { describe, expect, onTestFinished, test } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { formatDeadLetter } from "../../cli/messaging/message-format.ts";
import { type ConsumeOptions, connect, type SendOptions } from "../../client/index.ts";
import { synthesise } from "../../local/synthesise.ts";
import { numbered } from "../client/fake-broker.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";
import { brokers, regions } from "./network.ts";
import type { Broker } from "./plan.ts";

const copies = "Consumer.a.VirtualTopic.news";
const input = {
  bestEffortFifoQueues: ["jobs.fifo"],
  defaults: {
    queues: ["jobs", "grouped", "limited", "jobs.fifo", "homed.fifo", copies],
    topics: ["news", "VirtualTopic.news"],
    destinationPolicies: [
      { destination: "queue://grouped", messageGroups: true },
      { destination: "queue://homed.fifo", home: "us" },
      { destination: "queue://limited", redeliveryPolicy: { maximumRedeliveries: 1 } },
    ],
  },
  brokers: {
    us: {
      region: regions.us,
      largeMessages: true,
      virtualDestinations: [{ virtualTopic: "topic://VirtualTopic.>", selectorAware: true }],
    },
    eu: { region: regions.eu, largeMessages: true },
  },
  links: ["us <-> eu"],
};
const prepared = prepareNetwork(input);
const longJobMs = 60_000;

async function start(queue: string, stacks = prepared.stacks) {
  const aws = await startVirtualNetwork(stacks);
  const network = { network: "shop", brokers: aws.brokers };
  const open = (broker: Broker) => aws.connect(broker);
  const us = await open("us");

  async function consume(broker: Broker, options: ConsumeOptions = {}) {
    const connection = await open(broker);
    const texts: string[] = [];
    const worker = await connection.consume(
      queue,
      async ({ text }) => {
        texts.push(text);
        if (text === "long") await sleep(longJobMs);
      },
      options,
    );
    await connection.ready();
    return { ...worker, connection, texts };
  }

  /** Gives the brokers time to learn of a change before, and to deliver afterwards. */
  async function send(bodies: readonly string[], options?: (body: string) => SendOptions) {
    await sleep(8_000);
    for (const body of bodies) await us.send(queue, body, options?.(body));
    await sleep(8_000);
  }

  return { aws, network, us, open, consume, send, admin: await connectAdmin(network) };
}

describe("a consumer that closes during a long job", () => {
  test.for([{}, { prefetchSize: 5 }])("attracts no new work with %j", async (options) => {
    const { consume, send } = await start("jobs");
    const closing = await consume("eu", options);
    await send(["long"]);
    const other = await consume("us");
    const closed = closing.connection.close();
    await send(numbered(20));
    expect(other.texts).toHaveLength(20);
    await closed;
    expect([closing.texts, other.texts.length]).toEqual([["long"], 20]);
  });

  test.for([
    ["jobs", "us", { exclusive: true }],
    ["jobs", "eu", { exclusive: true }],
    ["grouped", "us", {}],
    ["grouped", "eu", {}],
    ["jobs.fifo", "us", {}],
    ["jobs.fifo", "eu", {}],
    ["homed.fifo", "eu", { exclusive: true }],
  ] as const)(
    "keeps what it owns of %s at %s, and strands nothing",
    async ([queue, broker, options], { skip }) => {
      keepInCiIf(broker === "eu", skip);
      const { consume, send } = await start(queue);
      const owner = await consume(broker, options);
      await send(["long"], () => ({ groupId: "m0" }));
      const successor = await consume(broker === "us" ? "eu" : "us", options);
      const closed = owner.close();
      await send(numbered(4), (groupId) => ({ groupId }));
      expect(successor.texts).not.toContain("m0");
      if (queue === "grouped") expect(successor.texts).toHaveLength(3);
      if ("exclusive" in options) expect(successor.texts).toEqual([]);
      await closed;
      await sleep(30_000);
      expect(successor.texts.toSorted()).toEqual(numbered(4));
    },
  );
});

test("a closing exclusive owner strands nothing while an ordinary consumer remains", async () => {
  const { consume, send } = await start("jobs");
  const owner = await consume("eu", { exclusive: true });
  await send(["long"]);
  const ordinary = await consume("us");
  const closed = owner.close();
  await send(numbered(10));
  await closed;
  await sleep(30_000);
  expect(ordinary.texts.toSorted()).toEqual(numbered(10));
});

describe("a paused consumer", () => {
  test.for(["jobs", "grouped", "jobs.fifo", "homed.fifo"])(
    "attracts nothing from %s",
    async (queue) => {
      const { consume, send } = await start(queue);
      const [paused, other] = [await consume("eu"), await consume("us")];
      await paused.pause();
      await paused.connection.ready();
      await send(numbered(8), (groupId) => ({ groupId }));
      expect([paused.texts.length, other.texts.length]).toEqual([0, 8]);
      await Promise.all([paused.resume(), other.pause()]);
      await send(numbered(8), (groupId) => ({ groupId }));
      expect([paused.texts.length, other.texts.length]).toEqual([8, 8]);
    },
  );

  test.for([
    [{}, longJobMs],
    [{}, 12 * 60_000],
    [{ prefetchSize: 1 }, longJobMs],
  ] as const)(
    "resumes its FIFO backlog in order with %j after %i ms",
    async ([options, pauseMs], { skip }) => {
      keepInCiIf(pauseMs === longJobMs, skip);
      const { consume, send } = await start("jobs.fifo");
      const worker = await consume("eu", options);
      await send(["long", "a", "b"]);
      await worker.pause();
      await send(["c"]);
      await sleep(pauseMs);
      await worker.resume();
      await send(["d"]);
      await sleep(30_000);
      expect(worker.texts).toEqual(["long", "a", "b", "c", "d"]);
    },
  );

  test("passes its FIFO backlog on in order, after its running job", async () => {
    const { consume, send } = await start("jobs.fifo");
    const paused = await consume("eu");
    await send(["long", "a"]);
    await paused.pause();
    const other = await consume("us");
    await send(["b"]);
    expect(other.texts).toEqual([]);
    await sleep(2 * longJobMs);
    expect([paused.texts, other.texts]).toEqual([["long"], ["a", "b"]]);
  });

  test("is not overtaken while its FIFO backlog may not return", async () => {
    const defaults = { ...input.defaults, policy: { replayWhenNoConsumers: false } };
    const { stacks } = prepareNetwork({ ...input, defaults });
    const { consume, send } = await start("jobs.fifo", stacks);
    const paused = await consume("eu");
    await send(["long", "a"]);
    await paused.pause();
    const other = await consume("us");
    await send(["b"]);
    await sleep(2 * longJobMs);
    expect(other.texts).toEqual([]);
    await Promise.all([paused.resume(), sleep(longJobMs)]);
    expect([...paused.texts, ...other.texts]).toEqual(["long", "a", "b"]);
  });

  test("stays the exclusive owner, and operators can see why messages wait", async () => {
    const { consume, send, admin } = await start("jobs");
    const owner = await consume("eu", { exclusive: true });
    const standby = await consume("us", { exclusive: true });
    await Promise.all([owner.pause(), sleep(70_000)]);
    await send(["a"]);
    expect((await admin.listConsumers({ broker: "eu" })).items).toMatchObject([
      { stopped: "paused" },
    ]);
    expect((await admin.status()).problems).toMatchObject([
      { severity: "warning", message: expect.stringContaining("is paused") },
    ]);
    await owner.resume();
    await sleep(2_000);
    expect([owner.texts, standby.texts]).toEqual([["a"], []]);
  });

  test.for(brokers)("does not succeed an exclusive owner at %s", async (broker) => {
    const { consume, send } = await start("jobs");
    const owner = await consume(broker, { exclusive: true });
    const paused = await consume("eu", { exclusive: true });
    const successor = await consume("us", { exclusive: true });
    await Promise.all([paused.pause(), sleep(5_000)]);
    await Promise.all([owner.close(), sleep(70_000)]);
    await send(["a"]);
    await paused.resume();
    await send(["b"]);
    await successor.close();
    await send(["c"]);
    expect([successor.texts, paused.texts]).toEqual([["a", "b"], ["c"]]);
  });

  test("is the cause that why gives for a backlog", async () => {
    const { consume, send, admin } = await start("jobs");
    await (await consume("eu")).pause();
    await send(["a"]);
    const { routes } = await admin.why({ destination: "queue://jobs", from: "us" });
    expect(routes[0]?.causes[0]).toMatchObject({
      blocking: true,
      message: "Every consumer of queue://jobs at eu is paused.",
    });
  });

  test("keeps the messages of a topic, and the copies of a virtual topic", async () => {
    const { consume, us } = await start(copies);
    const { connection, texts, ...worker } = await consume("eu", { selector: "JMSPriority = 4" });
    const subscriber = await connection.subscribe("news", ({ text }) => texts.push(text));
    await Promise.all([worker.pause(), subscriber.pause()]);
    await sleep(6 * 60_000);
    for (const topic of ["VirtualTopic.news", "news"]) await us.publish(topic, topic);
    await sleep(10_000);
    expect(texts).toEqual([]);
    await Promise.all([worker.resume(), subscriber.resume(), sleep(10_000)]);
    expect(texts.toSorted()).toEqual(["VirtualTopic.news", "news"]);
  });

  test("keeps the messages of a temporary queue", async () => {
    const { us } = await start("jobs");
    const { name } = await us.createTemporaryQueue();
    const texts: string[] = [];
    const worker = await us.consume(name, ({ text }) => texts.push(text));
    await Promise.all([worker.pause(), us.send(name, "a"), sleep(10_000)]);
    expect(texts).toEqual([]);
    await Promise.all([worker.resume(), sleep(11_000)]);
    expect(texts).toEqual(["a"]);
  });

  test("stays paused through a failover, and then resumes its batches", async () => {
    const { aws, network } = await start("jobs");
    const connection = await connect({
      network: "shop",
      brokers: network.brokers,
      onProblem: () => {},
    });
    onTestFinished(() => connection.close());
    const sizes: number[] = [];
    const worker = await connection.consumeBatch("jobs", ({ length }) => sizes.push(length));
    await worker.pause();
    aws.fail(regions.us, "error");
    await Promise.all(numbered(3).map((body) => connection.send("jobs", body)));
    await sleep(10_000);
    expect([connection.broker, sizes]).toEqual(["eu", []]);
    await Promise.all([worker.resume(), sleep(10_000)]);
    expect([worker.health().healthy, sizes]).toEqual([true, [3]]);
  });
});

test("a timeout counts towards the redelivery limit, and a close() does not", async () => {
  const { consume, send, admin } = await start("limited");
  await send(["long"]);
  for (let count = 0; count < 2; count++) await (await consume("us")).close({ timeout: 2_000 });
  const { texts } = await consume("us", { handlerTimeout: 1_000 });
  await sleep(30_000);
  expect(texts).toHaveLength(2);
  expect((await admin.status()).deadLetters).toMatchObject([{ messages: 1 }]);
});

test("a dead letter shows the stack and causes of its error, until it is redriven", async () => {
  const { us, send, admin } = await start("limited");
  const cause = new Error("connect ECONNREFUSED");
  const properties: object[] = [];
  await send(["a", "b"]);
  await us.consumeBatch("limited", function callPaymentService(messages) {
    const error = new TypeError("fetch failed", { cause });
    const failing = messages.filter(({ text, deadLetterId }) => text === "a" && !deadLetterId);
    for (const message of messages) if (message.deadLetterId) properties.push(message.properties);
    return { failed: failing.map((message) => ({ message, error })) };
  });
  await sleep(30_000);
  const letters = await admin.listDeadLetters({ broker: "us" });
  const explanation =
    "Exceeded the redelivery limit: delivery 2 failed with TypeError: fetch failed";
  expect(letters).toMatchObject([
    { explanation, message: { text: "a", properties: { dlqDeliveryFailureCause: explanation } } },
  ]);
  expect(letters.map(formatDeadLetter).join()).toMatch(
    /fetch failed\n +at callPaymentService .*\n +Caused by: Error: connect ECONNREFUSED\n +at /s,
  );
  await admin.redrive({ broker: "us" });
  await sleep(10_000);
  expect(properties).toEqual([{}]);
});

test("a consumer is unhealthy while its queue's home is down", async () => {
  const { aws, consume } = await start("homed.fifo");
  const worker = await consume("eu");
  aws.fail(regions.us, "error");
  await sleep(30_000);
  expect(worker.health().healthy).toBe(false);
  aws.restore(regions.us);
  await sleep(10_000);
  expect(worker.health().healthy).toBe(true);
});

test("a temporary queue's consumer is unhealthy while its inbox cannot be polled", async () => {
  const { aws, us } = await start("jobs");
  const worker = await us.consume((await us.createTemporaryQueue()).name, () => {});
  aws.fail(regions.us, "error");
  await sleep(30_000);
  expect(worker.health()).toMatchObject({ healthy: false, lastError: { code: "RECEIVE_FAILED" } });
  aws.restore(regions.us);
  await sleep(10_000);
  expect(worker.health()).toMatchObject({ healthy: true, lastPollAt: expect.any(Number) });
});

describe("a disabled function", () => {
  const { network } = prepared;
  const disabled = { count: 1, priority: 0, disabled: true } as const;
  const consumers = [
    ...["limited", "jobs", copies].map((name) => ({ ...disabled, destination: `queue://${name}` })),
    { destination: "queue://jobs", count: 1, priority: 0 },
    {
      ...disabled,
      destination: "topic://news",
      durable: { clientID: "app", subscriptionName: "audit" },
      ownQueue: "audit",
    },
  ];
  const changed = network.brokers.map((each) => (each.id === "us" ? { ...each, consumers } : each));
  const stacks = synthesise({ ...network, brokers: changed }, {}, 0);

  test("attracts nothing, and no drain uses up the deliveries of its backlog", async () => {
    const { consume, send } = await start("limited", stacks);
    await send(["waiting"]);
    const other = await consume("eu");
    await send(numbered(4));
    await sleep(70_000);
    expect(other.texts.toSorted()).toEqual(numbered(4));
  });

  test("keeps its messages, and status reports them", async () => {
    const { us, send, admin } = await start("jobs", stacks);
    for (const topic of ["VirtualTopic.news", "news"]) await us.publish(topic, "a");
    await send(["a"]);
    expect((await admin.status()).problems.map(({ message }) => message).sort()).toEqual(
      [`queue://${copies}`, "queue://jobs", "topic://news"].map(
        (name) => `${name} holds 1 message at us, where a Lambda consumer is disabled.`,
      ),
    );
  });
});

test("a batch counts the bodies of large messages", async () => {
  const { us, send } = await start("jobs");
  await send(numbered(5).map((body) => body.padEnd(1_100_000)));
  const sizes: number[] = [];
  await us.consumeBatch("jobs", ({ length }) => sizes.push(length), { maxBytes: 2_500_000 });
  await sleep(5_000);
  expect(sizes).toEqual([2, 2, 1]);
});
