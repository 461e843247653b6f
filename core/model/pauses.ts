import type { Hash } from "../message/message.ts";
import type { PauseRecord } from "./records.ts";

/** What an operator can pause: a queue, or one durable subscription of a topic. */
export interface PauseTarget {
  readonly destination: string;
  /** As `clientID:subscriptionName`. */
  readonly subscription?: string | undefined;
}

/** Returns the id of a pause's row. */
export function getPauseId({ destination, subscription }: PauseTarget, hash: Hash): string {
  return subscription === undefined
    ? destination
    : `${destination}?${hash(subscription).slice(0, 16)}`;
}

/** Returns the queue or topic of a stored pause. */
export function getPausedDestination(id: string, { subscription }: PauseRecord): string {
  return subscription === undefined ? id : id.slice(0, id.lastIndexOf("?"));
}
