import type { Destination } from "../../core/destination/destination.ts";
import type { Message } from "../../core/message/message.ts";
import { Refusal, toRefusal } from "../errors.ts";
import type { Consumer, ConsumerSink } from "../jms/consumer.ts";
import type { HeldMessage } from "../jms/consuming/held-message.ts";
import type { Outcome } from "../jms/consuming/outcomes.ts";
import type { Ending } from "../jms/scope.ts";
import { encodeFrame } from "./frames.ts";
import { toMessageFrame } from "./messages.ts";
import type { StompScope, Subscriber } from "./scope.ts";
import type { SubscribeRequest } from "./subscribe-request.ts";

interface Delivery {
  readonly held: HeldMessage;
  /** An ACK or NACK that takes effect when its transaction commits. */
  pending?: { readonly transactionId: string; readonly outcome: Outcome } | undefined;
}

/** One SUBSCRIBE frame's consumer, and its unacknowledged messages. */
export class Subscription implements Subscriber, ConsumerSink {
  readonly opened: Promise<void>;
  readonly destination: Destination;
  readonly #scope: StompScope;
  readonly #request: SubscribeRequest;
  readonly #consumer: Consumer;
  readonly #opening = Promise.withResolvers<void>();
  /** By the id that acknowledges each, in order of delivery. */
  readonly #deliveries = new Map<string, Delivery>();
  #pendingCount = 0;
  /** Of the message that was encoded last. */
  #ackId = "";
  #isOpen = false;
  #isStarted = false;

  constructor(scope: StompScope, request: SubscribeRequest) {
    this.#scope = scope;
    this.#request = request;
    this.destination = request.destination;
    this.#consumer = scope.connection.consume(request, this);
    this.opened = this.#opening.promise;
    void this.#consumer.opened.then(this.#opening.resolve);
  }

  /** An acknowledgement in a transaction makes room before the commit. */
  get credit(): number {
    const used = this.#deliveries.size - this.#pendingCount;
    const isFlowing = this.#isStarted && !this.#scope.isDisconnecting;
    return isFlowing ? Math.max(0, this.#request.prefetch - used) : 0;
  }

  onOpen(): void {
    this.#isOpen = true;
  }

  /** STOMP cannot end an open subscription, so the client has to connect again. */
  fail(error: unknown): void {
    if (this.#isOpen) this.#scope.connection.close(toRefusal(error));
    else this.#opening.reject(error);
  }

  start(): void {
    this.#isStarted = true;
    this.#consumer.resume();
  }

  encode(message: Message, deliveryCount: number): Buffer {
    const { version, destinations, createAckId } = this.#scope;
    const { transformation } = this.#request;
    const { headers, body } = toMessageFrame(message, deliveryCount, destinations, transformation);
    headers.set("subscription", this.#request.id);
    if (version === "1.2") {
      this.#ackId = createAckId();
      if (this.#request.ackMode !== "auto") headers.set("ack", this.#ackId);
    } else {
      // A producer can give several messages one id, and an ACK must not delete the wrong one.
      const id = headers.get("message-id") ?? "";
      this.#ackId = this.#deliveries.has(id) ? `${id}-${createAckId()}` : id;
      headers.set("message-id", this.#ackId);
    }
    return encodeFrame(version, "MESSAGE", headers, body);
  }

  deliver(bytes: Buffer, held: HeldMessage): void {
    this.#scope.peer.write(bytes);
    if (this.#request.ackMode === "auto") this.#consumer.settle(held, "accepted");
    else this.#deliveries.set(this.#ackId, { held });
  }

  has(ackId: string): boolean {
    return this.#deliveries.has(ackId);
  }

  /**
   * Applies an ACK or NACK. In the mode `client`, an ACK also covers the earlier messages.
   *
   * @param isAwaited Resolves only when SQS has deleted the accepted messages.
   */
  async settle(
    ackId: string,
    outcome: Outcome,
    transactionId: string | undefined,
    isAwaited: boolean,
  ): Promise<void> {
    const consumer = this.#consumer;
    const deletions: Promise<boolean>[] = [];
    for (const [id, delivery] of this.#listCovered(ackId, outcome)) {
      if (transactionId !== undefined) {
        this.#setPending(delivery, { transactionId, outcome });
        continue;
      }
      this.#forget(id, delivery);
      if (isAwaited && outcome === "accepted") deletions.push(consumer.acceptNow(delivery.held));
      else consumer.settle(delivery.held, outcome);
    }
    consumer.resume();
    if ((await Promise.all(deletions)).includes(false))
      throw new Refusal("internal", "SQS did not delete the message, so it will be redelivered");
  }

  /** Hands the transaction its acknowledgements. Without an id, each transaction gets its own. */
  prepareCommit(transactionId?: string): void {
    if (this.#pendingCount === 0) return;
    for (const [id, delivery] of this.#deliveries) {
      const { held, pending } = delivery;
      if (!pending || pending.transactionId !== (transactionId ?? pending.transactionId)) continue;
      this.#forget(id, delivery);
      this.#consumer.settle(held, pending.outcome, pending.transactionId);
    }
  }

  /** As in ActiveMQ, the messages stay with the client, which can acknowledge them again. */
  abort(transactionId: string): void {
    for (const delivery of this.#deliveries.values())
      if (delivery.pending?.transactionId === transactionId) this.#setPending(delivery, undefined);
  }

  /** The application may have seen any unacknowledged message, so each returns as redelivered. */
  end(ending: Ending): void {
    this.#deliveries.clear();
    // A STOMP transaction takes messages only at its commit, so a rollback cannot fail the oldest
    // one.
    this.#consumer.abandon(ending === "lost");
  }

  #listCovered(ackId: string, outcome: Outcome): [string, Delivery][] {
    const last = this.#deliveries.get(ackId);
    if (!last) return [];
    const earlier: [string, Delivery][] = [];
    if (this.#request.ackMode === "client" && outcome === "accepted")
      for (const [id, delivery] of this.#deliveries) {
        if (delivery === last) break;
        if (!delivery.pending) earlier.push([id, delivery]);
      }
    return [...earlier, [ackId, last]];
  }

  #setPending(delivery: Delivery, pending: Delivery["pending"]): void {
    this.#pendingCount += Number(pending !== undefined) - Number(delivery.pending !== undefined);
    delivery.pending = pending;
  }

  #forget(id: string, delivery: Delivery): void {
    this.#setPending(delivery, undefined);
    this.#deliveries.delete(id);
  }
}
