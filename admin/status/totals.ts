import type { NetworkStatus } from "../types/status.ts";

/** The messages that have been sent, are due, and have not reached a consumer. */
export interface WaitingTotals {
  readonly total: number;
  readonly inQueues: number;
  readonly unrouted: number;
  readonly inLinks: number;
  /** How many of `inLinks` and `total` may be the links' probes instead. */
  readonly possibleProbes: number;
  /** False if a broker, a queue or a link's end was not read, so that more messages may wait. */
  readonly isComplete: boolean;
}

export function countWaiting(status: NetworkStatus): WaitingTotals {
  const { brokers, unreachable, backlogs, links, bridges } = status;
  const down = brokers.filter(({ state }) => state === "down").map(({ broker }) => broker);
  // While Lambda is down, an event source can keep receiving messages that no function gets.
  const waiting = backlogs.map(
    ({ broker, depth }) => depth.waiting + (down.includes(broker) ? depth.inFlight : 0),
  );
  const parked = bridges.map((bridge) => bridge.status?.parked ?? undefined);
  const inQueues = sum([...waiting, ...parked]);
  const unrouted = sum(brokers.map((broker) => broker.unrouted));
  const linkEnds = links.flatMap(({ undelivered, inbound }) => [undelivered, inbound]);
  const inLinks = sum(linkEnds);
  const isComplete =
    unreachable.length === 0 &&
    ![...linkEnds, ...parked].includes(undefined) &&
    brokers.every(({ unreadQueues, unreadableQueues }) => !unreadQueues && !unreadableQueues);
  const possibleProbes = sum(links.map((link) => link.possibleProbes));
  const total = inQueues + unrouted + inLinks;
  return { total, inQueues, unrouted, inLinks, possibleProbes, isComplete };
}

/** Returns such as "13", "12 to 13", "at least 13" or "unknown". An incomplete count is never "0". */
export function formatWaiting({ total, possibleProbes, isComplete }: WaitingTotals): string {
  if (isComplete) return formatRange(total, possibleProbes);
  return total > possibleProbes ? `at least ${formatRange(total - possibleProbes)}` : "unknown";
}

/** Returns such as "5 unrouted, 8 in links", or an empty string if no message was counted. */
export function formatWaitingPlaces(totals: WaitingTotals): string {
  const { inQueues, unrouted, inLinks, possibleProbes } = totals;
  const places = [
    inQueues > 0 && `${formatRange(inQueues)} in queues`,
    unrouted > 0 && `${formatRange(unrouted)} unrouted`,
    inLinks > 0 && `${formatRange(inLinks, possibleProbes)} in links`,
  ];
  return places.filter(Boolean).join(", ");
}

/** Returns such as "8", or "7 to 8" if one of them may be a probe. */
export function formatRange(count: number, possibleProbes = 0): string {
  const most = count.toLocaleString("en-US");
  return possibleProbes > 0 ? `${formatRange(count - possibleProbes)} to ${most}` : most;
}

function sum(counts: readonly (number | undefined)[]): number {
  return counts.reduce((total: number, count = 0) => total + count, 0);
}
