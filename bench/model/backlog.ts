import { maxBatchEntries } from "../../aws/transport/batches.ts";
import { toBatches } from "../../core/batches.ts";
import { getCatchUpRate } from "../../core/broker/backlog/catch-up.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { limits } from "../limits.ts";
import { assumptions } from "./assumptions.ts";
import type { Arrival, ModelCloud } from "./aws/cloud.ts";
import type { Figure } from "./figures.ts";
import { eu, inboundUrls, type ModelNetwork, runOnModelNetwork, us } from "./network.ts";
import { livePerSecond, maxSlowdown, measureLatencyMs } from "./scenarios.ts";
import {
  createBodies,
  deliveryTimeoutMs,
  getArrivalRate,
  getP99LatencyMs,
  produce,
  produceSteadily,
  verifyDelivery,
  waitForArrivals,
} from "./traffic.ts";

const queue = "remote";
const catchUpRate = 16_000;
/** A whole core. A function has one thread, so more memory would not make it faster. */
const memorySize = assumptions.memoryMbPerCore;
const byDefault = defineNetwork();
const raised: NetworkInput = { ...defineNetwork({ catchUpRate }), deployment: { memorySize } };

/** These messages pass the ingress while the link is down. The others skip it, to save CPU. */
const routedCount = 1_000;
/** The virtual SQS's receives slow down with a queue's length, so the backlog is refilled to this. */
const maxStoredCount = 12_000;
const peakWindowMs = 5_000;

interface Drained {
  readonly arrivals: readonly Arrival[];
  readonly healthyMs: number;
  readonly liveMs: number;
  readonly throttledCalls: number;
}

/** Drains one queue with default settings. */
export async function modelDefaultDrain(count: number): Promise<Figure[]> {
  const { arrivals, healthyMs, liveMs } = await runDrain(count, byDefault);
  const rate = getArrivalRate(arrivals);
  return [
    {
      what: `draining ${count} messages`,
      value: rate,
      unit: "messages/s",
      atLeast: limits.largeCatchUpPerSecond,
    },
    {
      what: "its rate, relative to the default catchUpRate",
      value: rate / getCatchUpRate(undefined),
      unit: "times",
      atLeast: limits.catchUpToDefaultRate,
    },
    {
      what: "p99 latency of live messages with default settings",
      value: liveMs,
      unit: "ms",
      atMost: maxSlowdown * healthyMs,
    },
  ];
}

/** Drains one queue over a link with a whole core and a raised `catchUpRate`, beside live messages. */
export async function modelLargeDrain(count: number): Promise<Figure[]> {
  const { arrivals, healthyMs, liveMs, throttledCalls } = await runDrain(count, raised);
  return [
    {
      what: `draining ${count} messages with ${memorySize} MB and a catchUpRate of ${catchUpRate}`,
      value: getArrivalRate(arrivals),
      unit: "messages/s",
      atLeast: limits.raisedCatchUpPerSecond,
    },
    {
      what: "its busiest five seconds, relative to the catchUpRate",
      value: getPeakRate(arrivals) / catchUpRate,
      unit: "times",
      atLeast: 0.95,
      atMost: 1.05,
    },
    { what: `usual p99 latency with ${memorySize} MB`, value: healthyMs, unit: "ms" },
    {
      what: "p99 latency of live messages meanwhile",
      value: liveMs,
      unit: "ms",
      atMost: maxSlowdown * healthyMs,
    },
    { what: "throttled for a hot key meanwhile", value: throttledCalls, unit: "calls", atMost: 0 },
  ];
}

/** The same drain while the audit table of one broker takes only the writes of a new table. */
export async function modelThrottledDrain(
  count: number,
  side: "sender" | "receiver",
): Promise<Figure[]> {
  const { auditTable } = side === "sender" ? us : eu;
  const { arrivals, liveMs, throttledCalls } = await runDrain(count, raised, auditTable);
  const subject = `with a throttled table at the ${side}`;
  return [
    {
      what: `draining ${count} messages ${subject}`,
      value: getArrivalRate(arrivals),
      unit: "messages/s",
      atLeast: limits.throttledCatchUpPerSecond,
    },
    { what: `refused writes ${subject}`, value: throttledCalls, unit: "calls", atLeast: 1 },
    { what: `p99 latency of live messages ${subject}`, value: liveMs, unit: "ms" },
  ];
}

/** Throws unless every message arrives exactly once, and none becomes a dead letter. */
function runDrain(
  count: number,
  configuration: NetworkInput,
  throttledTable?: string,
): Promise<Drained> {
  const scenario = async (network: ModelNetwork): Promise<Drained> => {
    const { cloud } = network;
    const healthyMs = await measureLatencyMs(network, 100);
    const deadLetters = cloud.watch(us.deadLettersQueue, eu.deadLettersQueue);
    const backlog = createBodies("backlog", count);
    const held = cloud.watch(us.queue(queue));
    cloud.rejectingQueues.add(inboundUrls.standard);
    await produce(cloud, queue, backlog.slice(0, routedCount));
    await waitForArrivals(held, routedCount);
    const refilling = refillBacklog(cloud, backlog.slice(routedCount));

    const arrivals = cloud.watch(eu.queue(queue));
    if (throttledTable)
      cloud.dynamoDb.limitWrites(throttledTable, assumptions.table.newWritesPerSecond);
    cloud.rejectingQueues.clear();
    await waitForArrivals(arrivals, 1);
    const deadline = Date.now() + deliveryTimeoutMs;
    // A second's live messages may still be on their way.
    const isDrained = (sent: number): boolean =>
      Date.now() > deadline || arrivals.length >= count + sent - livePerSecond;
    const live = await produceSteadily(cloud, queue, livePerSecond, isDrained);
    await Promise.all([refilling, verifyDelivery(arrivals, [...backlog, ...live.keys()])]);
    if (deadLetters.length > 0)
      throw new Error(`The drain left ${deadLetters.length} dead letters.`);
    return {
      arrivals: arrivals.filter(({ body }) => !live.has(body)),
      healthyMs,
      liveMs: getP99LatencyMs(arrivals, live),
      throttledCalls: [...cloud.dynamoDb.throttled.values()].reduce((sum, calls) => sum + calls, 0),
    };
  };
  return runOnModelNetwork(scenario, { configuration });
}

async function refillBacklog(cloud: ModelCloud, bodies: readonly string[]): Promise<void> {
  const QueueUrl = us.queueUrl(us.queue(queue));
  const call = (operation: string, input: object): Promise<object> =>
    cloud.call({
      service: "sqs",
      region: us.location.region,
      operation,
      input: { QueueUrl, ...input },
    });
  const countStored = async (): Promise<number> => {
    const output = await call("GetQueueAttributes", { AttributeNames: ["All"] });
    const { Attributes } = output as { Attributes: Record<string, string> };
    return Number(Attributes.ApproximateNumberOfMessages);
  };
  for (const part of toBatches(bodies, { maxItems: 2_000 })) {
    while ((await countStored()) > maxStoredCount) await sleep(50);
    const entries = part.map((MessageBody, index) => ({ Id: String(index), MessageBody }));
    await Promise.all(
      toBatches(entries, { maxItems: maxBatchEntries }).map((Entries) =>
        call("SendMessageBatch", { Entries }),
      ),
    );
  }
}

function getPeakRate(arrivals: readonly Arrival[]): number {
  const windows = Map.groupBy(arrivals, ({ at }) => Math.floor(at / peakWindowMs));
  return (1_000 * Math.max(...[...windows.values()].map(({ length }) => length))) / peakWindowMs;
}

function defineNetwork(sender: { readonly catchUpRate?: number } = {}): NetworkInput {
  const networkConnectors = [{ name: "us-eu", to: "eu" }];
  return {
    network: "model",
    brokers: {
      us: { region: us.location.region, queues: [queue], networkConnectors, ...sender },
      eu: { region: eu.location.region, consumers: [{ destination: `queue://${queue}` }] },
    },
  };
}
