import { isFifo } from "../destination/fifo.ts";
import type { LinkId } from "../ids.ts";
import type { Message } from "../message/message.ts";
import type { PublishReason, Subscriber } from "./plan.ts";
import { matchesSelectors } from "./selector-match.ts";
import type { DestinationView } from "./view.ts";

export type TopicDelivery =
  | { readonly deliver: "publish"; readonly why: PublishReason }
  /** `targets` is empty if no selector matches. */
  | { readonly deliver: "direct"; readonly targets: readonly Subscriber[] };

/** Each target costs one send, and the whole target list is stored in the audit table. */
export const maxDirectTargets = 12;

/**
 * Chooses how to deliver a topic message that arrived from another broker.
 *
 * Sending directly to each subscriber's queue is cheaper, applies selectors exactly and avoids
 * sending a message back to the broker that it came from. It requires that all subscribers are
 * SpanMQ clients or started links, because other readers would see a mix of SNS envelopes and bare
 * bodies.
 *
 * Otherwise the message is published. That includes an open circuit breaker: a topic has no
 * backlog, so SNS must hold the message and retry.
 */
export function chooseTopicDelivery(
  message: Message,
  view: DestinationView,
  onwardLinks: readonly LinkId[],
  openBreakers: readonly LinkId[],
): TopicDelivery {
  const { destination, subscribers, choosy: filteredSubscribers = [] } = view;
  if (isFifo(destination)) return { deliver: "publish", why: "fifo" };
  // The view does not list the subscribers yet, so only SNS knows them.
  if (!subscribers) return deliverByPublish(view);
  const { queues, links: startedLinks, foreign: hasSnsOnlySubscriber } = subscribers;
  if (hasSnsOnlySubscriber) return { deliver: "publish", why: "native-subscriber" };
  if (queues.length + onwardLinks.length > maxDirectTargets)
    return { deliver: "publish", why: "too-many-subscribers" };
  if (!onwardLinks.every((link) => startedLinks.includes(link)))
    return { deliver: "publish", why: "link-not-started" };
  if (onwardLinks.some((link) => openBreakers.includes(link)))
    return { deliver: "publish", why: "breaker-open" };
  if (queues.length + onwardLinks.length === 0) return deliverByPublish(view);
  const excludedQueues = new Set(
    filteredSubscribers
      .filter((subscriber) => !matchesSelectors(subscriber, message))
      .map(({ queue }) => queue),
  );
  const matchingQueues = queues.filter((queue) => !excludedQueues.has(queue));
  const targets = [
    ...matchingQueues.map((queue) => ({ to: "own-queue", queue }) as const),
    ...onwardLinks.map((link) => ({ to: "link", link }) as const),
  ];
  return { deliver: "direct", targets };
}

/**
 * The default delivery: publish to the SNS topic. The reason `network-demand` means that this
 * broker has no subscribers of its own, so it publishes only for other brokers.
 */
export function deliverByPublish({
  localSubscribers,
}: Pick<DestinationView, "localSubscribers">): TopicDelivery {
  return {
    deliver: "publish",
    why: localSubscribers ? "local-subscribers" : "network-demand",
  };
}
