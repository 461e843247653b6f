import type { NetworkConnector } from "../config/broker-config.ts";
import type { LinkId } from "../ids.ts";
import type { Message } from "../message/message.ts";
import { evaluateForward, evaluatePromotedForward, type ForwardDecision } from "./forward.ts";
import { getLinkLane, type Plan } from "./plan.ts";
import { groupByPriority, type Ranking } from "./ranking.ts";
import { noReplay, type Replay } from "./replay.ts";
import { matchesSelectors } from "./selector-match.ts";
import { chooseTopicDelivery, deliverByPublish } from "./topic-delivery.ts";
import { type Candidate, type DestinationView, isFeedOnly } from "./view.ts";

/**
 * A final plan, or equally ranked consumers and links among which the caller distributes its batch.
 */
export type Route =
  | { readonly route: "plan"; readonly plan: Plan }
  | { readonly route: "share"; readonly candidates: readonly Candidate[] };

/** Whether the candidates of one priority can take one more message. */
export type HasCapacity = (level: readonly Candidate[]) => boolean;

export interface RoutingContext {
  readonly connectors: readonly NetworkConnector[];
  readonly hasCapacity: HasCapacity;
  /** Defaults to ranking by priority, with round robin among equals. */
  readonly ranking?: Ranking;
  /** When the message may return to a broker that it has visited. Defaults to never. */
  readonly replay?: Replay;
  /** Links that have reached their rate limit for this destination. */
  readonly rateLimitedUntil?: RateLimitedLinks;
  /** Links that have reached their `prefetchSize`. Used only if there is no other candidate. */
  readonly full?: ReadonlySet<LinkId>;
}
/** The time at which each link's rate limit resets, in epoch milliseconds. */
export type RateLimitedLinks = ReadonlyMap<LinkId, number>;

/**
 * Routes a queue message among the candidates in its view. Chooses the highest eligible priority
 * with capacity, or the highest of all if none has capacity. Without an eligible candidate, the
 * message is held in the backlog.
 */
export function routeQueue(
  message: Message,
  view: DestinationView,
  context: RoutingContext,
): Route {
  const { connectors, hasCapacity, ranking, full } = context;
  const { destination } = view;
  const decisions = view.candidates.map((candidate) =>
    evaluateCandidate(candidate, message, context),
  );
  const eligible = view.candidates.filter((_, index) => decisions[index]?.verdict === "forward");
  const levels = groupByPriority(avoidFullLinks(eligible, full), ranking);
  const level = levels.find(hasCapacity) ?? levels[0] ?? [];
  const candidates = keepLeastRecentlyVisited(level, message, connectors);

  if (candidates.length > 1) return { route: "share", candidates };
  const [candidate] = candidates;
  if (candidate) return { route: "plan", plan: planForCandidate(candidate, view) };
  return { route: "plan", plan: { action: "hold", destination, ...explainHold(decisions) } };
}

/**
 * Like `routeQueue`, but skips links whose circuit breaker is open. A message with no other route
 * is held until a breaker closes.
 */
export function routeAroundOpenBreakers(
  openBreakers: readonly LinkId[],
  message: Message,
  view: DestinationView,
  context: RoutingContext,
): Route {
  const isOpen = (candidate: Candidate): boolean =>
    candidate.to === "link" && openBreakers.includes(candidate.link);
  const behind = view.candidates.flatMap((candidate) =>
    candidate.to === "link" && isOpen(candidate) ? [candidate.link] : [],
  );
  const candidates = view.candidates.filter(
    (candidate) =>
      !isOpen(candidate) && !isFailedDetour(candidate, message, behind, context.connectors),
  );
  const route = routeQueue(message, { ...view, candidates }, context);
  const isHeldIndefinitely =
    route.route === "plan" && route.plan.action === "hold" && route.plan.until === undefined;
  if (!isHeldIndefinitely || behind.length === 0) return route;
  return {
    route: "plan",
    plan: { action: "hold", destination: view.destination, reason: "breaker-open", behind },
  };
}

/**
 * Whether the candidate only leads around failed links, and the message has already gone to that
 * peer and come back. The peer then cannot reach the consumers either. The first detour is always
 * allowed, because the failure may affect only this broker's link.
 */
function isFailedDetour(
  candidate: Candidate,
  { brokerPath }: Message,
  failedLinks: readonly LinkId[],
  connectors: readonly NetworkConnector[],
): boolean {
  if (candidate.to !== "link" || !candidate.relaysTo) return false;
  const detour = connectors.find(({ link }) => link === candidate.link);
  if (!detour || !brokerPath.includes(detour.from)) return false;
  const hasReturned = brokerPath.includes(detour.to, brokerPath.indexOf(detour.from));
  const failed = connectors.filter(({ link }) => failedLinks.includes(link)).map(({ to }) => to);
  return hasReturned && candidate.relaysTo.every((broker) => failed.includes(broker));
}

/**
 * Routes a topic message to local subscribers and onward links, or drops it if there are none.
 *
 * @param openBreakers The links with an open circuit breaker. Pass this only for a message from
 * another broker. Without it, the message is always published to SNS instead of sent directly.
 * @param isDeclared The broker declares the topic. It is then always published, because it may have
 * a plain subscription that the broker has not listed yet.
 */
export function routeTopic(
  message: Message,
  view: DestinationView,
  connectors: readonly NetworkConnector[],
  now: number,
  openBreakers?: readonly LinkId[],
  isDeclared = false,
): Plan {
  const { destination, localSubscribers } = view;
  // A new topic's SNS subscriptions may not be active yet, so a publish could be lost.
  if (now < view.readyAt) return { action: "retry", reason: "not-ready", destination };
  if (view.virtual) {
    // Dispatch derives messages from the feed queue, which only a publish reaches.
    const target = { to: "topic", destination } as const;
    return { action: "send", target, destination, reason: "virtual-destination" };
  }
  const eligible = view.candidates.filter(
    (candidate) =>
      matchesSelectors(candidate, message) && isEligible(candidate, message, connectors),
  );
  const links = eligible.filter((candidate) => candidate.to === "link");
  const onwardLinks = [...new Set(links.map(({ link }) => link))];
  const dropPlan = {
    action: "drop",
    reason: message.brokerPath.length > 0 ? "crossed-in-vain" : "no-subscriber",
  } as const;
  const declaredPlan = {
    action: "send",
    target: { to: "topic", destination },
    destination,
    reason: "declared-topic",
  } as const;
  if (!localSubscribers && eligible.length === 0) return isDeclared ? declaredPlan : dropPlan;
  // Stopped and rate-limited links are served from the feed, a queue subscribed to the SNS topic. A
  // direct send would bypass it.
  const delivery =
    openBreakers && !links.some(isFeedOnly)
      ? chooseTopicDelivery(message, view, onwardLinks, openBreakers)
      : deliverByPublish(view);
  if (delivery.deliver === "publish")
    return {
      action: "send",
      target: { to: "topic", destination },
      destination,
      reason: delivery.why,
    };
  if (isDeclared) return declaredPlan;
  const { targets } = delivery;
  return targets.length > 0
    ? { action: "fan-out", targets, destination, reason: "known-subscribers" }
    : dropPlan;
}

/** Reports the wait that ends first, or else why a remote consumer cannot be reached. */
function explainHold(
  decisions: readonly ForwardDecision[],
): Pick<Extract<Plan, { action: "hold" }>, "reason" | "until"> {
  const [earliestWait] = decisions
    .filter((decision) => decision.verdict === "wait")
    .toSorted((a, b) => a.until - b.until);
  if (earliestWait) return { reason: earliestWait.why, until: earliestWait.until };
  const reasons = decisions.flatMap((decision) =>
    decision.verdict === "suppress" && decision.why !== "not-permitted" ? [decision.why] : [],
  );
  return { reason: reasons[0] ?? "no-consumer" };
}

function avoidFullLinks(
  candidates: readonly Candidate[],
  full?: ReadonlySet<LinkId>,
): readonly Candidate[] {
  const others = candidates.filter(
    (candidate) => candidate.to !== "link" || !full?.has(candidate.link),
  );
  return others.length > 0 ? others : candidates;
}

/**
 * Prefers brokers that the message has never visited, or visited longest ago. Otherwise a replayed
 * message could bounce between two brokers while a third has a consumer. On a FIFO queue this would
 * never end, because a message group keeps its route.
 */
export function keepLeastRecentlyVisited(
  candidates: readonly Candidate[],
  { brokerPath }: Pick<Message, "brokerPath">,
  connectors: readonly NetworkConnector[],
): readonly Candidate[] {
  const byLastVisit = Map.groupBy(candidates, (candidate) => {
    const connector = connectors.find(
      ({ link }) => candidate.to === "link" && link === candidate.link,
    );
    return connector ? brokerPath.lastIndexOf(connector.to) : -1;
  });
  return byLastVisit.get(Math.min(...byLastVisit.keys())) ?? [];
}

/** Lists the candidates that may receive the message, now or after a wait. */
export function listReachable(
  message: Message,
  { candidates }: DestinationView,
  context: Pick<RoutingContext, "connectors" | "replay">,
): readonly Candidate[] {
  return candidates.filter(
    (candidate) => evaluateCandidate(candidate, message, context).verdict !== "suppress",
  );
}

export function isEligible(
  candidate: Candidate,
  message: Message,
  connectors: readonly NetworkConnector[],
): boolean {
  return evaluateCandidate(candidate, message, { connectors }).verdict === "forward";
}

function evaluateCandidate(
  candidate: Candidate,
  message: Message,
  {
    connectors,
    replay = noReplay,
    rateLimitedUntil,
  }: Pick<RoutingContext, "connectors" | "replay" | "rateLimitedUntil">,
): ForwardDecision {
  if (candidate.to !== "link") return { verdict: "forward" };
  const connector = connectors.find(({ link }) => link === candidate.link);
  if (!connector) return { verdict: "suppress", why: "not-permitted" };
  // Never replay over a static link. It has no known consumer, so the message would bounce back.
  const decision = candidate.isPromoted
    ? evaluatePromotedForward(message, connector, replay)
    : evaluateForward(message, connector, connectors, candidate.isStatic ? noReplay : replay);
  const until = rateLimitedUntil?.get(candidate.link);
  return decision.verdict === "forward" && until !== undefined
    ? { verdict: "wait", why: "rate-limit", until }
    : decision;
}

export function planForCandidate(
  candidate: Candidate,
  { destination }: Pick<DestinationView, "destination">,
): Plan {
  switch (candidate.to) {
    case "consumers":
      return {
        action: "send",
        target: { to: "queue", destination },
        destination,
        reason: "local-consumers",
      };
    case "private":
      return {
        action: "send",
        target: { to: "private", queue: candidate.queue },
        destination,
        reason: "private-queue",
      };
    case "link":
      return {
        action: "send",
        target: { to: "link", ...getLinkLane(candidate.link, destination) },
        destination,
        reason: candidate.isPromoted ? "demoted" : "network-demand",
      };
    default:
      return candidate satisfies never;
  }
}
