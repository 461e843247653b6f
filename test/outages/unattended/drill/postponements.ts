import { type Plan, type PlanEvent, withDefaults } from "./plan.ts";

/** A drill runs for ten minutes after an end, so one of the messages comes due in that time. */
const stepSeconds = 480;
/** How long after the start a typical plan reaches a milestone. */
const milestoneSeconds = 500;
/** From the last event until a person or the automatic mode has ended the promotion. */
const endSeconds = 1_000;
/** How much longer an end can take with a durable subscriber, or a FIFO producer that stays. */
const slowEndSeconds = 1_800;

/** A silence counts as an outage no sooner than this. */
const minSilenceSeconds = 50;
const probeSeconds = 60;

/**
 * Whether the plan can promote `us` by force. It then runs each message that SQS has hidden there,
 * as guarantees.md says, so such a plan has only the delayed message.
 */
export function mayReverse(plan: Plan): boolean {
  const minSeconds = minSilenceSeconds + withDefaults(plan).promoteAfter;
  return [plan.opening?.events ?? [], plan.events].some(
    (events) =>
      events.some((event) => event.kind === "promote" && event.broker === "us") ||
      getLongestSilence(events) >= minSeconds,
  );
}

/** Counts outages of `eu` as one if they are so close that it may send no probe between them. */
function getLongestSilence(events: readonly PlanEvent[]): number {
  const silences = events.flatMap((event) => {
    const isOutage = event.kind === "outage" && event.broker === "eu";
    return isOutage || event.kind === "partition" || event.kind === "isolation" ? event : [];
  });
  let longest = 0;
  for (const first of silences) {
    let end = first.at + first.seconds;
    for (const { after, at, seconds } of silences.toSorted((a, b) => a.at - b.at))
      if (after === first.after && at >= first.at && at < end + probeSeconds)
        end = Math.max(end, at + seconds);
    longest = Math.max(longest, end - first.at);
  }
  return longest;
}

/**
 * Lists how long the handler at `us` postpones each of the first messages. The time of the end is
 * unknown then, so the postponements grow in steps until one outlasts its estimate.
 */
export function listPostponements({ events, hasSubscriber, stayingProducers }: Plan): number[] {
  let endsAt = Math.max(0, ...events.map(estimateEnd)) + endSeconds;
  if (hasSubscriber) endsAt += slowEndSeconds;
  if (stayingProducers === "all") endsAt += slowEndSeconds;
  const length = Math.ceil(endsAt / stepSeconds);
  return Array.from({ length }, (_, index) => (index + 1) * stepSeconds);
}

function estimateEnd(event: PlanEvent): number {
  return (event.after ? milestoneSeconds : 0) + event.at + ("seconds" in event ? event.seconds : 0);
}
