import type { SpanMqMessage } from "../../../client/index.ts";
import { getDecodedMessage } from "../../../client/internal.ts";
import type { Message } from "../../../core/message/message.ts";
import type { GatewayClient } from "../../../core/presence/activity.ts";
import { estimateMessageMemory } from "../../memory.ts";
import type { DeliveryCount } from "./delivery-counts.ts";
import type { Holding } from "./holding.ts";
import type { DeliveryEnding, Rejection } from "./outcomes.ts";
import type { Verdict } from "./verdicts.ts";

/** docs/design/decisions/gateway.md draws these states. */
type HeldState = "waiting" | "delivered" | "in-transaction" | "finished";

/**
 * How an accepted message is deleted:
 * - `now`: at once.
 * - `confirmed`: at once and with retries, because the client learns the result.
 * - `batched`: with other messages, unless the next message of its group would wait for that.
 * - `deferred`: with other messages. The next message of its group does not wait.
 */
export type DeleteMode = "now" | "confirmed" | "batched" | "deferred";

/** A reader, and its messages that are `delivered` or `in-transaction`, in order of delivery. */
export interface Holder extends Holding {
  readonly reader: Reader;
  readonly held: Set<HeldMessage>;
}

/** The prefetcher that received a message. */
export interface Owner {
  /** Names a topic subscription. Empty for a queue. */
  readonly subscription: string;
  onSettled(held: HeldMessage, holder: Holder, ending: DeliveryEnding, rejection?: Rejection): void;
  onFinished(held: HeldMessage): void;
}

/** The one record of a message that the gateway has received. SQS hides it until it has finished. */
export class HeldMessage {
  readonly owner: Owner;
  readonly received: SpanMqMessage;
  readonly message: Message;
  /** Its place among its prefetcher's messages. */
  readonly sequence: number;
  /** Its estimated memory. */
  readonly bytes: number;
  /** Resolves when the message has finished. */
  readonly verdict = Promise.withResolvers<Verdict>();
  /** Resolves with whether SQS has deleted the accepted message. */
  readonly deletion = Promise.withResolvers<boolean>();
  count: DeliveryCount;
  waitingSince = 0;
  /** If its delivery ends before this time, it waits in SQS until then. */
  hiddenUntil = 0;
  /** A limit of the gateway has rolled this delivery back, so its client cannot fail it. */
  isExcused = false;
  deleteMode: DeleteMode = "now";
  /** JMSXGroupFirstForConsumer for this delivery. */
  isFirstOfGroup = false;
  #state: HeldState = "waiting";
  #holder: Holder | undefined;
  #onTransactionSettled: (() => void) | undefined;

  constructor(owner: Owner, received: SpanMqMessage, sequence: number, count: DeliveryCount) {
    this.owner = owner;
    this.received = received;
    this.message = getDecodedMessage(received);
    this.sequence = sequence;
    this.bytes = estimateMessageMemory(this.message);
    this.count = count;
  }

  /** JMSXDeliveryCount for the current or next delivery. */
  get deliveryCount(): number {
    return this.count.deliveryCount;
  }

  /** Set while the message is `delivered` or `in-transaction`. */
  get reader(): Reader | undefined {
    return this.#holder?.reader;
  }

  get state(): HeldState {
    return this.#state;
  }

  deliverTo(holder: Holder): void {
    this.#state = "delivered";
    this.#holder = holder;
    this.isExcused = false;
    holder.held.add(this);
    holder.count += 1;
    holder.bytes += this.bytes;
    holder.reader.deliver(this);
  }

  joinTransaction(onSettled?: () => void): void {
    this.#state = "in-transaction";
    this.#onTransactionSettled = onSettled;
  }

  /** Leaves the message with a client that redelivers it from memory, and settles any other. */
  rollBack(ending: DeliveryEnding): void {
    if (this.reader?.keepsRolledBack) this.#state = "delivered";
    else this.settle(ending);
  }

  /** Resolves with whether SQS has deleted the message. */
  accept(deleteMode: DeleteMode): Promise<boolean> {
    this.deleteMode = deleteMode;
    this.settle("accepted");
    return this.deletion.promise;
  }

  /** Ends the current delivery, if there is one. Only `refused` has a rejection. */
  settle(ending: DeliveryEnding, rejection?: Rejection): void {
    const holder = this.#holder;
    if (!holder) return;
    if (this.#state === "in-transaction") this.#onTransactionSettled?.();
    this.#state = ending === "accepted" ? "finished" : "waiting";
    this.#holder = undefined;
    holder.held.delete(this);
    holder.count -= 1;
    holder.bytes -= this.bytes;
    holder.reader.onSettled?.(this);
    const isExcused = this.isExcused && (ending === "failed" || ending === "refused");
    this.owner.onSettled(this, holder, isExcused ? "interrupted" : ending, rejection);
  }

  /** Leaves the message to the client library, which deletes, returns or dead-letters it. */
  finish(verdict: Verdict): void {
    this.#state = "finished";
    this.owner.onFinished(this);
    this.verdict.resolve(verdict);
  }
}

/** A client's consumer, as its prefetcher sees it. */
export interface Reader {
  readonly connection: {
    readonly clientID: string;
    readonly client: GatewayClient;
    hasEnded(): boolean;
  };
  /** How many messages it can take now. */
  readonly credit: number;
  readonly priority?: number;
  readonly isExclusive?: boolean;
  /** Whether the client has been told that the consumer is open. */
  readonly hasOpened?: boolean;
  /** Whether the client may acknowledge only after many messages, however slowly they arrive. */
  readonly acknowledgesInBatches?: boolean | undefined;
  /** Set if its selector only lists correlation ids. */
  readonly correlationIds?: readonly string[] | undefined;
  /** Whether its client redelivers from its own memory after a rollback, and counts that itself. */
  readonly keepsRolledBack?: boolean;
  /** Whether it reads a named subscription, whose messages outlast its connection. */
  readonly hasSubscription?: boolean;
  accepts(message: Message): boolean;
  /** Whether it has settled the message as undeliverable here. */
  hasDeclined?(message: Message): boolean;
  deliver(held: HeldMessage): void;
  /** Called once for each delivery, when it ends. */
  onSettled?(held: HeldMessage): void;
  /** The prefetcher has ended, for example because its temporary destination was deleted. */
  fail(error: unknown): void;
}

/** Decides which messages reach the prefetcher's queue. */
export interface ReaderObserver {
  /** The queue can hold messages for other consumers, so it is polled even without credit. */
  readonly needsPolling: boolean;
  onReaderAdded(): void;
  /** No reader wants the message. Returns whether `leaveQueue` will follow. */
  reroute(message: Message): boolean;
  /** Whether `passOn` takes the place of `reroute` for the message. */
  canPassOn(message: Message): boolean;
  /** Resolves with whether the broker has accepted the resent message. Never rejects. */
  passOn(message: Message): Promise<boolean>;
}

/** A protocol's side of a consumer or browser. */
export interface Sink {
  /** How many messages the client can take now. Call `resume` when it grows. */
  readonly credit: number;
  /** Called before the first delivery, so that the client can be answered. */
  onOpen(): void;
  /** Throws if the protocol cannot express the message. A consumer then dead-letters it. */
  encode(message: Message, deliveryCount: number, isFirstOfGroup?: boolean): Buffer;
  /** The consumer or browser could not open, or cannot continue. It has ended. */
  fail(error: unknown): void;
}
