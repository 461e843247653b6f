import rhea from "rhea";
import { describe, test, vi } from "vitest";
import {
  type Client,
  type ConsumeOptions,
  connect,
  type SpanMqError,
  type SpanMqMessage,
} from "../../../client/index.ts";
import { createGateway } from "../../../gateway/index.ts";
import { connectJms, settle } from "../../gateway/jms/jms-client.ts";
import { longWait } from "../../support/eventually.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { startRegionProxy } from "../failover/region-proxy.ts";
import { numbered } from "../fake-broker.ts";
import { useEmulatedNetwork } from "../test-network.ts";

const names = "moving poison expiring large repeated quotes owned crashed failover jms".split(" ");
const settings = {
  subscriptionGrace: 0,
  largeMessages: true,
  queues: names.map((name) => `homed.${name}.fifo`),
  destinationPolicies: [
    { destination: "queue://homed.>", home: "us", visibilityTimeoutSeconds: 10 },
    {
      destination: "queue://homed.poison.fifo",
      home: "us",
      redeliveryPolicy: { maximumRedeliveries: 1, initialRedeliveryDelay: 0, redeliveryDelay: 0 },
    },
  ],
};
const { connectTo, env } = useEmulatedNetwork(
  {
    network: "test",
    brokers: {
      us: { ...settings, region: "us-east-1" },
      eu: { ...settings, region: "eu-west-1" },
    },
    links: ["us <-> eu"],
  },
  [],
);

async function collect(connection: Client, queue: string, options?: ConsumeOptions) {
  const messages: SpanMqMessage[] = [];
  const consumer = await connection.consume(queue, (each) => void messages.push(each), options);
  await connection.ready();
  return { messages, consumer, texts: () => messages.map(({ text }) => text) };
}

async function sendAll(connection: Client, queue: string, texts: readonly string[]) {
  for (const text of texts) await connection.send(queue, text, { groupId: "group" });
}

function waitFor(check: () => unknown): Promise<unknown> {
  return vi.waitFor(check, longWait);
}

const deadLetters: SpanMqMessage[] = [];
let deadLetterConsumer: Promise<unknown> | undefined;

/** A queue keeps its messages, so this does not wait for `ready()` behind the other tests' events. */
async function findDeadLetter(id: string): Promise<SpanMqMessage> {
  deadLetterConsumer ??= connectTo("us").then((us) =>
    us.consume("ActiveMQ.DLQ", (message) => void deadLetters.push(message)),
  );
  await deadLetterConsumer;
  return vi.waitUntil(() => deadLetters.find((message) => message.id === id), longWait);
}

describe.concurrent("a queue whose home is us", () => {
  test("keeps its order while consumers change region", async ({ expect }) => {
    const problems: Error[] = [];
    const queue = "homed.moving.fifo";
    const sent = sendAll(await connectTo("eu"), queue, numbered(30));
    const texts: string[] = [];
    for (const [index, broker] of ["eu", "us", "eu"].entries()) {
      const connection = await connectTo(broker, problems);
      const count = 10 * (index + 1);
      await connection.consume(queue, ({ text }) =>
        texts.length < count ? texts.push(text) : { later: 0 },
      );
      await waitFor(() => expect(texts).toHaveLength(count));
      await connection.close();
    }
    await sent;
    expect([texts, problems]).toEqual([numbered(30), []]);
  });

  test("answers a request from a consumer in eu", async ({ expect }) => {
    const [us, eu] = [await connectTo("us"), await connectTo("eu")];
    const queue = "homed.quotes.fifo";
    await eu.consume(queue, (request) => eu.reply(request, `${request.text}: 42`), {
      exclusive: true,
    });
    const replies = await Promise.all([
      us.request(queue, "us", { timeout: longWait.timeout }),
      (await connectTo("eu")).request(queue, "eu", { timeout: longWait.timeout }),
    ]);
    expect(replies.map(({ text }) => text)).toEqual(["us: 42", "eu: 42"]);
  });
});

describe.runIf(runsReleaseTests).concurrent("in eu, a queue whose home is us", () => {
  test("dead-letters a message at its redelivery limit", async ({ expect }) => {
    const eu = await connectTo("eu");
    const id = await eu.send("homed.poison.fifo", "poison", { groupId: "group" });
    await sendAll(eu, "homed.poison.fifo", ["next"]);
    const texts: string[] = [];
    await eu.consume("homed.poison.fifo", ({ text }) => {
      texts.push(text);
      if (text === "poison") throw new Error("cannot handle it");
    });
    expect(await findDeadLetter(id)).toMatchObject({ text: "poison" });
    await waitFor(() => expect(texts).toEqual(["poison", "poison", "next"]));
  });

  test("can be browsed, and dead-letters a message that expired there", async ({ expect }) => {
    const eu = await connectTo("eu");
    const queue = "homed.expiring.fifo";
    const id = await eu.send(queue, "stale", { groupId: "group", timeToLive: 30_000 });
    await sendAll(eu, queue, ["next"]);
    const { expiration = 0 } = await vi.waitUntil(
      async () => (await eu.browse(queue))[0],
      longWait,
    );
    await vi.waitUntil(() => Date.now() > expiration, longWait);
    const { texts } = await collect(eu, queue);
    expect(await findDeadLetter(id)).toMatchObject({ text: "stale" });
    await waitFor(() => expect(texts()).toEqual(["next"]));
  });

  test("delivers a large message in its place", async ({ expect }) => {
    const eu = await connectTo("eu");
    const { texts } = await collect(eu, "homed.large.fifo");
    await sendAll(eu, "homed.large.fifo", ["a", "x".repeat(2_000_000), "bb"]);
    await waitFor(() => expect(texts().map(({ length }) => length)).toEqual([1, 2_000_000, 2]));
  });

  test("drops a send that repeats a deduplicationId", async ({ expect }) => {
    const eu = await connectTo("eu");
    const queue = "homed.repeated.fifo";
    const { texts } = await collect(eu, queue);
    for (const connection of [eu, await connectTo("eu")])
      await connection.send(queue, "once", { groupId: "group", deduplicationId: "order-1" });
    await sendAll(eu, queue, ["end"]);
    await waitFor(() => expect(texts()).toContain("end"));
    expect(texts()).toEqual(["once", "end"]);
  });

  test("goes to the exclusive consumer with the highest priority", async ({ expect }) => {
    const [us, eu] = [await connectTo("us"), await connectTo("eu")];
    const queue = "homed.owned.fifo";
    const low = await collect(us, queue, { exclusive: true });
    const high = await collect(eu, queue, { exclusive: true, priority: 1 });
    await sendAll(us, queue, numbered(5));
    await waitFor(() => expect(high.texts()).toEqual(numbered(5)));
    await high.consumer.close();
    await sendAll(us, queue, ["after"]);
    await waitFor(() => expect(low.texts()).toEqual(["after"]));
  });

  test("passes from an owner that is cut off to its successor", async (context) => {
    const queue = "homed.crashed.fifo";
    const proxy = await startRegionProxy(context, env("eu"));
    const owner = await connect({ network: "test", broker: "eu", env: proxy.env, onProblem() {} });
    context.onTestFinished(() => owner.close());
    const us = await connectTo("us");
    const held: string[] = [];
    await owner.consume(queue, ({ text }) => held.push(text) && proxy.fail(), { exclusive: true });
    const successor = await collect(us, queue, { exclusive: true });
    await sendAll(us, queue, numbered(5));
    await waitFor(() => context.expect(successor.texts()).toEqual(numbered(5)));
    context.expect([held, successor.messages[0]?.redelivered]).toEqual([["m0"], true]);
  });

  test("keeps its consumer when a failover connection moves", async (context) => {
    const queue = "homed.failover.fifo";
    // The connection starts at eu, and then fails back.
    const proxy = await startRegionProxy(context, env("us"));
    proxy.fail();
    const problems: SpanMqError[] = [];
    const connection = await connect({
      network: "test",
      brokers: [
        { broker: "us", env: proxy.env },
        { broker: "eu", env: env("eu") },
      ],
      healthCheckIntervalMs: 1_000,
      failbackDelayMs: 0,
      onProblem: (problem) => problems.push(problem as SpanMqError),
    });
    context.onTestFinished(() => connection.close());
    const { texts } = await collect(connection, queue, { exclusive: true });
    const producer = await connectTo("eu");
    await sendAll(producer, queue, ["before"]);
    proxy.recover();
    await waitFor(() => context.expect(connection.broker).toBe("us"));
    await connection.ready();
    await sendAll(producer, queue, ["after"]);
    await waitFor(() => context.expect(texts()).toEqual(["before", "after"]));
    context
      .expect(new Set(problems.map(({ code }) => code)))
      .toEqual(new Set(["BROKER_UNAVAILABLE"]));
  });

  test("is served by the gateway", async ({ expect, onTestFinished }) => {
    const options = { network: "test", broker: "eu", env: env("eu"), port: 0 };
    const gateway = await createGateway({ ...options, fifo: ["queue://homed.jms"] });
    const client = await connectJms(gateway.port);
    onTestFinished(() => client.close().then(() => gateway.close()));
    const filter = rhea.filter.selector("n = 1");
    await expect(client.createConsumer({ address: "homed.jms", filter })).rejects.toMatchObject({
      condition: "amqp:invalid-field",
      description: expect.stringContaining("filter in the handler"),
    });

    const producer = await client.createProducer("homed.jms");
    for (const body of numbered(3)) await producer.send(body);
    await waitFor(async () => {
      const browser = await client.createConsumer({
        address: "homed.jms",
        distribution_mode: "copy",
      });
      await browser.drain();
      await browser.close();
      expect(browser.bodies()).toContain("m0");
    });

    const owner = await client.createConsumer("homed.jms?consumer.exclusive=true");
    const next = await client.createConsumer("homed.jms?consumer.exclusive=true");
    for (const count of [1, 2, 3]) await settle(await owner.take(count), "accept");
    await owner.close();
    await producer.send("after");
    await next.take(1);
    expect([owner.bodies(), next.bodies()]).toEqual([numbered(3), ["after"]]);
  });
});
