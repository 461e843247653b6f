import type { DestinationKey } from "../destination/destination.ts";
import type { JobCount } from "./jobs.ts";

/** A job's row has at most 400 KB, and a destination's name can have 900 bytes. */
const maxListedCounts = 300;
const otherQueues = "queue://>" as DestinationKey;

/** Sums up the smallest queues under `queue://>`, if there are too many to list. */
export function limitCounts(counts: readonly JobCount[]): readonly JobCount[] {
  if (counts.length <= maxListedCounts) return counts;
  const ranked = counts.toSorted(
    (a, b) => Number(b.needsSince ?? false) - Number(a.needsSince ?? false) || b.total - a.total,
  );
  const others = new Set(ranked.slice(maxListedCounts));
  const sum = (field: "total" | "skipped" | "beforeSince"): number =>
    [...others].reduce((total, count) => total + (count[field] ?? 0), 0);
  const merged: JobCount = {
    destination: otherQueues,
    total: sum("total"),
    sent: 0,
    skipped: sum("skipped"),
    ...(counts[0]?.beforeSince !== undefined && { beforeSince: sum("beforeSince") }),
    hasReceipts: [...others].every(({ hasReceipts }) => hasReceipts),
  };
  return [...counts.filter((count) => !others.has(count)), merged];
}

/** Returns the `destination` of the count that includes a destination's messages. */
export function findCountKey(
  counts: readonly JobCount[],
  destination: DestinationKey,
): DestinationKey {
  return counts.some((count) => count.destination === destination) ? destination : otherQueues;
}

const maxListedSubscriptions = 100;
export const otherSubscriptions = "(others)";

/** Adds to a subscription's count. If there are too many, the later ones share a count. */
export function addSubscriptionCount(counts: readonly JobCount[], count: JobCount): JobCount[] {
  const isListed =
    counts.length < maxListedSubscriptions ||
    counts.some(({ subscription }) => subscription === count.subscription);
  const added = isListed
    ? count
    : { ...count, destination: "topic://>" as DestinationKey, subscription: otherSubscriptions };
  const previous = counts.find(({ subscription }) => subscription === added.subscription);
  if (!previous) return [...counts, added];
  const sum = { ...previous, ...added, hasReceipts: previous.hasReceipts && added.hasReceipts };
  for (const field of [
    "total",
    "sent",
    "failed",
    "skipped",
    "beforeSince",
    "possibleRepeats",
  ] as const)
    if (field in sum) sum[field] = (previous[field] ?? 0) + (added[field] ?? 0);
  if (previous.oldestAt) sum.oldestAt = Math.min(previous.oldestAt, added.oldestAt ?? Infinity);
  return counts.with(counts.indexOf(previous), sum);
}

/** Names what a count is for, in an error or a warning. */
export function describeCount({
  destination,
  subscription,
}: {
  readonly destination: string;
  readonly subscription?: string;
}): string {
  return subscription === undefined ? destination : `${destination} (subscription ${subscription})`;
}
