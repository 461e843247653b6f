import type { QualityOfService } from "../delivery/quality-of-service.ts";
import type { Destination } from "../destination/destination.ts";
import type { BodyBucket } from "../destination/location.ts";
import type { BridgeRoute } from "../message/bridge-trail.ts";

/** A JMS bridge moves messages from one source to one target. Keys follow the Artemis manual. */
export interface JmsBridge {
  /**
   * Part of its deduplication keys and generated message ids. Renaming creates a different bridge.
   */
  readonly name: string;
  readonly qualityOfServiceMode: QualityOfService;
  /** Appends the source message id to the id list properties. */
  readonly addMessageIDInHeader: boolean;
  /** Milliseconds between checks of an unavailable target. */
  readonly failureRetryInterval: number;
  /** The destination that consumers see on bridged messages. */
  readonly target: Destination;
  /** Without it, the bridge does not detect loops. */
  readonly route?: BridgeRoute | undefined;
  /** Failed retries before the bridge stops itself. @default -1, no limit */
  readonly maxRetries?: number | undefined;
  /** Absent if the source is a broker's queue, because the broker then applies the selector. */
  readonly selector?: string | undefined;
  /** Where messages that do not match the selector go. @default "discard" */
  readonly unmatched?: "queue" | "dead-letter" | "discard" | undefined;
  /** False discards topic messages that were published while the bridge was stopped. */
  readonly durable?: boolean | undefined;
  readonly removed?: boolean | undefined;
  /**
   * Set if the bridge sends to a FIFO queue or topic. `shared` is a broker's FIFO ingress queue,
   * which serves all of that broker's FIFO destinations.
   */
  readonly fifoTarget?: "dedicated" | "shared" | undefined;
  /**
   * True if a link carries the same topic to the target's broker. The bridged message then keeps
   * its id and broker path, so that this broker drops whichever arrives second.
   */
  readonly parallelsLink?: boolean | undefined;
  /** Set if the bridge can move large messages. */
  readonly bodyBuckets?: BodyBuckets | undefined;
}

/**
 * The buckets for large messages of the bridge's own broker, and of its target's broker. With
 * `sendPointers`, both are the former.
 */
export interface BodyBuckets {
  readonly source: BodyBucket;
  readonly target: BodyBucket;
}
