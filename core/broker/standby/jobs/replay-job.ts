import { hasFifoIngress } from "../../../config/fifo-lanes.ts";
import { getDeduplicationId } from "../../../delivery/claim-keys.ts";
import { parseDestination, toDestination } from "../../../destination/destination.ts";
import { describeSubscription } from "../../../destination/durable-queue.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import { isVerifyDestination } from "../../../destination/verify.ts";
import type { Message } from "../../../message/message.ts";
import { withPrimary } from "../../../routing/to-primary.ts";
import { compileSelector } from "../../../selector/compile.ts";
import { parseSelector } from "../../../selector/parser/parse.ts";
import { isOwnEvent } from "../../../standby/history.ts";
import type { ReplayJobRequest } from "../../../standby/job-request.ts";
import {
  getDestinationKeys,
  getExpiryTime,
  getPageNumber,
  type QueueIndex,
} from "../../../standby/layout.ts";
import { hasReceipts, type Selection, type Stay, selectStays } from "../../../standby/selection.ts";
import { getStayTimestamp } from "../../../standby/stay.ts";
import { findStayTag } from "../../../standby/subscriptions.ts";
import { getLocalAddresses } from "../../local-addresses.ts";
import { acceptsClientCopies } from "../journal/client-copies.ts";
import type { StandbyContext } from "../journal/ports.ts";
import { readJson, readMessages, toStayBatches } from "../journal/read.ts";
import { flushJournal, type Job } from "./job.ts";
import { isProtected } from "./open-stays.ts";
import { findOwnSubscription, type OwnSubscription } from "./own-subscriptions.ts";
import { scanCopies } from "./retained.ts";
import { sendCopies, sendToSubscription } from "./send.ts";

// The job behind `spanmq replay`.

type ReplayJob = Job<ReplayJobRequest>;

export function findReplayJobRefusal(
  context: StandbyContext,
  { from, destination, to = destination, selector, since, until }: ReplayJobRequest,
): string | undefined {
  const { config } = context.broker;
  const invalid = [destination, to].find((key) => "fault" in parseDestination(key));
  if (invalid !== undefined) return `"${invalid}" is not a destination`;
  if (!isProtected(context, from, toDestination(destination)))
    return `${destination} at ${from} is not protected by ${config.broker}, so it has no copies`;
  if (isFifoName(to) && !hasFifoIngress(config))
    return `broker ${config.broker} has no FIFO destinations: declare ${to} there, and deploy`;
  if (since > until) return "the time range ends before it starts";
  const parsed = selector === undefined ? undefined : parseSelector(selector);
  return parsed && "fault" in parsed ? parsed.message : undefined;
}

/** Counts the retained copies in one pass, and sends them to this broker's ingress in a second. */
export async function advanceReplayJob(job: ReplayJob): Promise<void> {
  const { context, request } = job;
  const { from, destination } = request;
  // A killed `spanmq verify` cannot stop its job, which would repeat a failing step for days.
  if (isVerifyDestination(toDestination(destination)) && context.clock() > request.until)
    return job.finish("the test message has expired");
  if (!(await flushJournal(job))) return;
  const { stateStore, broker } = context;
  const target =
    request.subscription &&
    (await findOwnSubscription(stateStore, broker.config, request.subscription));
  if (request.subscription && !target) {
    const why = `it has no ${describeSubscription(request.subscription)}`;
    return job.record.phase === "flushing"
      ? job.updateRecord({ phase: "refused", why })
      : job.finish(why);
  }
  const selectors = [request.selector, target?.selector].filter((each) => each !== undefined);
  const keys = getDestinationKeys(from, destination, context.identity.hash);
  const index = await readJson<QueueIndex>(context.objects, keys.index);
  const selection = {
    since: getExpiryTime(job.record.startedAt),
    until: Number.POSITIVE_INFINITY,
    foldedBy: job.state.flushedAt ?? 0,
    acceptsClientCopies: await acceptsClientCopies(
      context,
      from,
      toDestination(destination),
      index,
    ),
  };
  if (job.record.phase === "flushing") {
    const zero = { destination, total: 0, sent: 0, skipped: 0 };
    let [count = { ...zero, hasReceipts: !!index && hasReceipts(index, context.clock()) }] =
      job.record.destinations;
    job.updateRecord({ destinations: [count] });
    const isCounted = await visitCopies(job, selection, async (stays) => {
      const matches =
        selectors.length === 0 && !request.history
          ? stays
          : (await readMatches(job, selectors, stays)).map(([stay]) => stay);
      if (matches.length === 0) return;
      const oldestAt = Math.min(...matches.map(({ at }) => at), count.oldestAt ?? Infinity);
      count = { ...count, total: count.total + matches.length, oldestAt };
      job.updateRecord({ destinations: [count] });
    });
    if (!isCounted) return;
    if (request.isDryRun) return job.finish();
    job.updateRecord({ phase: "sending" });
  }
  const send = async (stays: readonly Stay[]): Promise<void> =>
    replayCopies(job, target, await readMatches(job, selectors, stays));
  if (await visitCopies(job, selection, send)) job.finish();
}

function visitCopies(
  job: ReplayJob,
  selection: Selection,
  visit: (stays: readonly Stay[]) => Promise<void>,
): Promise<boolean> {
  const { destination, to = destination, since, until } = job.request;
  const isInRange = ({ name, dueAt }: Stay): boolean => {
    if (findStayTag(name) !== undefined) return false;
    const timestamp = getStayTimestamp(name);
    // A scheduled message that was not delivered is still waiting, or was cancelled.
    return dueAt === undefined && timestamp >= since && timestamp <= until;
  };
  return scanCopies(job, {
    destination,
    firstPage: getPageNumber(since),
    lastPage: getPageNumber(until),
    isSentInOrder: isFifoName(to),
    joinsPages: true,
    select: ({ copies }) => keepFirstStays(job, selectStays(copies, selection).filter(isInRange)),
    visit,
  });
}

/**
 * A message that returned to the primary, or was replayed there, has several stays. They have the
 * same timestamp, so only the copies that share one are read.
 */
async function keepFirstStays(job: ReplayJob, stays: readonly Stay[]): Promise<Stay[]> {
  const suspects = [...Map.groupBy(stays, ({ name }) => getStayTimestamp(name)).values()]
    .filter((group) => group.length > 1)
    .flatMap((group) => group.toSorted((a, b) => a.at - b.at));
  const seen = new Set<string>();
  const repeats = new Set<Stay>();
  for (const batch of toStayBatches(suspects))
    for (const [stay, message] of await readMatches(job, [], batch)) {
      if (!message) continue;
      const id = getDeduplicationId(toReplayed(job, message));
      if (seen.has(id)) repeats.add(stay);
      seen.add(id);
    }
  return stays.filter((stay) => !repeats.has(stay));
}

/** A copy that cannot be read counts as a match, so that it is reported. */
async function readMatches(
  { context, request: { from, history } }: ReplayJob,
  selectors: readonly string[],
  stays: readonly Stay[],
): Promise<(readonly [Stay, Message | undefined])[]> {
  const messages = await readMessages(context.objects, from, stays);
  const filters = selectors.map((selector) => compileSelector(selector));
  const isWanted = (stay: Stay, message: Message): boolean =>
    filters.every((matches) => matches(message)) &&
    (!history || isOwnEvent(context.broker.config, message, stay, context.identity.hash));
  // A scheduled or delayed event that the feed routed after `liveAt` has entered the subscription.
  return stays
    .filter(({ at }) => at <= (history?.liveAt ?? Infinity))
    .map((stay) => [stay, messages.get(stay)] as const)
    .filter(([stay, message]) => !message || isWanted(stay, message));
}

async function replayCopies(
  job: ReplayJob,
  target: OwnSubscription | undefined,
  matches: readonly (readonly [Stay, Message | undefined])[],
): Promise<void> {
  const { context, request } = job;
  const own = getLocalAddresses(context.broker.config, context.identity.hash);
  const isFifo = isFifoName(request.to ?? request.destination);
  const queue = isFifo ? own.ingressFifoQueue : own.ingressQueue;
  const copies = matches.map(
    ([stay, message]) => [stay, message && toReplayed(job, message)] as const,
  );
  const report = target
    ? await sendToSubscription(context, target, copies)
    : await sendCopies(context, { kind: "ingress", queue }, copies);
  // The cursor stays before this batch, and the audit drops the part that the ingress accepted.
  if (report.error) throw report.error;
  if (report.warning) job.addWarning(report.warning);
  job.addProgress(request.destination, report);
}

/**
 * The dead-letter id lets the message pass each broker's audit once per job, even if it has had
 * several stays. The dead letters of one message remain distinct.
 */
function toReplayed({ context, request }: ReplayJob, message: Message): Message {
  const { originalDestination, copyMarks: _marks, position: _position, ...rest } = message;
  const deadLetter = (originalDestination && message.burial) ?? "";
  const burial = context.identity.hash(`replay|${request.id}|${deadLetter}`).slice(0, 16);
  return {
    ...rest,
    destination: toDestination(request.to ?? request.destination),
    brokerPath: [],
    copies: 0,
    // A test message that arrived after `spanmq verify` had ended would create its queue again.
    expiration: isVerifyDestination(message.destination) ? request.until : 0,
    recovery: "replayed",
    burial: request.prefersPrimary ? withPrimary(burial, request.from) : burial,
  };
}
