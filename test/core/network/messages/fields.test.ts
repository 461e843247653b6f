import { describe, expect, test } from "vitest";
import { toDestination } from "../../../../core/destination/destination.ts";
import { encodeMessage } from "../../../../core/message/encode/encode.ts";
import type { Message } from "../../../../core/message/message.ts";
import { aMessage } from "../../../support/a-message.ts";
import { sha256 } from "../../../support/hash.ts";
import { type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { chain, networkOf } from "../../../support/simulator/topologies.ts";

const timestamp = Date.UTC(2025, 5, 1);
const timeToLive = 365 * 86_400_000;
const sent = {
  timestamp,
  expiration: timestamp + timeToLive,
  priority: 7,
  deliveryMode: "NON_PERSISTENT",
  correlationId: "c-1",
  replyTo: "queue://replies",
  type: "order",
  groupId: "g-1",
  groupSequence: 3,
  userId: "u-1",
  connection: "conn-0",
  properties: {
    flag: { type: "boolean", value: true },
    byte: { type: "byte", value: -7 },
    short: { type: "short", value: 300 },
    int: { type: "int", value: 70_000 },
    long: { type: "long", value: "9007199254740993" },
    float: { type: "float", value: 1.5 },
    double: { type: "double", value: 0.1 },
    text: { type: "string", value: "é\0" },
    nothing: { type: "null" },
    originalExpiration: { type: "string", value: "1" },
  },
} as const satisfies Partial<Message>;

interface Route {
  readonly destination: string;
  readonly hops: number;
}
const routes: readonly Route[] = ["queue://TEST.FOO", "topic://TEST.FOO"].flatMap((destination) =>
  [1, 2].map((hops) => ({ destination, hops })),
);

/** Sends a message along a chain and returns it as the consumer at the far end received it. */
async function forwarded({ destination, hops }: Route, send: (net: SimulatedNetwork) => void) {
  const net = await simulate(
    networkOf(chain(hops + 1), { networkTTL: hops }, { brokers: { a: { topics: ["TEST.FOO"] } } }),
  );
  const brokers = ["a", "b", "c"].slice(0, hops + 1);
  const reader = await net.startConsumer(brokers.at(-1) ?? "", destination);
  const sentAt = net.now();
  send(net);
  await net.run();
  expect(net.problems()).toEqual([]);
  expect(reader.received.length).toBe(1);
  const ids = new Set(
    brokers.flatMap((id) => net.broker(id).outcomes.flatMap(({ messageId = [] }) => messageId)),
  );
  return {
    message: reader.received[0]?.message ?? aMessage(),
    ids: [...ids],
    path: brokers.slice(0, hops),
    sentAt,
  };
}

type Forwarded = Awaited<ReturnType<typeof forwarded>>;

describe.for(routes)("FWD-4: after $hops hops to $destination", (route) => {
  let crossing: Promise<Forwarded> | undefined;
  const arrived = (): Promise<Forwarded> => {
    crossing ??= forwarded(route, (net) =>
      route.destination.startsWith("queue")
        ? net.send("a", route.destination, ["body"], sent)
        : net.publish("a", route.destination, ["body"], sent),
    );
    return crossing;
  };

  interface Field {
    readonly field: keyof Message;
    readonly becomes: string;
    readonly expected: (forwarded: Forwarded) => unknown;
  }
  const unchangedField = (field: keyof typeof sent): Field => ({
    field,
    becomes: "is unchanged",
    expected: () => sent[field],
  });
  const fields: readonly Field[] = [
    {
      field: "id",
      becomes: "is the same at every broker",
      expected: ({ ids: [first, ...others] }) => others.length === 0 && first,
    },
    { field: "brokerPath", becomes: "lists the forwarding brokers", expected: ({ path }) => path },
    {
      field: "destination",
      becomes: "is the one the producer sent to",
      expected: () => toDestination(route.destination),
    },
    { field: "originalDestination", becomes: "stays unset", expected: () => undefined },
    { field: "body", becomes: "is unchanged", expected: () => ({ type: "text", text: "body" }) },
    { field: "native", becomes: "contains no SpanMQ attributes", expected: () => ({}) },
    { field: "copies", becomes: "is 0", expected: () => 0 },
    {
      field: "expiration",
      becomes: "is relative to when the broker accepted the message",
      expected: ({ sentAt }) => sentAt + timeToLive,
    },
    ...Object.keys(sent)
      .filter((field) => field !== "expiration")
      .map((field) => unchangedField(field as keyof typeof sent)),
  ];

  test.for(fields)("$field $becomes", async ({ field, expected }) => {
    const result = await arrived();
    expect(result.message[field]).toEqual(expected(result));
  });

  test("the table covers every field", async () => {
    const { message } = await arrived();
    expect(fields.map(({ field }) => field)).toEqual(expect.arrayContaining(Object.keys(message)));
  });

  test("a redrive clears the expiration and keeps every other field", async () => {
    const before = aMessage({
      ...sent,
      id: "elsewhere-1",
      destination: toDestination(route.destination),
      originalDestination: toDestination("topic://VirtualTopic.FOO"),
      body: { type: "bytes", bytes: new Uint8Array([0, 255, 10]) },
      native: { plain: { type: "Number", value: "7" } },
    });
    const { message, path } = await forwarded(route, (net) => {
      const { config, where, retained } = net.broker("a");
      const sender = { broker: config.broker, signer: retained.key.signer, hash: sha256 };
      net.cloud.queues.send(
        where.own.queueArn(where.own.ingressQueue),
        encodeMessage(before, sender),
      );
    });
    // With `fairTopics`, a broker publishes each topic's messages in a group of their own.
    const fairGroup = route.destination.startsWith("topic") ? route.destination : undefined;
    expect(message).toEqual({ ...before, brokerPath: path, expiration: 0, fairGroup });
  });
});

describe("JMSXDeliveryCount", () => {
  /** Consumer behaviour whose handler fails the given number of times. */
  const failing = (times: number) => {
    let failed = 0;
    return { acks: true, handle: async () => (failed++ < times ? "again" : "done") } as const;
  };

  test.for(routes)(
    "starts at 1 and counts deliveries to the consumer after $hops hops to $destination",
    async ({ destination, hops }) => {
      const net = await simulate(
        networkOf(
          chain(hops + 1),
          { networkTTL: hops },
          { brokers: { a: { topics: ["TEST.FOO"] } } },
        ),
      );
      const reader = await net.startConsumer("abc"[hops] ?? "", destination, {}, failing(2));
      if (destination.startsWith("queue")) net.send("a", destination, ["m"]);
      else net.publish("a", destination, ["m"]);
      await net.run();
      expect(reader.received.map(({ deliveryCount }) => deliveryCount)).toEqual([1, 2, 3]);
    },
  );

  test("a subscriber's selector evaluates a redelivery as it did the first delivery", async () => {
    const net = await simulate(
      networkOf("a -> b", {}, { brokers: { a: { topics: ["TEST.FOO"] } } }),
    );
    const reader = await net.startConsumer(
      "b",
      "topic://TEST.FOO",
      { selector: "JMSRedelivered = FALSE AND JMSXDeliveryCount = 1" },
      failing(1),
    );
    net.publish("a", "topic://TEST.FOO", ["m"]);
    await net.run();
    expect([reader.bodies(), reader.passedOver]).toEqual([["m", "m"], []]);
  });
});
