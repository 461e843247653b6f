import { PublishCommand } from "@aws-sdk/client-sns";
import { GetQueueAttributesCommand, SetQueueAttributesCommand } from "@aws-sdk/client-sqs";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import {
  type Client,
  connect,
  defineQueue,
  type SendOptions,
  type SpanMqMessage,
} from "../../client/index.ts";
import { longWait } from "../support/eventually.ts";
import { twoRegions, useNetwork } from "./test-network.ts";

const { clients, connectTo, env } = useNetwork(twoRegions());

type Kind = "queue" | "topic";
const kinds: readonly { readonly kind: Kind }[] = [{ kind: "queue" }, { kind: "topic" }];

/** Starts a consumer. `arrived` resolves with its first `count` messages. */
async function listen(connection: Client, kind: Kind, name: string, count = 1) {
  const received: SpanMqMessage[] = [];
  const { promise: arrived, resolve } = Promise.withResolvers<readonly SpanMqMessage[]>();
  const handler = (message: SpanMqMessage): void => {
    received.push(message);
    if (received.length === count) resolve(received);
  };
  await (kind === "queue"
    ? connection.consume(name, handler)
    : connection.subscribe(name, handler));
  return { arrived };
}

function connectBoth() {
  return Promise.all([connectTo("us"), connectTo("eu")]);
}

/** Sends a message in us and returns it as a consumer in eu receives it. */
async function sendAcrossLink(
  kind: Kind,
  name: string,
  body: string | Uint8Array,
  options: SendOptions = {},
): Promise<SpanMqMessage> {
  const [us, eu] = await connectBoth();
  const { arrived } = await listen(eu, kind, name);
  await eu.ready({ timeout: longWait.timeout });
  await (kind === "queue" ? us.send(name, body, options) : us.publish(name, body, options));
  const [message] = await arrived;
  await eu.close();
  return message as SpanMqMessage;
}

function texts(messages: readonly SpanMqMessage[]): readonly string[] {
  return messages.map(({ text }) => text).toSorted();
}

const headers = {
  correlationId: "c-1",
  replyTo: "queue://replies",
  type: "order",
  priority: 7,
  groupId: "g-1",
  groupSequence: 3,
  userId: "u-1",
  deliveryMode: "NON_PERSISTENT",
} as const;

describe.concurrent.for(kinds)("a $kind message that crosses a link", ({ kind }) => {
  test("arrives once, with the id that both sends of its deduplicationId return", async () => {
    const [us, eu] = await connectBoth();
    const name = `${kind}s.repeated`;
    const { arrived } = await listen(eu, kind, name, 2);
    await eu.ready({ timeout: longWait.timeout });
    const send = (deduplicationId: string) =>
      us[kind === "queue" ? "send" : "publish"](name, deduplicationId, { deduplicationId });
    const [first, repeat, other] = [await send("a"), await send("a"), await send("b")];
    expect(repeat).toBe(first);
    expect((await arrived).map(({ id }) => id).toSorted()).toEqual([first, other].toSorted());
  });

  test("C01: keeps fourteen properties with their types, and its headers", async () => {
    const numbers = Object.fromEntries(Array.from({ length: 5 }, (_, n) => [`n${n}`, n]));
    const properties = {
      ...numbers,
      yes: true,
      text: "x",
      half: 0.5,
      negative: -0,
      long: 2n ** 60n,
      none: null,
      float: { type: "float", value: 1.5 },
      byte: { type: "byte", value: 7 },
      short: { type: "short", value: 300 },
    } as const;
    const received = await sendAcrossLink(kind, `${kind}s.properties`, "hello", {
      ...headers,
      properties,
    });
    expect(received).toMatchObject({
      text: "hello",
      ...headers,
      brokerPath: ["us"],
      destination: `${kind}://${kind}s.properties`,
    });
    expect(received.properties).toEqual({
      ...numbers,
      yes: true,
      text: "x",
      half: 0.5,
      negative: -0,
      long: 2n ** 60n,
      none: null,
      float: 1.5,
      byte: 7,
      short: 300,
    });
  });

  test("C21: keeps control characters, lone surrogates and bytes as they are", async () => {
    const odd = `a\u0000\u001f\ud800b\ufffe`;
    const received = await sendAcrossLink(kind, `${kind}s.odd`, odd, { properties: { odd } });
    expect([received.text, received.properties.odd]).toEqual([odd, odd]);
    const bytes = Uint8Array.from({ length: 256 }, (_, n) => n);
    expect((await sendAcrossLink(kind, `${kind}s.bytes`, bytes)).bytes).toEqual(bytes);
  });

  test("C22: keeps an empty body, an empty property and one without a value", async () => {
    const received = await sendAcrossLink(kind, `${kind}s.empty`, "", {
      properties: { p: "", p2: null },
    });
    expect([received.text, received.properties]).toEqual(["", { p: "", p2: null }]);
  });
});

describe.concurrent("a consumer in the other region", () => {
  test("receives by pattern from queues that are created later", async () => {
    const [us, eu] = await connectBoth();
    const { arrived } = await listen(eu, "queue", "queue://later.>", 2);
    await eu.ready({ timeout: longWait.timeout });
    await us.send("queue://later.one", "1");
    await us.send("queue://later.two.deep", "2");
    expect(
      (await arrived).map(({ text, destination }) => `${destination} ${text}`).toSorted(),
    ).toEqual(["queue://later.one 1", "queue://later.two.deep 2"]);
  });

  test("receives from both queues of a composite", async () => {
    const [us, eu] = await connectBoth();
    const { arrived } = await listen(eu, "queue", "queue://left,right", 2);
    await eu.ready({ timeout: longWait.timeout });
    await us.send("left", "l");
    await us.send("right", "r");
    expect(texts(await arrived)).toEqual(["l", "r"]);
  });

  test("receives a message that was sent to a composite", async () => {
    const [us, eu] = await connectBoth();
    const onBoth = await Promise.all([listen(eu, "queue", "both"), listen(eu, "topic", "both")]);
    const onEach = await Promise.all([
      listen(eu, "topic", "topic://each.a"),
      listen(eu, "topic", "topic://each.b"),
    ]);
    await eu.ready({ timeout: longWait.timeout });
    await us.send("queue://both,topic://both", "sent");
    await us.publish("topic://each.a,each.b", "published");
    const arrived = await Promise.all([...onBoth, ...onEach].map((listener) => listener.arrived));
    expect(arrived.flat().map(({ text, destination }) => `${destination} ${text}`)).toEqual([
      "queue://both sent",
      "topic://both sent",
      "topic://each.a published",
      "topic://each.b published",
    ]);
  });

  test("receives a plain SDK publish without attributes by topic pattern", async () => {
    const [us, eu] = await connectBoth();
    await us.publish("topic://ticks.eur", "before");
    const { arrived } = await listen(eu, "topic", "topic://ticks.>");
    await eu.ready({ timeout: longWait.timeout });
    const TopicArn = "arn:aws:sns:us-east-1:000000000000:spanmq-test-us-t-ticks-eur";
    await clients("us").sns.send(new PublishCommand({ TopicArn, Message: "plain" }));
    expect(await arrived).toMatchObject([
      { text: "plain", destination: "topic://ticks.eur", brokerPath: ["us"], properties: {} },
    ]);
  });

  test("receives matching messages, while the others wait at their origin", async () => {
    const [us, eu] = await connectBoth();
    const [cheap, expensive] = [
      Promise.withResolvers<SpanMqMessage>(),
      Promise.withResolvers<SpanMqMessage>(),
    ];
    await eu.consume("queue://offers", expensive.resolve, {
      selector: "price > 10 AND currency = 'EUR'",
    });
    await eu.ready({ timeout: longWait.timeout });
    const offer = (text: string, price: number) =>
      us.send("offers", text, { properties: { price, currency: "EUR" } });
    await offer("cheap", 9);
    await offer("dear", 11);
    expect((await expensive.promise).text).toBe("dear");
    await us.consume("queue://offers", cheap.resolve, { selector: "price <= 10" });
    expect(await cheap.promise).toMatchObject({ text: "cheap", brokerPath: [] });
  });

  test("holds at most prefetchSize messages, while the rest wait in its private queue", async () => {
    const [us, eu] = await connectBoth();
    const releaseHandlers = Promise.withResolvers<void>();
    const allDone = Promise.withResolvers<void>();
    let [inFlight, maxInFlight, done] = [0, 0, 0];
    await eu.consume(
      "queue://narrow",
      async () => {
        inFlight += 1;
        maxInFlight = Math.max(maxInFlight, inFlight);
        await releaseHandlers.promise;
        inFlight -= 1;
        done += 1;
        if (done === 5) allDone.resolve();
      },
      { prefetchSize: 1 },
    );
    await eu.ready({ timeout: longWait.timeout });
    await Promise.all(["1", "2", "3", "4", "5"].map((body) => us.send("narrow", body)));
    const QueueUrl = `http://sqs/000000000000/spanmq-test-eu-s-${eu.id}-c1`;
    const waiting = new GetQueueAttributesCommand({
      QueueUrl,
      AttributeNames: ["ApproximateNumberOfMessages"],
    });
    await vi.waitUntil(
      async () =>
        (await clients("eu").sqs.send(waiting)).Attributes?.ApproximateNumberOfMessages === "4",
      longWait,
    );
    releaseHandlers.resolve();
    await allDone.promise;
    expect(maxInFlight).toBe(1);
  });
});

test.concurrent("reports a failed handler and redelivers its message", async () => {
  const problems: Error[] = [];
  const [us, eu] = [await connectTo("us"), await connectTo("eu", problems)];
  const redelivery = Promise.withResolvers<number>();
  await eu.consume("queue://again", ({ redelivered, deliveryCount }) => {
    if (!redelivered) throw new Error("not today");
    redelivery.resolve(deliveryCount);
  });
  await eu.ready({ timeout: longWait.timeout });
  const QueueUrl = "http://sqs/000000000000/spanmq-test-eu-q-again";
  await clients("eu").sqs.send(
    new SetQueueAttributesCommand({ QueueUrl, Attributes: { VisibilityTimeout: "1" } }),
  );
  await us.send("again", "x");
  expect(await redelivery.promise).toBeGreaterThan(1); // Fault injection may add receives.
  expect(problems.map(({ message, cause }) => `${message}: ${cause}`)).toEqual([
    expect.stringMatching(/handler of queue:\/\/again failed on message .*: Error: not today/),
  ]);
});

test("a definition serves a failover producer and a plain consumer", async () => {
  const orders = defineQueue("typed.orders", z.object({ total: z.coerce.number() }));
  await using us = await connect({ network: "test", brokers: [{ broker: "us", env: env("us") }] });
  const eu = await connectTo("eu");
  const { promise, resolve } = Promise.withResolvers<unknown>();
  await eu.consume(orders, ({ data, text }) => resolve({ data, text }));
  await eu.ready({ timeout: longWait.timeout });
  await expect(eu.send(orders, { total: "x" })).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  await us.send(orders, { total: "12" });
  expect(await promise).toEqual({ data: { total: 12 }, text: '{"total":"12"}' });
  expect([us.broker, eu.broker]).toEqual(["us", "eu"]);
});
