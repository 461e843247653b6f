import { afterAll, expect, onTestFinished, test } from "vitest";
import { startNetwork } from "../../../local/network.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { failure } from "./start.ts";

const topics = ["reordered", "reversed", "same", "lower", "ordinary"];
const network = await startNetwork(
  { network: "shop", brokers: { us: { region: "us-east-1", topics } } },
  { gateway: { openwirePort: 0 } },
);
afterAll(() => network.stop());

async function subscribe(topic: string, subscriptionName: string | undefined) {
  const port = Number(new URL(network.openwireUrls.us ?? "").port);
  const client = await connectOpenWire(port, { clientId: topic });
  onTestFinished(() => client.crash());
  return { client, subscriber: await client.consume(`topic://${topic}`, { subscriptionName }) };
}

/** Receives three messages in order, and acknowledges a range of two that spans them all. */
async function skipSecond(topic: string, priorities: number[], subscriptionName?: string) {
  const { client, subscriber } = await subscribe(topic, subscriptionName);
  const messages = [];
  for (const [index, priority] of priorities.entries()) {
    await client.send(`topic://${topic}`, `m${index}`, { priority });
    messages.push(await subscriber.next());
  }
  subscriber.ack(messages.toSpliced(1, 1));
  await client.sync();
  return client;
}

test("a durable subscription keeps a message that one of higher priority has overtaken", async () => {
  const client = await skipSecond("reordered", [9, 4, 9], "all");
  expect(client.errors).toMatchObject([failure("JMSException", "messagePrioritySupported")]);
  await client.close();

  const { subscriber } = await subscribe("reordered", "all");
  const messages = await Promise.all([subscriber.next(), subscriber.next(), subscriber.next()]);
  expect(messages.map(({ text }) => text).sort()).toEqual(["m0", "m1", "m2"]);
});

test("a durable subscription keeps a message that waits for a non-blocking redelivery", async () => {
  const { client, subscriber } = await subscribe("reversed", "all");
  for (const body of ["m0", "m1", "m2"]) await client.send("topic://reversed", body);
  const messages = await Promise.all([subscriber.next(), subscriber.next(), subscriber.next()]);
  // The first two have failed, and the client has redelivered only the first, after the third.
  subscriber.ack([messages[2], messages[0]]);
  await client.sync();
  expect(client.errors).toMatchObject([failure("JMSException", "2 messages that spans 3")]);
});

test.for<[string, string, number[], string?]>([
  ["messages of one priority", "same", [4, 4, 4], "all"],
  ["messages that the last cannot have overtaken", "lower", [9, 6, 4], "all"],
  ["an ordinary subscriber's messages", "ordinary", [9, 4, 9]],
])("accepts a DUPS_OK range that leaves out one of %s", async ([, topic, priorities, name]) => {
  const client = await skipSecond(topic, priorities, name);
  expect(client.errors).toEqual([]);
});
