import type { DeclaredConsumer } from "../config/declared-consumer.ts";
import { toDestination } from "../destination/destination.ts";
import {
  type DurableKey,
  getDurableId,
  getDurableQueueName,
  getSubscriberQueueName,
} from "../destination/durable-queue.ts";
import type { ConnectionId } from "../ids.ts";
import type { ConsumerSpec } from "./presence.ts";

/** A stored durable subscription. It collects messages, even while offline, until unsubscribed. */
export interface DurableSubscription {
  /** The settings of its latest subscriber. */
  readonly consumer: DurableConsumer;
  /** The connection that last held it. That connection's record shows whether it still does. */
  readonly takenBy: ConnectionId;
  /** The creation time, which distinguishes it from an earlier subscription with the same key. */
  readonly madeAt: number;
  /** Set while it is being removed. */
  readonly ending?: true;
  /** Set with `ending` while its messages are moved away. Once `detached`, it collects no more. */
  readonly move?: "detaching" | "detached";
}

export type DurableConsumer = ConsumerSpec & { readonly durable: DurableKey };

export function isDurable(consumer: ConsumerSpec): consumer is DurableConsumer {
  return consumer.durable !== undefined;
}

/** Returns the JMS name of the subscription's queue, without any `.fifo` suffix. */
export function getDurableConsumerQueue({
  durable,
  destination,
  selector,
  noLocal,
}: DurableConsumer): string {
  return getDurableQueueName(durable, toDestination(destination), { selector, noLocal });
}

/** Returns the logical name of the subscription's queue. */
export function getSubscriptionQueue(consumer: DurableConsumer): string {
  return getSubscriberQueueName(
    getDurableConsumerQueue(consumer),
    toDestination(consumer.destination),
  );
}

/** True if the subscriber is among the current consumers of the `takenBy` connection. */
export function hasSubscriber(
  { consumer }: DurableSubscription,
  holderConsumers: readonly ConsumerSpec[],
): boolean {
  return holderConsumers.some(
    (other) =>
      other.id === consumer.id &&
      isDurable(other) &&
      getDurableId(other.durable) === getDurableId(consumer.durable),
  );
}

/** True if the configuration declares this subscription, with a queue (`ownQueue`) to poll. */
export function isDeclared(
  { durable }: DurableConsumer,
  consumers: readonly DeclaredConsumer[],
): boolean {
  return consumers.some(
    (other) =>
      other.ownQueue !== undefined &&
      other.durable &&
      getDurableId(other.durable) === getDurableId(durable),
  );
}

export type DurableDecision =
  /** The consumer may attach. The subscription is created if it does not exist. */
  | { readonly verdict: "take" }
  /** The subscription has an active subscriber, or is declared in the configuration. */
  | { readonly verdict: "refuse"; readonly why: string }
  /** The topic, selector or `noLocal` changed. As in JMS, the old subscription is removed first. */
  | { readonly verdict: "remake" }
  /** The old subscription is still being removed. */
  | { readonly verdict: "wait" };

/**
 * Decides whether a consumer may attach to a durable subscription. A declared subscription is
 * reserved for the application that polls its queue.
 *
 * @param holderConsumers The other consumers of the connection that last held the subscription.
 */
export function evaluateDurableRequest(
  stored: DurableSubscription | undefined,
  consumer: DurableConsumer,
  holderConsumers: readonly ConsumerSpec[],
  declared = false,
): DurableDecision {
  const { clientID, subscriptionName } = consumer.durable;
  const label = `durable subscription ${subscriptionName} of client ${clientID}`;
  if (declared)
    return {
      verdict: "refuse",
      why: `${label} is declared in the configuration: poll its queue, or take that line out`,
    };
  if (!stored) return { verdict: "take" };
  if (stored.move)
    return {
      verdict: "refuse",
      why: `${label} is being moved to another broker: finish spanmq durable move first`,
    };
  if (stored.ending) return { verdict: "wait" };
  if (hasSubscriber(stored, holderConsumers))
    return {
      verdict: "refuse",
      why: `${label} is in use by connection ${stored.takenBy}: close its subscriber first`,
    };
  return getDurableConsumerQueue(stored.consumer) === getDurableConsumerQueue(consumer)
    ? { verdict: "take" }
    : { verdict: "remake" };
}
