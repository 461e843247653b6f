import type { EventSources } from "../destination/consumer-queues.ts";
import type { Destination, DestinationKey } from "../destination/destination.ts";

/** A Lambda event source mapping that polls, or may poll, one of the broker's queues. */
export interface QueueMapping {
  readonly queue: DestinationKey;
  /** A mapping that Lambda is updating or enabling may or may not poll. */
  readonly state: "enabled" | "updating";
}

/** The lists of sources cover subscriptions and disabled mappings too. */
export interface MappingListing extends EventSources {
  /** Leaves out disabled mappings. */
  readonly mappings: readonly QueueMapping[];
}

/** Finds the Lambda functions in the broker's account that consume its queues. */
export interface EventSourceMappings {
  /** Returns `undefined` if the listing fails. */
  list(queues: readonly Destination[]): Promise<MappingListing | undefined>;
  /** Enables or disables an event source. Returns false if Lambda has not confirmed the change. */
  setEnabled(uuid: string, isEnabled: boolean): Promise<boolean>;
}
