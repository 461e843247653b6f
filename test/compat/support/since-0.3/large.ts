import { expect } from "vitest";
import { sha256 } from "../../../support/hash.ts";
import { waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import { type Scenario, type SentIds, startConsumers, upgradeBrokers } from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const size = 1_100_000;
/** One body for each encoding in S3. UTF-8 cannot hold a lone surrogate. */
const bodies = {
  text: "é".repeat(size),
  utf16: `\ud800${"x".repeat(size)}`,
  bytes: new Uint8Array(size).fill(255),
};
/** The name says where the messages of each queue wait. */
const queues = ["backlog", "delivered", "inbound", "ingress"];

/** Leaves pointers in each kind of queue, and their bodies in both buckets. */
export const largeScenario: Scenario = {
  name: "large",
  claim: "large messages cross the link and arrive with their bodies",
  configuration: configurePair(
    { largeMessages: true, queues },
    {
      largeMessages: true,
      queues,
      consumers: [{ destination: "queue://delivered" }, { destination: "queue://inbound" }],
    },
  ),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  const producer = await network.connect("us");
  const backlog = await producer.send("backlog", bodies.utf16);
  const delivered = await producer.send("delivered", bodies.bytes);
  await network.runFor(2);
  const inbound = await producer.send("inbound", bodies.text);
  await network.runBatch("us", "sys-ingress");
  const ingress = await producer.send("ingress", bodies.text);
  return { backlog, delivered, inbound, ingress };
}

async function finish(network: SteppedNetwork, ids: SentIds): Promise<void> {
  await upgradeBrokers(network);
  const { inbox } = await startConsumers(network, "eu", queues);
  await network.runFor(4);
  expect(await waitForEmptyQueues(network)).toEqual([]);

  const sent = {
    backlog: bodies.utf16,
    delivered: bodies.bytes,
    inbound: bodies.text,
    ingress: bodies.text,
  };
  for (const [queue, body] of Object.entries(sent)) {
    const received = inbox[queue]?.map(({ id, text, bytes }) => ({
      id,
      digest: toDigest(typeof body === "string" ? text : bytes),
    }));
    expect(received, queue).toEqual([{ id: ids[queue], digest: toDigest(body) }]);
  }
}

/** Keeps a failure's message short. */
function toDigest(body: string | Uint8Array): string {
  return sha256(
    typeof body === "string" ? JSON.stringify(body) : Buffer.from(body).toString("hex"),
  );
}
