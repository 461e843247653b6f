import type { NetworkStatus } from "../types/status.ts";

/** The messages that have been sent, are due, and have not reached a consumer. */
export interface WaitingTotals {
  readonly total: number;
  readonly inQueues: number;
  readonly unrouted: number;
  readonly inLinks: number;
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
  return { total: inQueues + unrouted + inLinks, inQueues, unrouted, inLinks, isComplete };
}

/** Returns such as "13", "at least 13" or "unknown". An incomplete count is never "0". */
export function formatWaiting({ total, isComplete }: WaitingTotals): string {
  if (isComplete) return total.toLocaleString("en-US");
  return total === 0 ? "unknown" : `at least ${total.toLocaleString("en-US")}`;
}

/** Returns such as "5 unrouted, 8 in links", or an empty string if no message was counted. */
export function formatWaitingPlaces({ inQueues, unrouted, inLinks }: WaitingTotals): string {
  return Object.entries({ "in queues": inQueues, unrouted, "in links": inLinks })
    .filter(([, count]) => count > 0)
    .map(([place, count]) => `${count.toLocaleString("en-US")} ${place}`)
    .join(", ");
}

function sum(counts: readonly (number | undefined)[]): number {
  return counts.reduce((total: number, count = 0) => total + count, 0);
}
