import { listOutgoingConnectors } from "../../../config/outgoing-connectors.ts";
import { canCarryPromotion, findDemotion, listTakeovers } from "../../../link/demotion.ts";
import {
  getStageDeadline,
  isForced,
  isReplaying,
  type Promotion,
} from "../../../link/promotion.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { getPlanLink, type Plan } from "../../../routing/plan.ts";
import type { DestinationView } from "../../../routing/view.ts";
import { hasSharedConsumers } from "../../../routing/view.ts";
import type { RoutableMessage } from "../shared/types.ts";

/**
 * Marks a message from before this broker learnt of its forced demotion.
 *
 * @param queuedAt When SQS accepted the message. It covers a producer whose clock is ahead.
 */
export function markIfLate(broker: BrokerRecord, message: Message, queuedAt?: number): Message {
  const demotion = findDemotion(broker, broker.config.broker, message.destination);
  if (!demotion || !isForced(demotion) || message.recovery === "replayed") return message;
  const { acknowledgedAt = 0 } = demotion;
  const isLate = Math.min(message.timestamp, queuedAt ?? message.timestamp) <= acknowledgedAt;
  return isLate ? { ...message, recovery: "late" } : message;
}

/**
 * Marks a late message before it is routed. A returning primary can forward its messages before it
 * learns of the promotion, so the promoted broker marks those when they arrive.
 */
export function markArrivalIfLate(broker: BrokerRecord, routable: RoutableMessage): Message {
  const { message, inboundLink, sentAt, arrivedAt } = routable;
  const isUnmarkedArrival = inboundLink && sentAt !== undefined && !message.recovery;
  const isLate =
    isUnmarkedArrival &&
    listTakeovers(broker, message.destination).some(
      (promotion) =>
        isForced(promotion) &&
        promotion.from === message.brokerPath.at(-1) &&
        sentAt >= promotion.epoch &&
        message.timestamp <= (promotion.acknowledgedAt ?? Number.POSITIVE_INFINITY),
    );
  if (isLate) return { ...message, recovery: "late" };
  return markIfLate(broker, message, sentAt ?? arrivedAt);
}

/**
 * Whether a claim's plan names a link that a forced demotion has taken away from the message. The
 * standby may have replayed it, and only the standby can drop the repeat.
 */
export function isSupersededByPromotion(
  storedPlan: Plan,
  { destination }: Message,
  broker: BrokerRecord,
): boolean {
  const demotion = findDemotion(broker, broker.config.broker, destination);
  return demotion !== undefined && isForced(demotion) && getPlanLink(storedPlan) !== undefined;
}

/**
 * Orders a FIFO queue at the standby after a forced promotion: first the replayed messages, then
 * those that waited here for the primary, then new ones. Returns undefined to route as usual.
 */
export function planBehindReplay(
  broker: BrokerRecord,
  routable: RoutableMessage,
  view: DestinationView,
  now: number,
): Plan | undefined {
  const { message, heldIn, sentAt } = routable;
  const { destination } = message;
  const reason = "behind-replay";
  for (const promotion of listTakeovers(broker, destination).filter(isForced)) {
    if (sentAt !== undefined && mustWaitAtSource(message, promotion, now))
      return { action: "retry", reason, destination };
    const { from, to, progress } = promotion;
    // The primary's messages are earlier than those it still had, so they stay at the front.
    const isOwnBacklog = heldIn?.to === "queue" && message.brokerPath.at(-1) !== from;
    if (progress?.stage !== "clearing" || !isOwnBacklog || hasSharedConsumers(view.candidates))
      continue;
    const back = listOutgoingConnectors(broker.config).find((connector) =>
      canCarryPromotion(connector, { from: to, to: from }, destination),
    );
    if (back) return { action: "park", link: back.link, destination, reason };
  }
  return undefined;
}

function mustWaitAtSource({ brokerPath }: Message, promotion: Promotion, now: number): boolean {
  const stage = now < getStageDeadline(promotion) ? promotion.progress?.stage : "done";
  if (brokerPath.at(-1) === promotion.from) return stage === "routing" || stage === "clearing";
  return stage !== "done" || isReplaying(promotion, now);
}
