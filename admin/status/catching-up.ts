import { getQueueEndpoint } from "../../aws/addresses.ts";
import { getCatchUpEnd, isCatchingUpAfter } from "../../core/broker/health/faults.ts";
import { listSharedQueues } from "../../core/broker/health/watch.ts";
import { readDowntime } from "../../core/broker/state/downtime.ts";
import { faultRows, viewRows } from "../../core/broker/state/rows.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { listFeedLanes, listTopicFeeds } from "../../core/config/feeds.ts";
import { downtimeGraceMs } from "../../core/config/timing.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { readQueue } from "../brokers/queues.ts";
import type { MeasuredQueue } from "../destinations/backlogs.ts";
import type { BridgeInfo, Depth, Problem } from "../types/status.ts";

/** Dispatch normally takes a message at once, so this many visible ones are a backlog. */
const backlogMessages = 1_000;

/** A queue that dispatch reads, such as the ingress queue or a link's inbound queue. */
interface InputQueue {
  readonly name: string;
  readonly depth: Depth;
}

type ConsumerQueue = Pick<MeasuredQueue, "destination" | "consumer" | "durable" | "depth">;

export async function readInputQueues(broker: AdminBroker): Promise<InputQueue[]> {
  const { own } = broker.addresses;
  const names = listSharedQueues(broker.config, own)
    .map(({ name }) => name)
    .filter((name) => name !== own.controlQueue && name !== own.pendingCopiesQueue);
  // The tick reports a queue that cannot be read, and `status` must still show that fault.
  const results = await Promise.allSettled(
    names.map(async (name) => {
      const { depth } = await readQueue(broker, getQueueEndpoint(own, name));
      return { name, depth };
    }),
  );
  return results.flatMap((result) => ("value" in result ? [result.value] : []));
}

/** Counts the topics' events that dispatch has yet to pass to links, subscriptions or a standby. */
export function countInFeeds(
  { config, addresses: { own } }: AdminBroker,
  inputs: readonly InputQueue[],
): number {
  const feeds = [
    ...listFeedLanes(config).map(own.feedQueue),
    ...listTopicFeeds(config).map(own.topicFeedQueue),
  ];
  return inputs
    .filter(({ name }) => feeds.includes(name))
    .reduce((sum, { depth }) => sum + depth.waiting + depth.inFlight, 0);
}

export function findRoutingBacklogs(
  { broker, deployment }: BrokerConfig,
  inputs: readonly InputQueue[],
): Problem[] {
  const advice = deployment?.fairTopics
    ? ""
    : ' Without "fairTopics", a busy topic delays other destinations too.';
  return inputs.filter(isBacklog).map(({ name, depth }) => ({
    kind: "backlog",
    broker,
    severity: "warning",
    message:
      `Routing at ${broker} is delayed: ${depth.waiting} messages wait in ${name}. If that number ` +
      "does not fall, check the dispatch function and the broker's tables for throttling. " +
      `A low deployment.maxConcurrency also slows routing.${advice}`,
    command: ["status", "--broker", broker],
  }));
}

function isBacklog({ depth }: InputQueue): boolean {
  return depth.waiting >= backlogMessages;
}

/**
 * Whether a broker has messages that a recent failure may have delayed. SQS does not count those
 * separately from new ones, so any message counts until their last retry. That includes the
 * messages of consumers, which also need SQS, and S3 for large bodies. It does not include those
 * that wait for lack of a consumer.
 */
export async function isCatchingUp(
  broker: AdminBroker,
  inputs: readonly InputQueue[],
  bridges: readonly BridgeInfo[],
  now: number,
  consumerQueues: readonly ConsumerQueue[] = [],
): Promise<boolean> {
  const backlogs = consumerQueues.filter(({ depth }) => depth?.waiting);
  const hasMessages =
    inputs.some(({ depth }) => depth.waiting + depth.inFlight > 0) ||
    consumerQueues.some(({ depth }) => depth?.inFlight) ||
    bridges.some(({ status }) => status?.state === "running" && (status.waiting || status.parked));
  if (!hasMessages && backlogs.length === 0) return false;
  if (!(await hasFailedRecently(broker, inputs.some(isBacklog), now))) return false;
  return hasMessages || hasAnyReceiver(broker, backlogs);
}

async function hasAnyReceiver(
  { stateStore }: AdminBroker,
  queues: readonly ConsumerQueue[],
): Promise<boolean> {
  for (const { destination, consumer, durable } of queues) {
    if (consumer && durable?.state !== "offline") return true;
    if (!consumer && (await viewRows(stateStore).read(destination))?.value.candidates.length)
      return true;
  }
  return false;
}

async function hasFailedRecently(
  { stateStore }: AdminBroker,
  hasBacklog: boolean,
  now: number,
): Promise<boolean> {
  const [downtime, faults] = await Promise.all([
    readDowntime(stateStore, now),
    faultRows(stateStore).list(),
  ]);
  if (downtime && now < getCatchUpEnd(downtime.since, downtime.until - downtimeGraceMs, hasBacklog))
    return true;
  return faults.some(({ value }) => isCatchingUpAfter(value, now, hasBacklog));
}
