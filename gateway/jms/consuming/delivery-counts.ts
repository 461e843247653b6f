import type { ReceivedMessage } from "../../../client/index.ts";

const maxRemembered = 50_000;

type Received = Pick<ReceivedMessage, "id" | "destination" | "deliveryCount" | "redelivered">;

/**
 * Corrects JMSXDeliveryCount. SQS counts every receive, also of a prefetched or browsed message that
 * no application saw. The gateway remembers the messages that it returned most recently. For any
 * other message it reports the count of the client library, which can only be too high.
 */
export class DeliveryCounts {
  readonly #returned = new Map<string, { readonly receives: number; readonly next: number }>();

  /** @param subscription Tells a topic's subscriptions apart. Empty for a queue. */
  take(subscription: string, message: Received): number {
    const key = toKey(subscription, message);
    const known = this.#returned.get(key);
    this.#returned.delete(key);
    if (!known) return Math.max(message.deliveryCount, message.redelivered ? 2 : 1);
    const receivesByOthers = Math.max(0, message.deliveryCount - known.receives - 1);
    return known.next + receivesByOthers;
  }

  /** Records a receive that was no delivery, and returns the count of the next delivery. */
  ignoreReceive(subscription: string, message: Received): number {
    const next = this.take(subscription, message);
    this.remember(subscription, message, next);
    return next;
  }

  /** Records the count that the next delivery of a returned message should have. */
  remember(subscription: string, message: Received, next: number): void {
    this.#returned.set(toKey(subscription, message), { receives: message.deliveryCount, next });
    if (this.#returned.size <= maxRemembered) return;
    const [oldest = ""] = this.#returned.keys();
    this.#returned.delete(oldest);
  }
}

function toKey(subscription: string, { destination, id }: Received): string {
  return `${subscription}|${destination}|${id}`;
}

/** The redelivery delay for a destination without a redelivery policy. */
export function getDefaultDelayMs(failureCount: number): number {
  if (failureCount === 1) return 0;
  return failureCount < 10 ? 1_000 : 30_000;
}
