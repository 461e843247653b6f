import { beforeAll, describe, expect, test } from "vitest";
import type { Client } from "../../../client/index.ts";
import { becomesTrue } from "../../support/eventually.ts";
import { catalogue, type FaultName } from "../../support/hostile/faults.ts";
import { seed } from "../../support/seed.ts";
import { withRetries } from "./exchange.ts";
import { useFaultyNetwork } from "./faulty-network.ts";

const [queue, topic] = ["queue://orders.hostile.fifo", "topic://prices.hostile.fifo"];
const network = useFaultyNetwork({
  declared: { queues: ["orders.hostile.fifo"], topics: ["prices.hostile.fifo"] },
});

const groups = ["1", "2", "3"];
const received: string[] = [];
let us: Client;
beforeAll(async () => {
  us = await network.connectTo("us");
  const eu = await network.connectTo("eu");
  await eu.consume(queue, ({ text }) => received.push(`queue ${text}`));
  await eu.subscribe(topic, ({ text }) => received.push(`topic ${text}`));
  await withRetries(() => eu.ready());
});

/**
 * Lists the arrivals of one stream, such as `queue 1`, without duplicates from producer retries.
 */
function listFirstArrivals(stream: string) {
  return [...new Set(received.filter((text) => text.startsWith(stream)))];
}

/** Sends each stream's messages sequentially, and returns the expected bodies by stream. */
async function sendAll(): Promise<Readonly<Record<string, readonly string[]>>> {
  const send = async (kind: "queue" | "topic", group: string) => {
    const texts = ["a", "b", "c"].map((letter) => `${group} ${letter}`);
    for (const text of texts)
      await withRetries(() =>
        kind === "queue"
          ? us.send(queue, text, { groupId: group })
          : us.publish(topic, text, { groupId: group }),
      );
    return [`${kind} ${group}`, texts.map((text) => `${kind} ${text}`)] as const;
  };
  return Object.fromEntries(
    await Promise.all(groups.flatMap((group) => [send("queue", group), send("topic", group)])),
  );
}

describe(`with failing calls on a link (seed ${seed})`, () => {
  test("FIFO queues and topics lose nothing and keep each group's order", async () => {
    const faults: readonly FaultName[] = [
      "throttling",
      "partial-failures",
      "lost-responses",
      "hangs",
    ];
    network.proxy.enableFaults(
      Object.fromEntries(faults.map((name) => [name, catalogue[name].rate / 2])),
    );
    const sent = await sendAll();
    const hasAllArrived = () =>
      Object.values(sent).every((texts) => texts.every((text) => received.includes(text)));
    // A crashed handler's messages are retried when its claim expires, after 15 seconds.
    if (!(await becomesTrue(hasAllArrived, 40))) network.proxy.disableFaults();
    await becomesTrue(hasAllArrived, 100);
    for (const [stream, texts] of Object.entries(sent))
      expect(listFirstArrivals(stream), stream).toEqual(texts);
    expect(network.proxy.listUnusedFaults()).toEqual([]);
  });
});
