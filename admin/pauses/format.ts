import { groupBy } from "../../core/group-by.ts";
import { formatDuration } from "../destinations/duration.ts";
import type { QueuePause } from "../types/pauses.ts";

interface PauseSummary {
  readonly destination: string;
  readonly brokers: readonly string[];
  readonly message: string;
}

/** Returns one summary for each queue and reason, with the age of the oldest such pause. */
export function summarizePauses(pauses: readonly QueuePause[], now: number): PauseSummary[] {
  const groups = groupBy(pauses, ({ destination, reason }) => `${destination}\n${reason}`);
  return [...groups.values()].map((group) => {
    const oldest = group.reduce((a, b) => (b.pausedAt < a.pausedAt ? b : a));
    const brokers = group.map(({ broker }) => broker);
    const message = describePause(oldest, brokers.join(", "), now);
    return { destination: oldest.destination, brokers, message };
  });
}

/** Returns a sentence such as `queue://a has been paused at us for 5 minutes (reason: upgrade).` */
export function describePause(
  { destination, reason, pausedAt }: Pick<QueuePause, "destination" | "reason" | "pausedAt">,
  brokers: string,
  now: number,
): string {
  const why = reason ? ` (reason: ${reason})` : "";
  return `${destination} has been paused at ${brokers} for ${formatDuration(now - pausedAt)}${why}.`;
}

export const pauseEffects =
  "Clients and gateways stop receiving within 90 seconds. Applications still handle the messages " +
  "that they have prefetched, and plain SQS consumers do not stop. Producers continue. Messages " +
  "still expire, and SQS still deletes them at the end of their retention period.";
