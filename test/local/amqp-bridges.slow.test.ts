import type { EventContext } from "rhea";
import { expect, onTestFinished, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { startNetwork } from "../../local/index.ts";
import { fakeLogin, startFakeBroker } from "../bridge/amqp/fake-broker.ts";

const patiently = { timeout: 30_000, interval: 200 };

test("deployed bridges carry messages from an AMQP broker through SpanMQ and back", async () => {
  const [listed, unlisted] = await Promise.all([startFakeBroker(), startFakeBroker()]);
  const waiting = ["first"];
  const received: string[] = [];
  listed.events.on("sendable", ({ sender }: EventContext) => {
    for (const body of waiting.splice(0)) sender?.send({ message_id: body, body, durable: true });
  });
  listed.events.on("message", ({ message, delivery }: EventContext) => {
    received.push(message?.body);
    delivery?.accept();
  });
  vi.stubEnv("SPANMQ_LOCAL_AMQP", JSON.stringify({ [listed.url]: fakeLogin }));
  onTestFinished(() => void vi.unstubAllEnvs());
  const orders = { broker: "us", destination: "orders" };
  const network = await startNetwork({
    network: "amqp",
    brokers: { us: { region: "us-east-1" } },
    jmsBridges: [
      { name: "in", source: { amqp: { url: listed.url, destination: "in" } }, target: orders },
      { name: "out", source: orders, target: { amqp: { url: listed.url, destination: "out" } } },
      { name: "other", source: { amqp: { url: unlisted.url, destination: "in" } }, target: orders },
    ].map((bridge) => ({ ...bridge, qualityOfServiceMode: "ONCE_AND_ONLY_ONCE" as const })),
  });
  onTestFinished(() => network.stop());
  const admin = await connectAdmin({
    network: "amqp",
    broker: "us",
    env: network.environmentFor("us-east-1"),
  });
  const inbound = await admin.getBridge("in");

  await expect.poll(() => received, patiently).toEqual(["first"]);
  expect(await inbound.stop()).toMatchObject({ state: "stopped", counters: { messageCount: 1 } });

  // The next poll has a new runner, so only the audit table can recognise the redelivery.
  waiting.push("first", "second");
  await inbound.start();
  await expect.poll(() => received, patiently).toEqual(["first", "second"]);
  expect((await inbound.pause()).counters).toMatchObject({ messageCount: 2, duplicateCount: 1 });
  expect((await (await admin.getBridge("other")).status()).lastError).toContain(
    "set SPANMQ_LOCAL_AMQP",
  );
  expect(network.failures()).toEqual([]);
});
