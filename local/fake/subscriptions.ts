import {
  checkUnchanged,
  describeSubscriber,
  subscriptionNotFoundError,
} from "../../client/consumer/durable.ts";
import { SpanMqError } from "../../client/errors/errors.ts";
import { type DurableKey, getDurableId } from "../../core/destination/durable-queue.ts";
import type { BrokerId, ConnectionId } from "../../core/ids.ts";
import {
  type DurableConsumer,
  type DurableSubscription,
  evaluateDurableRequest,
} from "../../core/presence/durable.ts";

/** The durable and shared subscriptions of a broker that has only one connection. */
export class FakeSubscriptions {
  readonly #subscriptions = new Map<string, DurableSubscription>();
  readonly #broker: BrokerId;
  readonly #connection: ConnectionId;
  readonly #listOpen: () => DurableConsumer[];

  /** @param listOpen Lists the subscribers that have not closed. */
  constructor(broker: BrokerId, connection: ConnectionId, listOpen: () => DurableConsumer[]) {
    this.#broker = broker;
    this.#connection = connection;
    this.#listOpen = listOpen;
  }

  /** Creates or joins the consumer's subscription, unless the client or a broker would refuse that. */
  claim(consumer: DurableConsumer): void {
    const id = getDurableId(consumer.durable);
    const others = this.#listSubscribers(id);
    const members = others.map((other) => ({
      member: { connection: this.#connection, consumer: other.id, counter: 0, joinedAt: 0 },
      isActive: true,
    }));
    const stored = this.#subscriptions.get(id);
    checkUnchanged(this.#broker, stored, consumer);
    const decision = evaluateDurableRequest(stored, consumer, others, false, members);
    if (decision.verdict === "refuse") throw inUseError(decision.why);
    this.#subscriptions.set(id, { consumer, takenBy: this.#connection, madeAt: 0 });
  }

  remove(durable: DurableKey): void {
    const id = getDurableId(durable);
    const subscription = this.#subscriptions.get(id);
    if (!subscription) throw subscriptionNotFoundError(this.#broker, durable);
    if (this.#listSubscribers(id).length > 0)
      throw inUseError(describeSubscriber(subscription, this.#connection));
    this.#subscriptions.delete(id);
  }

  #listSubscribers(id: string): DurableConsumer[] {
    return this.#listOpen().filter(({ durable }) => getDurableId(durable) === id);
  }
}

function inUseError(why: string): SpanMqError {
  return new SpanMqError(why, { code: "SUBSCRIPTION_IN_USE" });
}
