import { describe, expect, test } from "vitest";
import type { Client, SubscribeOptions } from "../../../client/index.ts";
import { eventually, longWait } from "../../support/eventually.ts";
import { subscriberQueues, waitForIdleNetwork } from "../../support/idle-network.ts";
import { twoRegions, useNetwork } from "../test-network.ts";

const { connectTo, running } = useNetwork(
  twoRegions({ topics: [{ name: "ours", producers: "spanmq" }] }),
);

/** Subscribes. `texts` returns the bodies received so far, sorted. */
async function listen(connection: Client, topic: string, options: SubscribeOptions) {
  const received: string[] = [];
  const consumer = await connection.subscribe(
    topic,
    ({ text }) => void received.push(text),
    options,
  );
  return { consumer, texts: () => received.toSorted() };
}

const sizes = [1, 2, 3];

async function publishAll(connection: Client, topic: string): Promise<void> {
  for (const kind of ["x", "y"])
    for (const size of sizes)
      await connection.publish(topic, `${kind}${size}`, { properties: { kind, size } });
  await connection.publish(topic, "last", { properties: { kind: "last", size: 0 } });
}

describe("local and remote subscribers receive the messages that match their selectors", () => {
  test.for([
    {
      rule: "through a string filter policy",
      topic: "anybodys",
      selector: "kind IN ('x', 'last')",
      got: ["last", "x1", "x2", "x3"],
    },
    {
      rule: "through a numeric filter policy, on a topic with only SpanMQ producers",
      topic: "ours",
      selector: "size < 2",
      got: ["last", "x1", "y1"],
    },
    {
      rule: "through the feed queue, when no filter policy can express the selector",
      topic: "fed",
      selector: "size * 2 = 4 OR kind = 'last'",
      got: ["last", "x2", "y2"],
    },
  ])("$rule", async ({ topic, selector, got }) => {
    const [us, eu] = await Promise.all([connectTo("us"), connectTo("eu")]);
    const listeners = [
      await listen(us, topic, { selector }),
      await listen(eu, topic, { selector }),
    ];
    await Promise.all([us.ready(), eu.ready()]);
    await publishAll(us, topic);
    await waitForIdleNetwork(running(), subscriberQueues);
    expect(listeners.map(({ texts }) => texts())).toEqual([got, got]);
    expect(listeners.map(({ consumer }) => consumer.filteredCount())).toEqual([0, 0]);
    await Promise.all([us.close(), eu.close()]);
  });
});

test("SEL-21: a noLocal subscriber skips its own connection's messages", async () => {
  const [here, other] = await Promise.all([connectTo("us"), connectTo("us")]);
  const { consumer, texts } = await listen(here, "chat", { noLocal: true });
  await here.ready({ timeout: longWait.timeout });
  await here.publish("chat", "mine");
  await other.publish("chat", "yours");
  await eventually(() => [texts(), consumer.filteredCount()]).toEqual([["yours"], 1]);
});
