import type { NetworkConnector } from "../../../config/broker-config.ts";
import type { LinkId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import type { PolicyValues } from "../../../policy/policy.ts";
import type { FifoRoute, FormerRoute, Handover } from "../../../routing/handover.ts";
import type { BacklogQueue, Plan } from "../../../routing/plan.ts";
import type { Candidate } from "../../../routing/view.ts";
import { hasSharedConsumers } from "../../../routing/view.ts";
import { isOnlyRoute } from "./moves.ts";
import { getStalledMs, stalledAfterMs } from "./progress.ts";
import { getPlanRoute, hasNoReceiver } from "./routes.ts";
import { findStage, hasFormerRoute, hasReplays, isSameRoute, maxHandoverWaitMs } from "./stages.ts";

/** A message of a FIFO queue that is being handed over, and where it comes from. */
export interface HandoverMessage {
  readonly message: Message;
  readonly inboundLink?: LinkId;
  /** The queue that a drain read it from. */
  readonly heldIn?: BacklogQueue;
}

export type OutgoingLinks = readonly Pick<NetworkConnector, "link" | "from" | "to">[];

interface HandoverContext {
  readonly handover: Handover;
  /** All of the queue's candidates, whether or not the message can reach them. */
  readonly candidates: readonly Candidate[];
  readonly links: OutgoingLinks;
  readonly policy: PolicyValues;
  readonly now: number;
  /** Routes the message as if there were no handover. */
  planRoute(options: { readonly skipsBacklog: boolean }): Plan;
}

type HoldPlan = Extract<Plan, { action: "hold" }>;

/** Leaves the message in the queue that it was received from. */
const stay: Plan = { action: "retry", reason: "handover" };

/**
 * Routes a FIFO message during a handover. A message from a former route goes ahead of the backlog.
 * Any other message waits until the former routes are empty.
 */
export function planDuringHandover(routable: HandoverMessage, context: HandoverContext): Plan {
  const { message, heldIn } = routable;
  const { handover } = context;
  const source = findSourceRoute(routable, context.links);
  const stage = findStage(handover, source);
  const awaited = handover.stages
    .slice(0, stage)
    .flat()
    .filter((route) => !hasVisited(message, route, context));
  // A private queue that is not listed has had a late send, which control is about to add.
  const isEarlier = stage < handover.stages.length || source?.to === "private";
  const skipsBacklog = isEarlier || heldIn !== undefined || isKeptOutOfBacklog(routable, context);
  const plan = context.planRoute({ skipsBacklog });
  const isBehind = awaited.some((route) => !followsOnStalledRoute(plan, route, context));
  const hold: HoldPlan = { action: "hold", destination: message.destination, reason: "handover" };
  if (heldIn?.to === "queue") return isBehind ? withAwaitedLinks(hold, message, awaited) : plan;

  if (!isBehind && plan.action !== "hold") return plan;
  // A replayed message stays longer, until a stalled route has been abandoned and reported.
  const stayUntil = handover.holdsAtSourceUntil + (isEarlier ? maxHandoverWaitMs : 0);
  const mayStay = heldIn !== undefined || context.now < stayUntil;
  if (!mayStay) return isBehind ? hold : plan;
  if (isEarlier) return !isBehind && mayReturnToBacklog(plan, stage, context) ? plan : stay;
  // A replayed message's link is about to become a former route. The rest of its group would then
  // go ahead of the backlog.
  if (source?.to === "link") return stay;
  return mayWaitInBacklog(routable, plan, context) ? hold : stay;
}

/** For a replayed message, this is the link over which it last left this broker. */
export function findSourceRoute(
  { message: { brokerPath }, heldIn }: HandoverMessage,
  links: OutgoingLinks,
): FifoRoute | undefined {
  if (heldIn) return heldIn.to === "queue" ? { to: "queue" } : heldIn;
  const left = links.find(
    ({ from, to }) =>
      brokerPath.includes(from) && brokerPath[brokerPath.lastIndexOf(from) + 1] === to,
  );
  return left && { to: "link", link: left.link };
}

/**
 * Except in a replay, a group's earlier messages did not go on to a broker that they came through.
 * If every message waited for such a link, two brokers would often wait for each other.
 */
function hasVisited(
  { brokerPath }: Message,
  route: FormerRoute,
  { links }: HandoverContext,
): boolean {
  if (route.to !== "link" || route.hasReplays) return false;
  return links.some(({ link, to }) => link === route.link && brokerPath.includes(to));
}

/** The drain's result then shows control that the backlog still has a peer's message. */
function withAwaitedLinks(
  hold: HoldPlan,
  { brokerPath }: Message,
  awaited: readonly FifoRoute[],
): Plan {
  const behind = awaited.flatMap((route) => (route.to === "link" ? [route.link] : []));
  return brokerPath.length > 0 && behind.length > 0 ? { ...hold, behind } : hold;
}

/**
 * A message that takes a former route lands behind the earlier ones on it. It normally waits anyway,
 * so that the route can become empty. Once the route has stalled, waiting does not help.
 *
 * A queue's only route is different. The handover then waits for messages that have come back from
 * it, and that have yet to take it again.
 */
function followsOnStalledRoute(
  plan: Plan,
  route: FormerRoute,
  { candidates, policy, now }: HandoverContext,
): boolean {
  const taken = getPlanRoute(plan);
  if (taken === undefined || !isSameRoute(taken, route)) return false;
  return getStalledMs(route, now) >= stalledAfterMs && !isOnlyRoute(route, candidates, policy);
}

/**
 * An earlier message joins the backlog only if it has no receiver. While the queue has no receiver
 * at all, it can wait for one without delaying others, and does so if the backlog has later ones.
 */
function mayReturnToBacklog(
  plan: Plan,
  stage: number,
  { handover, candidates }: HandoverContext,
): boolean {
  if (!hasNoReceiver(plan)) return false;
  const isBacklogInLaterStage = hasFormerRoute(
    { stages: handover.stages.slice(stage + 1) },
    "queue",
  );
  return candidates.length > 0 || !(handover.hasLaterBacklog || isBacklogInLaterStage);
}

/** Whether the backlog has no message from a peer. `mayWaitInBacklog` gives the reason. */
function isKeptOutOfBacklog(
  { inboundLink }: HandoverMessage,
  { handover, now }: HandoverContext,
): boolean {
  if (inboundLink === undefined || !hasFormerRoute(handover, "link")) return false;
  return !handover.peerBacklog && now < handover.holdsAtSourceUntil;
}

/** The backlog is the better place to wait, because no other destination shares it. */
function mayWaitInBacklog(
  { inboundLink }: HandoverMessage,
  plan: Plan,
  { handover, candidates }: HandoverContext,
): boolean {
  // Consumers would receive the message at once, or earlier messages would land behind it.
  if (hasSharedConsumers(candidates) || handover.reservesBacklog) return false;
  if (hasNoReceiver(plan) && candidates.length > 0) return false;
  // The queue must become empty before the handover can end.
  if (hasFormerRoute(handover, "queue")) return false;
  // A replayed message can come back through the inbound queue, and must not land behind this one.
  if (hasReplays(handover)) return true;
  // The peer may wait for this message, and it does not count a backlog that waits for a link.
  return inboundLink === undefined || !hasFormerRoute(handover, "link");
}
