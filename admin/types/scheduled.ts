import type { AdminMessage } from "./messages.ts";
import type { BrokerFilter } from "./status.ts";

/** A scheduled message that waits in its broker's table. Times are milliseconds since the epoch. */
export interface ScheduledInfo {
  readonly broker: string;
  readonly id: string;
  readonly destination: string;
  /** When the producer sent the message. */
  readonly sentAt: number;
  /** When the message is due. */
  readonly deliverAt: number;
  /** Set by `withMessages`, unless the message has just left the table. */
  readonly message?: AdminMessage;
}

/** Filters `listScheduled`. */
export interface ScheduledQuery extends BrokerFilter {
  /** A name or pattern. Without a prefix, it matches queues and topics. */
  readonly destination?: string | undefined;
  /** How many messages to list, starting with the next one due. @default 100 */
  readonly limit?: number | undefined;
  /**
   * Adds each message's body and properties, which the read-only role cannot read.
   * @default false
   */
  readonly withMessages?: boolean | undefined;
}

/** Needs `ids`, `destination` or both. A message must match all that are given. */
export interface CancelScheduledRequest extends Omit<ScheduledQuery, "limit" | "withMessages"> {
  /** The ids that `send` or `publish` returned, also as a JMS consumer shows them. */
  readonly ids?: readonly string[] | undefined;
}
