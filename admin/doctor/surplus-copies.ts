import { ignoreDenial } from "../../aws/errors.ts";
import { sleep, waitUntil } from "../../client/internal.ts";
import { journalRows } from "../../core/broker/state/rows.ts";
import { findStandby } from "../../core/config/standby.ts";
import { getWaits } from "../../core/config/standby-waits.ts";
import { awsDepthLagMs } from "../../core/config/timing.ts";
import { type DestinationKey, toDestination } from "../../core/destination/destination.ts";
import { describeFailure } from "../../core/error-text.ts";
import { formatNames } from "../../core/format-names.ts";
import { shell } from "../../core/shell-command.ts";
import { countSurplusCopies } from "../../core/standby/copy-ages.ts";
import type { JournalSummary } from "../../core/standby/jobs.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { hasActivePromotion } from "../standby/active-promotion.ts";
import { countHeldMessages } from "../standby/held-messages.ts";
import { hasUnreadRecords } from "../standby/journal-behind.ts";
import type { DoctorOptions } from "../types/doctor.ts";

/** The time for a receipt to reach the standby, with a margin for the client that buffers it. */
const receiptDelayMs = getWaits({ depthLagMs: awsDepthLagMs }).recordDelayMs + 15_000;
/** The longest wait for a standby's next summary, which it writes once a minute. */
const summaryTimeoutMs = 130_000;
const pollIntervalMs = 2_000;

/**
 * Names the queues whose old copies outnumber the messages that the primary still holds.
 *
 * A summary lacks the latest receipts, so a draining backlog looks like a surplus. Only a summary
 * that has the receipts from before the first count of the messages can confirm one.
 */
export async function describeSurplusCopies(
  primary: AdminBroker,
  standby: AdminBroker,
  brokers: readonly AdminBroker[],
  onProgress: DoctorOptions["onProgress"],
): Promise<string[]> {
  const [from, to] = [primary.config.broker, standby.config.broker];
  const readSummary = async () => (await journalRows(standby.stateStore).read(from))?.value;
  const first = await readSummary();
  const keys = (first?.queues ?? [])
    .map(({ destination }) => destination)
    .filter((key) => isProtectedQueue(primary, to, key) && countSurplus(first, key, 0) > 0);
  if (keys.length === 0 || (await hasActivePromotion(primary, standby))) return [];
  const held = await countHeldMessages(primary, brokers, keys);
  const suspects = keys.filter((key) => countSurplus(first, key, held.get(key)) > 0);
  if (suspects.length === 0) return [];

  onProgress?.(
    `Waiting for ${to} to count its copies of ${from} again, which takes a minute or two.`,
  );
  const wasBehind = await hasUnreadRecords(standby, from);
  const later = await waitForLaterSummary(readSummary);
  if (wasBehind && (await hasUnreadRecords(standby, from)))
    return [
      `${formatNames(suspects)}: ${to} has more copies than ${from} has messages, but their ` +
        'receipts may be waiting in its journal queues. Check "spanmq status", and try again.',
    ];
  // A message that was moving between two queues can be missing from one count.
  const heldLater = await countHeldMessages(primary, brokers, suspects);
  return suspects.toSorted().flatMap((key) => {
    const surplus = Math.min(
      ...[held, heldLater].map((each) => countSurplus(later, key, each.get(key))),
    );
    return surplus > 0 ? describeSurplus(key, surplus, to) : [];
  });
}

/** Reports a denied comparison as a gap, so that it hides no other gap. Rethrows any other error. */
export function describeFailedComparison(error: unknown): string[] {
  ignoreDenial(error);
  return [`The copies could not be compared with the queues: ${describeFailure(error)}`];
}

function isProtectedQueue({ config }: AdminBroker, standby: string, key: DestinationKey): boolean {
  const queue = toDestination(key);
  return queue.kind === "queue" && findStandby(config, config.broker, queue)?.broker === standby;
}

/** Counts the copies without a message. Returns 0 within the margin, or if a count is unknown. */
function countSurplus(
  summary: JournalSummary | undefined,
  key: DestinationKey,
  held: number | undefined,
): number {
  const ages = summary?.queues.find(({ destination }) => destination === key)?.ages;
  if (!summary || !ages || held === undefined) return 0;
  return countSurplusCopies(ages, summary.updatedAt, held);
}

/**
 * Waits for a later summary, without relying on this machine's time of day. Returns undefined if
 * the standby writes none.
 */
async function waitForLaterSummary(
  read: () => Promise<JournalSummary | undefined>,
): Promise<JournalSummary | undefined> {
  await sleep(receiptDelayMs);
  const previous = await read();
  const { summary } = await waitUntil<{ summary?: JournalSummary | undefined }>(
    async (elapsedMs) => {
      const summary = await read();
      if (summary?.updatedAt !== previous?.updatedAt) return { summary };
      return elapsedMs >= summaryTimeoutMs && {};
    },
    [],
    pollIntervalMs,
  );
  return summary;
}

function describeSurplus(key: DestinationKey, surplus: number, standby: string): string {
  return (
    `${key}: ${standby} has about ${surplus} copies of messages that left the queue without a ` +
    "receipt, so a promotion would repeat them. " +
    shell`Promote with --since and --since-for ${key}, and do not use automatic ` +
    "failover until those copies expire, 15 days after their messages arrived."
  );
}
