import type { SpanMqMessage } from "../../../client/index.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { Destination } from "../../../core/destination/destination.ts";
import type { Competitors } from "./competitors.ts";
import type { StallWatch } from "./stall-watch.ts";

export interface PrefetcherOptions {
  readonly isTopic: boolean;
  /** An inbox is polled whatever the credit, and has no redelivery policy. */
  readonly isTemporary?: boolean;
  /** Names a topic subscription in the delivery counts. */
  readonly subscription?: string;
  readonly config?: Pick<BrokerConfig, "destinationPolicies">;
  /** Shared with the other prefetchers of its queue. */
  readonly competitors?: Competitors | undefined;
  /** The broker chose the reader for these messages, so other prefetchers' readers get none. */
  readonly hasPrivateQueue?: boolean;
  /** Whether the client library hands over only one message of a group at a time. */
  readonly ordersGroups?: boolean;
  readonly stalls?: StallWatch | undefined;
  readonly onNewGroup?: ((destination: Destination) => void) | undefined;
  /** Called when the last reader has left. */
  onUnused(): void;
  /** Called for the first message that no reader has wanted for about a minute. */
  onStuck?(received: SpanMqMessage): void;
}
