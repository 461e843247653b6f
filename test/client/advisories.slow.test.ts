import { expect, test } from "vitest";
import type { SpanMqMessage } from "../../client/index.ts";
import { twoRegions, useNetwork } from "./test-network.ts";

const declared = "ActiveMQ.Advisory.MessageDLQd.Queue.late";
const { connectTo } = useNetwork(twoRegions({ topics: [declared], queues: ["late"] }), []);

test("a subscriber of ActiveMQ.Advisory.> hears of every kind of event", async () => {
  const problems: Error[] = [];
  const us = await connectTo("us", problems);
  const received = new Map<string, SpanMqMessage>();
  await us.subscribe("ActiveMQ.Advisory.>", (message) => {
    received.set(message.destination.replace("topic://ActiveMQ.Advisory.", ""), message);
  });
  await us.ready();

  await (await connectTo("eu")).consume("orders", () => {});
  await us.consume("late", () => {});
  const id = await us.send("late", "too late", { timeToLive: 1 });

  await expect
    .poll(() => Object.fromEntries(received), { timeout: 120_000 })
    .toMatchObject({
      NetworkBridge: { type: "Advisory", properties: { started: true, originBrokerName: "us" } },
      Queue: { text: expect.stringContaining('"operation":"add"') },
      "Consumer.Queue.orders": { properties: { consumerCount: 1 } },
      "Expired.Queue.late": { properties: { orignalMessageId: id } },
      "MessageDLQd.Queue.late": { properties: { orignalMessageId: id } },
    });
  expect(problems).toEqual([]);
});

test("warns about an advisory that brokers do not send", async () => {
  const problems: Error[] = [];
  await (await connectTo("us", problems)).subscribe("ActiveMQ.Advisory.Connection", () => {});
  expect(problems).toMatchObject([{ code: "SUSPICIOUS_DESTINATION" }]);
});
