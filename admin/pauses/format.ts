import type { PauseTarget } from "../../core/model/pauses.ts";
import { toOption } from "../../core/shell-command.ts";
import { formatDuration } from "../destinations/duration.ts";
import type { QueuePause } from "../types/pauses.ts";

interface PauseSummary {
  readonly target: PauseTarget;
  readonly brokers: readonly string[];
  readonly message: string;
}

/** Returns one summary for each queue and reason, with the age of the oldest such pause. */
export function summarizePauses(pauses: readonly QueuePause[], now: number): PauseSummary[] {
  const groups = Map.groupBy(pauses, (pause) => `${describeTarget(pause)}\n${pause.reason}`);
  return [...groups.values()].map((group) => {
    const oldest = group.reduce((a, b) => (b.pausedAt < a.pausedAt ? b : a));
    const brokers = group.map(({ broker }) => broker);
    const message = describePause(oldest, brokers.join(", "), now);
    return { target: oldest, brokers, message };
  });
}

/** Returns a sentence such as `queue://a has been paused at us for 5 minutes (reason: upgrade).` */
export function describePause(
  { reason, pausedAt, ...target }: PauseTarget & Pick<QueuePause, "reason" | "pausedAt">,
  brokers: string,
  now: number,
): string {
  const why = reason ? ` (reason: ${reason})` : "";
  return `${describeTarget(target)} has been paused at ${brokers} for ${formatDuration(now - pausedAt)}${why}.`;
}

/** Returns `queue://orders`, or `topic://prices (subscription shop:prices)`. */
export function describeTarget({ destination, subscription }: PauseTarget): string {
  return subscription === undefined ? destination : `${destination} (subscription ${subscription})`;
}

/** Returns the option by which a command names the subscription, if the target is one. */
export function toSubscriptionOption({ subscription }: PauseTarget): string[] {
  return subscription === undefined ? [] : toOption("--subscription", subscription);
}

export const pauseEffects =
  "Clients and gateways stop receiving within 90 seconds. Lambda consumers also need time to " +
  "stop, and finish their running batches. Applications still handle the messages " +
  "that they have prefetched, and plain SQS consumers do not stop. Producers continue. Messages " +
  "still expire, and a FIFO message becomes a dead letter after 13 days.";
