import type { Message } from "../../core/message/message.ts";
import type { SpanMqMessage } from "../message/received.ts";

/** The key of an internal consumer option. The gateway uses it to follow AMQP link credit. */
export const flowControlOption: unique symbol = Symbol("flowControl");

/** Lets the owner of a consumer decide, from moment to moment, how many messages it takes. */
export interface Capacity {
  /** How many unacknowledged messages the consumer may hold from each of its queues. */
  getCapacity(): number;
  /** The listener must be called whenever the capacity may have grown. */
  onCapacityChanged(listener: () => void): void;
}

export interface FlowControl extends Capacity {
  /** Runs the download of a large message when there is room for it. It may skip the download. */
  limitDownload(download: () => Promise<Message>): Promise<Message | undefined>;
  /** Reports a message that returns to its queue without having reached the handler. */
  onUnhandled(message: SpanMqMessage): void;
  /**
   * Whether an acknowledged message's delete may wait to join a batch. The next message of its FIFO
   * group then does not wait for the delete.
   */
  defersDelete(message: SpanMqMessage): boolean;
  /**
   * Whether an application learns the result of the delete. Such a delete is retried, and its
   * failure causes a redelivery. After any other failed delete, the next receive deletes the message.
   */
  confirmsDelete(message: SpanMqMessage): boolean;
  /** Reports whether SQS deleted a message that the handler has acknowledged. */
  onDeleteFinished(message: SpanMqMessage, isDeleted: boolean): void;
}

/** When each message of a consumer with flow control entered its SQS queue. */
export const enqueueTimes = new WeakMap<Message, number>();

export interface FlowControlled {
  readonly [flowControlOption]?: FlowControl;
}
