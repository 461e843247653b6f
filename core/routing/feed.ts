import type { NetworkConnector } from "../config/broker-config.ts";
import type { Destination } from "../destination/destination.ts";
import { isFifo } from "../destination/fifo.ts";
import type { LinkId } from "../ids.ts";
import type { Message } from "../message/message.ts";
import { type FifoBlockers, planWaitForLink } from "./fifo.ts";
import type { Plan, Subscriber } from "./plan.ts";
import { isEligible, planForCandidate } from "./route.ts";
import { matchesSelectors } from "./selector-match.ts";
import { type DestinationView, isFeedOnly, type LinkCandidate } from "./view.ts";

/**
 * Plans the deliveries of a topic message from the feed, which serves subscribers and links that
 * need more than an SNS subscription offers, such as a complex selector, a rate limit or FIFO order
 * across brokers.
 *
 * The view's candidates are the links that lead to subscribers, and `fed` marks a local subscriber
 * that the feed serves.
 *
 * Each link gets its own plan, so that it cannot delay the others. A link is blocked if sends over
 * it are failing, or if earlier messages still wait for it. The message for a blocked or stopped
 * link is parked: it waits in that link's undelivered queue.
 */
export function planFeed(
  message: Message,
  { destination, candidates, choosy: filteredSubscribers = [] }: DestinationView,
  connectors: readonly NetworkConnector[],
  blockers: Omit<FifoBlockers, "inQueue">,
): readonly Plan[] {
  const plans: Plan[] = [];
  const targets: Subscriber[] = [];
  for (const subscriber of filteredSubscribers) {
    const { queue, fed, madeAt } = subscriber;
    if (!fed || !matchesSelectors(subscriber, message)) continue;
    if (madeAt === undefined) targets.push({ to: "own-queue", queue });
    else plans.push(planRecorded({ queue, madeAt }, destination));
  }
  if (targets.length > 0)
    plans.push({ action: "fan-out", targets, destination, reason: "selected" });

  const links = new Map<LinkId, LinkCandidate>();
  for (const candidate of listOnwardLinks(message, candidates, connectors))
    if (needsFeed(candidate, message)) links.set(candidate.link, candidate);
  for (const candidate of links.values()) {
    const wait = planWaitForLink(candidate, destination, blockers);
    // Without an audit, each retry would repeat the sends to the other targets.
    if (wait?.action === "retry") return [wait];
    plans.push(wait ?? planForCandidate(candidate, { destination }));
  }
  return plans.length > 0 ? plans : [{ action: "drop", reason: "no-subscriber" }];
}

/** Plans a delivery to one durable subscription, which has its own claim. */
export function planRecorded(
  { queue, madeAt }: { readonly queue: string; readonly madeAt: number },
  destination: Destination,
): Plan {
  return {
    action: "fan-out",
    targets: [{ to: "own-queue", queue }],
    recorded: { queue, madeAt },
    destination,
    reason: "recorded",
  };
}

/** Lists the links that a published message takes, through SNS or the feed. */
export function listOnwardLinks(
  message: Message,
  candidates: DestinationView["candidates"],
  connectors: readonly NetworkConnector[],
): readonly LinkCandidate[] {
  return candidates
    .filter((candidate) => candidate.to === "link")
    .filter((link) => matchesSelectors(link, message) && isEligible(link, message, connectors));
}

/** SNS cannot keep FIFO order across brokers, and does not serve stopped or rate-limited links. */
function needsFeed(candidate: LinkCandidate, message: Message): boolean {
  return (
    isFifo(message.destination) ||
    isFeedOnly(candidate) ||
    mayBeDroppedByOldFilter(candidate, message)
  );
}

/**
 * After a selector change, SNS may still apply the previous filter policy until `fedUntil`.
 * Messages that match a selector in `bySns` pass either policy, so they need no second send.
 */
function mayBeDroppedByOldFilter(
  { fedUntil = 0, bySns = [] }: LinkCandidate,
  message: Message,
): boolean {
  return message.timestamp <= fedUntil && !matchesSelectors({ selectors: bySns }, message);
}
