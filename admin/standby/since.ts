import { helloRows } from "../../core/broker/state/rows.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { describeCount } from "../../core/standby/job-counts.ts";
import { findStartTime, type TimeLimit } from "../../core/standby/selection.ts";
import type { AdminBroker } from "../shared/broker.ts";
import type { RecoveryCount, RecoveryResult } from "../types/standby.ts";
import { formatNames } from "./format.ts";

/**
 * Warns of the queues that have no receipts, although the primary's last probe named a plain
 * consumer. The standby refuses a promotion only for those that the network file declares.
 */
export async function adviseSince(
  { stateStore }: AdminBroker,
  limit: TimeLimit,
  result: RecoveryResult,
): Promise<RecoveryResult> {
  if (limit.since === "all") return result;
  const plainQueues = (await helloRows(stateStore).list())
    .filter(({ value }) => value.hello.from === result.from)
    .flatMap(({ value }) => value.hello.plainQueues ?? []);
  const names = result.destinations
    .filter(({ total, hasReceipts, needsSince }) => total > 0 && !hasReceipts && !needsSince)
    .map(({ destination }) => destination)
    .filter(
      (name) => plainQueues.includes(name) && findStartTime(limit, toDestination(name)) === 0,
    );
  if (names.length === 0) return result;
  const advice =
    `${formatNames(names)}: a Lambda function or another plain consumer at ${result.from} has ` +
    "sent no receipt, so the count can include consumed messages. Limit them with --since.";
  return { ...result, warning: [result.warning, advice].filter(Boolean).join("\n") };
}

/** Adds to a promotion's warning what `since` left out, and where it had no effect. */
export function reportSince(result: RecoveryResult, since: number): RecoveryResult {
  const { broker, destinations, warning } = result;
  const limited = destinations.filter(({ beforeSince = 0 }) => beforeSince > 0);
  const withReceipts = limited.filter(({ hasReceipts }) => hasReceipts);
  const withoutReceipts = limited.filter(({ hasReceipts }) => !hasReceipts);
  // A standby of 0.3 reports no `beforeSince`, and exempts some queues.
  const exempt = destinations.filter(
    ({ beforeSince, oldestAt = since }) => beforeSince === undefined && oldestAt < since,
  );

  const warnings = warning === undefined ? [] : [warning];
  if (withReceipts.length > 0)
    warnings.push(
      `--since leaves out messages that are probably unconsumed: ${formatCounts(withReceipts)}. ` +
        "Their consumers send receipts, and these messages have none. To recover them, promote " +
        "again, and name only the destinations of plain consumers in --since-for.",
    );
  if (withoutReceipts.length > 0)
    warnings.push(
      `--since leaves out older messages: ${formatCounts(withoutReceipts)}. ` +
        "If any were unconsumed, promote again with an earlier time, --since-for or --all.",
    );
  if (exempt.length > 0)
    warnings.push(
      `broker ${broker} is too old to apply --since to every queue, so it also recovers older ` +
        `messages of ${formatNames(exempt.map(({ destination }) => destination))}. ` +
        "Deploy it with this version of SpanMQ.",
    );
  return warnings.length > 0 ? { ...result, warning: warnings.join("\n") } : result;
}

function formatCounts(counts: readonly RecoveryCount[]): string {
  return counts.map((count) => `${count.beforeSince} of ${describeCount(count)}`).join(", ");
}
