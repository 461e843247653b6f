import { mapConcurrently } from "../../../batches.ts";
import { clockSkewMarginMs } from "../../../delivery/claim.ts";
import { getDeduplicationId, getRecordedKey } from "../../../delivery/claim-keys.ts";
import { splitComposite } from "../../../destination/composite.ts";
import {
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "../../../destination/destination.ts";
import { formatSubscriptionName } from "../../../destination/durable-queue.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import { compileFilter, isPattern } from "../../../destination/filter.ts";
import { groupBy } from "../../../group-by.ts";
import type { Message } from "../../../message/message.ts";
import { getSubscriptionQueue } from "../../../presence/durable.ts";
import { compileSelector } from "../../../selector/compile.ts";
import { addSubscriptionCount } from "../../../standby/job-counts.ts";
import type { JobCount, JobRequest } from "../../../standby/jobs.ts";
import { getExpiryTime, getSubscriptionsKey, type QueueIndex } from "../../../standby/layout.ts";
import { findStartTime, type Stay, selectStays } from "../../../standby/selection.ts";
import { getStayTimestamp } from "../../../standby/stay.ts";
import {
  getSubscriptionStay,
  getSubscriptionTag,
  type KnownSubscriptions,
  type ListedSubscription,
  toConsumer,
  toDefinition,
} from "../../../standby/subscriptions.ts";
import { findSubscriptionBlockers } from "../../control/clients/readiness.ts";
import { withLease } from "../../state/lease.ts";
import { readIndexes, readJson, readMessages } from "../journal/read.ts";
import { isProtected, takesClientCopies } from "./backlog.ts";
import { claimDeliveries } from "./delivery-claims.ts";
import { flushJournal, type Job } from "./job.ts";
import {
  createDeliveryTest,
  type DeliveryState,
  findOwnSubscription,
  type OwnSubscription,
} from "./own-subscriptions.ts";
import { scanCopies } from "./retained.ts";
import { sendToSubscription } from "./send.ts";

// The part of a promotion that recovers durable subscriptions.

type PromoteJob = Job<Extract<JobRequest, { job: "promote" }>>;

/** One of the primary's subscriptions, and its counterpart at this broker. */
interface Recovery extends ListedSubscription {
  readonly queue: string;
  readonly tag: string;
  readonly own: OwnSubscription | undefined;
}

/** A copy, with the receipts of its page. */
interface TopicStay extends Stay {
  readonly closed: ReadonlySet<string>;
  /** The copies with its timestamp. A message that took several routes has a copy for each. */
  readonly siblings: readonly Stay[];
}

type Copy = readonly [Stay & { readonly state: DeliveryState }, Message | undefined];

/** How long a new subscription may take beyond `subscriptionGrace`. */
const collectingPatienceMs = 90_000;

/** Decides what becomes of the copies that a subscription lacks. Returns what to add to its count. */
type CopyHandler = (recovery: Recovery, copies: readonly Copy[]) => Promise<Partial<JobCount>>;

/**
 * Counts what the subscriptions would get. Returns false if time ran out. The count reads all of
 * their topics' pages, so the queues wait for it only if it could refuse the promotion.
 */
export async function countSubscriptions(job: PromoteJob): Promise<boolean> {
  const { isDryRun, since, sinceFor } = job.request;
  const recoveries = await listRecoveries(job);
  const isUnsure = ({ madeAt, receiptsSince = Infinity }: Recovery) => receiptsSince > madeAt;
  const mayRefuse = (since === undefined || sinceFor !== undefined) && recoveries.some(isUnsure);
  if (!isDryRun && !mayRefuse) return true;
  return scanTopics(job, recoveries, async () => ({}));
}

/** Asks control for the subscriptions that this broker lacks. Returns whether all of them exist. */
export async function createSubscriptions(job: PromoteJob): Promise<boolean> {
  const { events, identity } = job.context;
  const missing = (await listRecoveries(job)).filter(({ own, problem }) => !own && !problem);
  if (missing.length === 0) return true;
  await events.send(
    missing.map((recovery) => ({
      to: identity.self,
      event: { event: "create-durable", definition: toDefinition(recovery, recovery.owner) },
    })),
  );
  return false;
}

/**
 * Sends each subscription the copies that it lacks. Returns whether it has finished.
 *
 * Crash window: a copy is recorded after its queue has accepted it. Otherwise it is sent again.
 */
export async function recoverSubscriptions(job: PromoteJob): Promise<boolean> {
  const { context, request } = job;
  const recoveries = await listRecoveries(job);
  if (recoveries.length === 0) return true;
  if (!(await createSubscriptions(job))) return false;
  if (!(await flushOnceCollecting(job))) return false;
  const result = await withLease(context, `subscriptions|${request.from}`, (keep) =>
    scanTopics(job, recoveries, async (recovery, copies) => {
      await keep();
      return sendRecovered(job, recovery, copies);
    }),
  );
  return result === true;
}

/** Other brokers keep publishing. Until a subscription collects, only the journal gets that. */
async function flushOnceCollecting(job: PromoteJob): Promise<boolean> {
  const { connectors } = job.context.broker.config;
  if (job.state.cursor || !connectors.some(({ to }) => to === job.request.from)) return true;
  await noteCollecting(job);
  const { collectingAt: since, wait } = job.state;
  if (since === undefined) return false;
  if (!wait) job.updateState({ wait: { since, lowest: Number.MAX_SAFE_INTEGER, lowestAt: since } });
  return flushJournal(job, "topicsFlushedAt");
}

/** Sets `collectingAt` once the subscriptions get the new messages of all running brokers. */
export async function noteCollecting(job: PromoteJob): Promise<void> {
  const { stateStore, identity, broker, clock } = job.context;
  const { collectingAt, hasRouted, epoch = 0 } = job.state;
  if (collectingAt !== undefined) return;
  const recoveries = (await listRecoveries(job)).filter(({ problem }) => !problem);
  const blockers = await mapConcurrently(recoveries, 32, (recovery) =>
    findSubscriptionBlockers(stateStore, identity.hash, broker, toConsumer(recovery), clock()),
  );
  const blocker = blockers.flat().find(({ isPeerLost }) => !isPeerLost);
  if (blocker) {
    const patienceMs = broker.config.subscriptionGrace * 1_000 + collectingPatienceMs;
    if (!hasRouted || clock() - epoch < patienceMs) return;
    const waiting = `a subscription to ${blocker.destination} still waits for ${blocker.for}`;
    job.updateState({ warning: `${waiting}. Promote again after that` });
  }
  job.updateState({ collectingAt: clock() });
}

async function listRecoveries({ context, request }: PromoteJob): Promise<Recovery[]> {
  const { objects, stateStore, broker, identity } = context;
  const known = await readJson<KnownSubscriptions>(objects, getSubscriptionsKey(request.from));
  return mapConcurrently(known?.items ?? [], 32, async (listed) => {
    const queue = getSubscriptionQueue(toConsumer(listed));
    const own = await findOwnSubscription(stateStore, broker.config, listed.durable);
    const problem = listed.problem ?? (own && findConflict(own, queue, identity.self));
    const tag = getSubscriptionTag(queue, identity.hash);
    return { ...listed, queue, tag, own, ...(problem && { problem }) };
  });
}

function findConflict(own: OwnSubscription, queue: string, self: string): string | undefined {
  if (own.isEnding) return `it is being moved or removed at ${self}. Promote again after that`;
  if (own.queue === queue) return undefined;
  return `it has another topic or selector at ${self}. Remove that one, and promote again`;
}

/** Continues from the job's cursor. Returns false if time ran out. */
async function scanTopics(
  job: PromoteJob,
  recoveries: readonly Recovery[],
  handle: CopyHandler,
): Promise<boolean> {
  const { context, request } = job;
  for (const recovery of recoveries)
    if (recovery.problem) addCount(job, recovery, { problem: recovery.problem });
  const recoverable = recoveries.filter(({ problem }) => !problem);
  const indexes = recoverable.length > 0 ? await readIndexes(context.objects, request.from) : [];
  // A topic has no index if it has had no message since 0.3.
  const named = recoverable.flatMap(({ destination }) =>
    splitComposite(toDestination(destination)),
  );
  const topics = [...named, ...indexes.map(({ destination }) => toDestination(destination))]
    .filter((topic) => !isPattern(topic) && isProtected(context, request.from, topic))
    .map(toDestinationKey)
    .filter((topic) => topic >= (job.state.topic ?? ""));
  for (const topic of [...new Set(topics)].sort()) {
    const subscribers = recoverable.filter(({ destination }) =>
      compileFilter(toDestination(destination))(toDestination(topic)),
    );
    if (subscribers.length === 0) continue;
    const index = indexes.find(({ destination }) => destination === topic);
    if (topic !== job.state.topic) resetScan(job, topic);
    if (!(await scanTopic(job, topic, index, subscribers, handle))) return false;
  }
  resetScan(job);
  return true;
}

/** A topic can lose its subscriptions between two steps. Its cursor must not apply to the next. */
function resetScan(job: PromoteJob, topic?: DestinationKey): void {
  const { topic: _topic, cursor: _cursor, ...state } = job.state;
  job.updateRecord({ state: { ...state, ...(topic && { topic }) } });
}

/** It reads every page, because a message's timestamp can be much older than its arrival. */
function scanTopic(
  job: PromoteJob,
  destination: DestinationKey,
  index: QueueIndex | undefined,
  recoveries: readonly Recovery[],
  handle: CopyHandler,
): Promise<boolean> {
  const { context, request } = job;
  const topic = toDestination(destination);
  const { collectingAt = Infinity, topicsFlushedAt, flushedAt = 0 } = job.state;
  // Later copies can have gaps, which would reorder a group. Their messages wait in the feed.
  const endsEarly = isFifoName(destination) && topicsFlushedAt !== undefined;
  const selection = {
    since: getExpiryTime(job.record.startedAt),
    until: endsEarly ? collectingAt + clockSkewMarginMs : Infinity,
    foldedBy: topicsFlushedAt ?? flushedAt,
    takesClientCopies: takesClientCopies(context, request.from, topic, index),
  };
  const startTime = findStartTime(request, topic);
  const mayNeedSince = startTime === 0 && request.since !== "all";

  async function visit(stays: readonly TopicStay[]): Promise<void> {
    const open = stays.filter((stay) => recoveries.some((recovery) => isOpen(recovery, stay)));
    const messages = await readMessages(context.objects, request.from, [
      ...new Set(open.flatMap(({ siblings }) => siblings)),
    ]);
    for (const recovery of recoveries) {
      const candidates = open.filter(
        (stay) => isOpen(recovery, stay) && !hasConsumedSibling(recovery, stay, messages),
      );
      const matching = await selectMatching(job, recovery, candidates, messages);
      countUnconfirmed(job, recovery, matching);
      const lacking = keepFirstSends(
        matching.filter(([{ state }]) => state === "missing" || state === "unknown"),
      );
      if (lacking.length === 0) continue;
      const recent = lacking.filter(([{ at }]) => at >= startTime);
      const copies = recent.filter(
        ([{ state }]) => state === "missing" || allowsRepeats(job, recovery),
      );
      const skipped = lacking.length - recent.length;
      const withheld = recent.length - copies.length;
      const possibleRepeats = copies.filter(([{ state }]) => state === "unknown").length;
      const hasReceipts = lacking.every(([stay]) => wouldHaveReceipt(recovery, index, stay));
      addCount(job, recovery, {
        total: copies.length,
        skipped,
        hasReceipts,
        ...(withheld > 0 && { withheld }),
        ...(possibleRepeats > 0 && { possibleRepeats }),
        ...(typeof request.since === "number" && { beforeSince: skipped }),
        ...(copies.length > 0 && { oldestAt: Math.min(...copies.map(([{ at }]) => at)) }),
        ...(mayNeedSince && !hasReceipts && { needsSince: true }),
        ...(await handle(recovery, copies)),
      });
    }
  }

  return scanCopies<TopicStay>(job, {
    destination,
    firstPage: 0,
    lastPage: Infinity,
    isSentInOrder: isFifoName(destination),
    select(page) {
      const closed = new Set(page.closed);
      const stays = selectStays(page.copies, selection);
      return [...groupBy(stays, ({ name }) => getStayTimestamp(name)).values()].flatMap((group) => {
        const siblings: TopicStay[] = [];
        for (const stay of group) siblings.push({ ...stay, closed, siblings });
        return siblings;
      });
    },
    visit,
  });
}

/** A subscription that existed before the promotion gets no repeats, unless the operator agrees. */
function allowsRepeats({ request, record }: PromoteJob, { own }: Recovery): boolean {
  return request.allowRepeats === true || !own || own.madeAt >= record.startedAt;
}

function isOpen({ madeAt, tag }: Recovery, stay: TopicStay): boolean {
  const { name, at, dueAt, isFromClient, closed } = stay;
  // The topic has not had a message that is still scheduled, or a send that the broker dropped.
  if (dueAt !== undefined || (isFromClient && closed.has(name))) return false;
  return at >= madeAt && !closed.has(getSubscriptionStay(name, tag));
}

/** The primary delivers a message's first arrival, so the copies of other routes get no receipt. */
function hasConsumedSibling(
  { tag }: Recovery,
  stay: TopicStay,
  messages: ReadonlyMap<Stay, Message>,
): boolean {
  const message = messages.get(stay);
  return stay.siblings.some((sibling) => {
    const other = messages.get(sibling);
    if (!message || !other || getDeduplicationId(other) !== getDeduplicationId(message))
      return false;
    return stay.closed.has(getSubscriptionStay(sibling.name, tag));
  });
}

/** Whether the standby would know if the subscription's subscriber had consumed this message. */
function wouldHaveReceipt(recovery: Recovery, index: QueueIndex | undefined, stay: Stay): boolean {
  if (!recovery.isDeclared) return stay.at >= (recovery.receiptsSince ?? Infinity);
  return getStayTimestamp(stay.name) >= (index?.firstReceipts?.[recovery.tag] ?? Infinity);
}

/** A copy that cannot be read is kept, so that it is reported. */
async function selectMatching(
  { context }: PromoteJob,
  { selector, own }: Recovery,
  stays: readonly Stay[],
  messages: ReadonlyMap<Stay, Message>,
): Promise<Copy[]> {
  const { identity, stateStore, claims } = context;
  const matches = selector === undefined ? () => true : compileSelector(selector);
  const findState =
    own && createDeliveryTest({ ...identity, stateStore, readClaim: claims.read }, own);
  const copies = await mapConcurrently(stays, 64, async (stay): Promise<Copy[]> => {
    const message = messages.get(stay);
    if (message && !matches(message)) return [];
    const state = message && findState ? await findState(message, stay.at) : "missing";
    return [[{ ...stay, state }, message]];
  });
  return copies.flat();
}

function countUnconfirmed(job: PromoteJob, recovery: Recovery, copies: readonly Copy[]): void {
  const times = copies
    .filter(([{ state }]) => state === "unconfirmed")
    .map(([{ name }]) => getStayTimestamp(name));
  if (times.length === 0) return;
  // A replay job selects by timestamp, and its period must end after it starts.
  const unconfirmedPeriod = { since: Math.min(...times), until: Math.max(...times) + 1 };
  addCount(job, recovery, { unconfirmed: times.length, unconfirmedPeriod });
}

/** A `sync` client copies each send of a `deduplicationId`, and a lost primary merges none. */
function keepFirstSends(copies: readonly Copy[]): Copy[] {
  const sends = groupBy(copies, ([stay, message]) =>
    message ? getDeduplicationId(message) : stay,
  );
  return [...sends.values()].flatMap((group) => group.slice(0, 1));
}

async function sendRecovered(
  job: PromoteJob,
  recovery: Recovery,
  copies: readonly Copy[],
): Promise<Partial<JobCount>> {
  const { context, request } = job;
  const { own, queue } = recovery;
  // It was created after this step had listed the subscriptions.
  if (!own) throw new Error(`subscription ${queue} is not ready yet`);
  const toPromoted = (message: Message): Message => ({
    ...message,
    brokerPath: [...message.brokerPath, request.from],
    recovery: "promoted",
  });
  const promoted = copies.map(([stay, message]): Copy => [stay, message && toPromoted(message)]);
  const readable = copies.flatMap(([, message]) => message ?? []);
  await claimDeliveries(context, own, readable);
  const { sent, failures, error } = await sendToSubscription(context, own, promoted);
  const messages = new Map<Stay, Message | undefined>(copies);
  const keys = sent.map((stay) => ({
    key: getRecordedKey(own, messages.get(stay) as Message, context.identity.hash),
  }));
  if ((await context.claims.settle(keys, context.clock())).includes("unsettled"))
    job.updateState({
      warning: "the audit table failed, so another promotion may repeat messages",
    });
  if (error) {
    addCount(job, recovery, { total: sent.length, sent: sent.length });
    throw error;
  }
  if (failures.length === 0) return { sent: sent.length };
  job.updateState({ warning: `some messages of ${queue} cannot be sent (${failures[0]})` });
  return { sent: sent.length, failed: failures.length };
}

function addCount(job: Job, { durable, destination }: Recovery, count: Partial<JobCount>): void {
  const zero = { total: 0, sent: 0, skipped: 0, hasReceipts: true };
  const added = { destination, subscription: formatSubscriptionName(durable), ...zero, ...count };
  job.updateRecord({ subscriptions: addSubscriptionCount(job.record.subscriptions ?? [], added) });
}
