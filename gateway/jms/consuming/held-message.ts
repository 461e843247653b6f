import type { Message } from "../../../core/message/message.ts";
import type { GatewayClient } from "../../../core/presence/activity.ts";

/** What a consumer did with a message. `refused` means that no consumer can process it. */
export type Outcome = "accepted" | "released" | "failed" | "refused";

/** Why a consumer has refused a message. It becomes the dead letter's failure cause. */
export interface Rejection {
  /** The class of the client's exception, or its error condition. */
  readonly name?: string | undefined;
  readonly message: string;
  /**
   * Set if the client applied its redelivery limit. `on-arrival` means that the delivery count
   * alone was too high, so the application did not see this delivery.
   */
  readonly limit?: "on-arrival" | "after-failure";
}

/** A message that the gateway has received from SQS. It stays hidden there until it is settled. */
export interface HeldMessage {
  readonly message: Message;
  /** JMSXDeliveryCount for the next delivery to a client. */
  deliveryCount: number;
  /** See `DeliveryCount`. */
  isGuess?: boolean;
  /** JMSXGroupFirstForConsumer for this delivery. */
  isFirstOfGroup?: boolean;
  /** Set it before `settle("refused")`. */
  rejection?: Rejection | undefined;
  /** After `settle("accepted")`, resolves with whether SQS deleted the message. */
  readonly deleted: Promise<boolean>;
  /** Call it once for each delivery. `released` offers the message to the consumers again. */
  settle(outcome: Outcome): void;
  /**
   * Like `settle("accepted")`, but may delay the delete so that SQS gets it in a batch. Use it only
   * if no client waits for the delete.
   *
   * @param defersDelete Also delays the delete of a message with a group. The group's next message
   * then does not wait for that delete.
   */
  acceptSoon(defersDelete?: boolean): void;
}

/** Marks a message that an application may have seen as redelivered, without counting a failure. */
export function markRedelivered(held: HeldMessage): void {
  if (held.deliveryCount > 1) return;
  held.deliveryCount = 2;
  held.isGuess = true;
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
  accepts(message: Message): boolean;
  /** Whether it has settled the message as undeliverable here. */
  hasDeclined?(message: Message): boolean;
  deliver(held: HeldMessage): void;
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
