import { describe, expect, test } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import type { OpenWireConsumer } from "../../support/openwire-client.ts";
import { soon } from "../jms/fake-gateway.ts";
import { startOpenWire } from "./start.ts";

const take = (consumer: OpenWireConsumer, count: number) =>
  Promise.all(Array.from({ length: count }, () => consumer.next()));

async function subscribe(count: number, prefetchSize: number, padding = "") {
  const gateway = await startOpenWire();
  const { broker, client } = gateway;
  const topic = await client.createTemporary(`temp-topic://${client.id}:1`);
  const subscriber = await client.consume(topic, { prefetchSize });
  const header = { v: 1, destination: "temp-topic://ID:a:c:1", properties: { padding } };
  broker.messageAttributes = {
    SpanMQ: { DataType: "String", StringValue: JSON.stringify(header) },
  };
  broker.enqueue(numbered(count));
  return { ...gateway, subscriber };
}

describe("a DUPS_OK subscriber whose listener throws", () => {
  test.for([
    ["inside a range", 1],
    ["before a range", 0],
  ] as const)("keeps its whole prefetch window after a failure %s", async ([, failed]) => {
    const { client, subscriber, counters } = await subscribe(6, 3);
    const messages = await take(subscriber, 3);
    subscriber.ack(messages.toSpliced(failed, 1));
    await take(subscriber, 3);
    expect([client.errors, counters.acknowledgedCount]).toEqual([[], 3]);
  });
});

describe("an ordinary subscriber that holds many bytes", () => {
  const padding = "x".repeat(1_000_000);

  test("gets more without acknowledging, and is not made to acknowledge", async () => {
    const { client, subscriber, counters } = await subscribe(9, 1_000, padding);
    await take(subscriber, 9);
    await soon(() => counters.acknowledgedCount).toBe(8);
    expect(client.others).not.toContainEqual(expect.objectContaining({ type: "ConsumerControl" }));
  });

  test("can dead-letter the message that its listener was handling, and others are logged", async () => {
    const { broker, subscriber, counters, listProblems } = await subscribe(9, 1_000, padding);
    const messages = await take(subscriber, 9);
    await soon(() => counters.acknowledgedCount).toBe(8);
    for (const message of messages.slice(0, 2)) subscriber.reject(message, "it is invalid");
    await soon(() => broker.sentBodies).toEqual(["m0"]);
    expect(listProblems()).toContainEqual(expect.stringMatching(/m1.*discarded.*it is invalid/));
  });
});
