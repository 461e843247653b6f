import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import {
  type BridgeProcess,
  describeAmqpEnd,
  startBridgeProcess,
} from "./support/bridge-process.ts";
import { type Broker, startBroker } from "./support/broker.ts";
import { startGate } from "./support/gate.ts";
import { type JmsClient, startJmsClient } from "./support/jms-client.ts";
import { type SqsEmulator, startSqs } from "./support/sqs.ts";

// Six bridges share one broker: each mode, to SQS and from SQS. Each bridge is killed once. Then
// the broker is killed while all six are moving messages.

const kinds = ["classic", "artemis"] as const;
const marker = "numbered-";
const sent = Array.from({ length: 5_000 }, (_, index) => `${marker}${index}`);
const maxInFlight = 100;
/** Each of the two kills affects only the messages that the bridge holds or has prefetched. */
const maxAffected = 2 * 2 * maxInFlight;
const routes = ["AT_MOST_ONCE", "DUPLICATES_OK", "ONCE_AND_ONLY_ONCE"].flatMap((mode) =>
  ["to", "from"].map((direction) => ({ mode, direction, name: `${mode}-${direction}-SQS` })),
);

let jms: JmsClient;
let sqs: SqsEmulator;
/** The bodies at each target, by broker and route. */
const receivedBodies = new Map<string, Map<string, string[]>>();
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  [jms, sqs] = await Promise.all([startJmsClient(), startSqs()]);
  cleanups.push(jms.stop, sqs.stop);
  const runs = kinds.map(async (kind) => {
    const broker = await startBroker(kind, { queues: routes.map(({ name }) => name) });
    cleanups.push(broker.stop);
    receivedBodies.set(kind, await runFlows(broker));
  });
  await Promise.all(runs);
}, 600_000);

afterAll(async () => {
  for (const cleanUp of cleanups.toReversed()) await cleanUp();
});

describe.for(kinds)("5,000 messages and two kills on %s", (kind) => {
  test.for(routes)("$name keeps its guarantee", ({ mode, direction, name }) => {
    const received = receivedBodies.get(kind)?.get(name) ?? [];
    const distinct = new Set(received);
    const lost = sent.filter((body) => !distinct.has(body)).length;
    const duplicates = received.length - distinct.size;
    const isOnce = mode === "ONCE_AND_ONLY_ONCE";
    const targetDeduplicates = direction === "to" || kind === "artemis";

    expect(distinct.size + lost).toBe(sent.length);
    expect(lost).toBeLessThanOrEqual(mode === "AT_MOST_ONCE" ? maxAffected : 0);
    if (mode === "AT_MOST_ONCE" || (isOnce && targetDeduplicates)) expect(duplicates).toBe(0);
    if (isOnce && direction === "to") expect(received).toEqual(sent);
  });

  test("the kills caused duplicates in DUPLICATES_OK, so they hit messages in flight", () => {
    for (const { name } of routes.filter(({ mode }) => mode === "DUPLICATES_OK")) {
      expect(receivedBodies.get(kind)?.get(name)?.length).toBeGreaterThan(sent.length);
    }
  });
});

async function runFlows(broker: Broker): Promise<Map<string, string[]>> {
  const flows = await Promise.all(routes.map((route) => createFlow(broker, route)));
  await Promise.all(
    flows.map(async (flow) => {
      flow.startBridge();
      await flow.runUntil(1_500);
      await flow.killBridge();
      flow.startBridge();
      await flow.runUntil(3_000);
    }),
  );

  for (const { gate } of flows) gate.openUntil(4_000);
  await waitUntil(() => flows.some(({ gate }) => gate.count >= 3_400));
  const restarted = broker.killAndRestart();
  for (const { gate } of flows) gate.dropConnections();
  await restarted;
  return new Map(await Promise.all(flows.map((flow) => flow.finish())));
}

/** Fills the source of one route, and returns the controls of its bridge. */
async function createFlow(broker: Broker, { mode, direction, name }: (typeof routes)[number]) {
  const isToSqs = direction === "to";
  const suffix = isToSqs && mode === "ONCE_AND_ONLY_ONCE" ? ".fifo" : "";
  const queue = await sqs.createQueue(`${broker.kind}-${name}${suffix}`);
  const messages = sent.map((body) => ({ body }));
  await (isToSqs ? jms.send(broker, name, messages) : queue.send(sent));

  const gate = await startGate(broker.amqpPort, marker);
  const ends = [describeAmqpEnd(gate.port, name), { provider: "sqs", ...queue.options }];
  const [source, target] = isToSqs ? ends : ends.toReversed();
  const tuning = { maxBatchSize: 10, maxBatchTime: 50, failureRetryInterval: 500, maxInFlight };
  const file = { name, source, target, qualityOfServiceMode: mode, ...tuning };
  let bridge: BridgeProcess | undefined;
  cleanups.push(gate.close, () => bridge?.kill());

  return {
    gate,
    startBridge() {
      bridge = startBridgeProcess(file, { env: sqs.env });
    },
    async runUntil(count: number) {
      gate.openUntil(count);
      await waitUntil(() => gate.count >= count, bridge);
    },
    async killBridge() {
      await bridge?.kill();
      gate.dropConnections();
    },
    /** Lets the bridge empty the source. Returns the route's name and the bodies at the target. */
    async finish(): Promise<[string, string[]]> {
      gate.openUntil(Number.POSITIVE_INFINITY);
      const readDepth = isToSqs ? () => broker.depth(name) : queue.depth;
      await waitUntil(async () => (await readDepth()) === 0, bridge);
      await bridge?.kill("SIGTERM");
      if (isToSqs) return [name, await queue.drain()];
      const received = await jms.receive(broker, name, await broker.depth(name));
      return [name, received.map(({ body }) => String(body))];
    },
  };
}

async function waitUntil(
  condition: () => boolean | Promise<boolean>,
  bridge?: BridgeProcess,
): Promise<void> {
  function check() {
    bridge?.checkRunning();
    return condition();
  }
  await vi.waitUntil(check, { timeout: 300_000, interval: 250 });
}
