// The helpers of docs/guides/network-walkthrough.md and docs/guides/bridge-walkthrough.md.
import { setTimeout as sleep } from "node:timers/promises";
import { connectAdmin } from "spanmq/admin";
import { startNetwork } from "spanmq/testing";

const regions = { us: "us-east-1", eu: "eu-west-1" };

/** @typedef {import("spanmq/testing").LocalNetwork} Network */
/** @typedef {Awaited<ReturnType<typeof openBroker>>} Broker */

/**
 * Starts the brokers `us` and `eu` on this machine, runs the steps, and stops the brokers.
 *
 * @param {{ us?: object, eu?: object, defaults?: object, links?: any[] }} settings Parts of a
 * network file. `us` and `eu` go under `brokers`.
 * @param {(us: Broker, eu: Broker, network: Network) => Promise<void>} steps
 */
export async function withNetwork({ us, eu, ...settings }, steps) {
  const brokers = { us: { region: regions.us, ...us }, eu: { region: regions.eu, ...eu } };
  const network = await startNetwork(
    { network: "lab", brokers, ...settings },
    { subscriptionGraceSeconds: 0 },
  );
  try {
    await until(async () => (await network.waitForRouting()).length === 0);
    await steps(await openBroker(network, "us"), await openBroker(network, "eu"), network);
  } finally {
    await network.stop();
  }
}

/**
 * Waits up to two minutes for a condition.
 *
 * @param {() => boolean | Promise<boolean>} condition
 */
export async function until(condition) {
  const deadline = Date.now() + 120_000;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`Timed out waiting for ${condition}`);
    await sleep(200);
  }
}

/**
 * @param {Network} network
 * @param {"us" | "eu"} broker
 */
async function openBroker(network, broker) {
  const address = { network: "lab", broker, env: network.environmentFor(regions[broker]) };
  const client = await network.connect(broker);
  const admin = await connectAdmin(address);
  return {
    address,
    client,

    /**
     * Sends numbered messages.
     *
     * @param {string} queue
     * @param {number} count
     */
    async send(queue, count) {
      await Promise.all(Array.from({ length: count }, (_, n) => client.send(queue, `m${n + 1}`)));
    },

    /**
     * Starts a consumer, and waits until the other broker knows of it.
     *
     * @param {string} queue
     * @returns The bodies that it has received. The array grows.
     */
    async consume(queue) {
      /** @type {string[]} */
      const bodies = [];
      await client.consume(queue, ({ text }) => void bodies.push(text));
      await client.ready({ timeout: 120_000 });
      return bodies;
    },

    /**
     * Counts a queue's messages at this broker, once it has routed all that were sent to it.
     *
     * @param {string} queue
     */
    async count(queue) {
      await until(async () => (await admin.status({ broker })).brokers[0]?.unrouted === 0);
      const { waiting, inFlight } = await admin.getDepth({ broker, destination: queue });
      return waiting + inFlight;
    },
  };
}
