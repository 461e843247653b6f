import type { FlowCause } from "../../core/explain/cause.ts";
import type { GatewayClients, Stall } from "../../core/presence/activity.ts";
import type { BrokerFilter, Depth, Listing } from "./status.ts";

export type { GatewayClient, GatewayClients, Stall } from "../../core/presence/activity.ts";

/** Filters `listDestinations`, and selects a page. */
export interface DestinationQuery extends BrokerFilter {
  /** Part of a name, in any letter case, or a pattern such as `orders.>`. */
  readonly filter?: string | undefined;
  /** Lists only queues or only topics. @default both */
  readonly kind?: "queue" | "topic" | undefined;
  /** Where the page starts. Pass the previous page's `nextOffset`. @default 0 */
  readonly offset?: number | undefined;
  /** The size of a page, from 1 to 1000. @default 50 */
  readonly limit?: number | undefined;
  /**
   * What `offset`, `limit` and `total` count. With `destination`, a page has each of its
   * destinations at every broker. @default "item"
   */
  readonly pageBy?: "item" | "destination" | undefined;
  /** Destinations to put on the first pages, in this order. Each page is still sorted by name. */
  readonly first?: readonly string[] | undefined;
}

/** One item per destination and broker, sorted by both. */
export interface DestinationPage extends Listing<DestinationInfo> {
  /** How many items match, on all pages. */
  readonly total: number;
  /** Absent on the last page. */
  readonly nextOffset?: number;
}

/** A queue or topic at one broker, with its AWS resource, backlog and routes. */
export interface DestinationInfo {
  readonly broker: string;
  /** Such as `queue://orders.new`. */
  readonly destination: string;
  readonly kind: "queue" | "topic";
  /** Declared in the network file, created on first use, or an existing resource named by ARN. */
  readonly origin: "declared" | "auto" | "existing";
  /** The name in SQS or SNS. */
  readonly physicalName: string;
  readonly arn: string;
  /** Queues only. */
  readonly url?: string;
  /** Queues only. Absent if it could not be read; `error` then says why. */
  readonly depth?: Depth;
  readonly error?: string;
  /** The number of consumers at this broker. */
  readonly consumers: number;
  /** The links that the broker's routing table forwards this destination over. */
  readonly forwardsOver: readonly string[];
  /** The names of those links, such as `us -> eu`. */
  readonly forwardsOverNames: readonly string[];
  /** Set for a subscription's queue: the topic that feeds it, such as `topic://payments`. */
  readonly subscription?: { readonly topic: string; readonly selector?: string };
  /** Set while the broker removes the destination. */
  readonly isDeleting?: true;
}

/** Consumers that `broker` has learned about over one of its links. */
export interface DemandInfo {
  readonly broker: string;
  readonly link: string;
  /** The name or pattern that the consumers asked for. */
  readonly destination: string;
  /** The broker that the consumers are connected to. */
  readonly origin: string;
  /** The brokers that the demand has passed through, origin first. */
  readonly path: readonly string[];
  /** How many consumers this entry stands for. */
  readonly consumers: number;
  /** Consumers with a higher priority are served first. */
  readonly priority: number;
  readonly selectors?: readonly string[];
  readonly durable: boolean;
  /** Whether the broker's routing table uses the link for this destination. */
  readonly forwarding: boolean;
}

/** Filters `listConsumers` and `listDurables`. */
export interface ConsumerQuery extends BrokerFilter {
  /** A name or pattern. @default every destination */
  readonly destination?: string | undefined;
}

/** A consumer or subscriber, as its own broker knows it. */
export interface ConsumerInfo {
  readonly broker: string;
  readonly id: string;
  readonly destination: string;
  /** `sns` and `lambda` are subscriptions and event sources that the broker discovered. */
  readonly kind: "client" | "declared" | "sns" | "lambda";
  /** For a client: the id of its connection. */
  readonly connection?: string;
  /** The connection's `clientID`, if it has one. */
  readonly clientID?: string;
  /** For a client: the name of its machine. */
  readonly host?: string;
  /**
   * The connection's `clientName`, or else its host. For a consumer that is no client, the
   * Lambda functions that read its queue, or `bridge NAME`.
   */
  readonly name?: string;
  /** For a gateway's consumer: the applications behind it, as of its last heartbeat. */
  readonly gatewayClients?: GatewayClients;
  /** How many consumers it counts as in load balancing. */
  readonly count: number;
  /** Consumers with a higher priority are served first. */
  readonly priority: number;
  readonly selector?: string;
  readonly exclusive?: boolean;
  /** `clientID:subscriptionName`, or only the name if the subscription has no client id. */
  readonly durable?: string;
  /** The shared subscription of which it is a member, in the same form. */
  readonly shared?: string;
  /** Why the broker rejected the consumer. */
  readonly rejected?: string;
  /** The homed queues that it asks for in vain: it is not at their home, or has a private queue. */
  readonly getsNothingFrom?: readonly string[];
  /** Set while a consumer receives nothing, although it is still registered. */
  readonly stopped?: "paused" | "closing" | "disabled";
  /** Set while a handler runs, or a gateway's client holds a message, for a long time. */
  readonly stalled?: Stall;
  /** For a function or a plain SQS consumer: what `status` reports about its queue. */
  readonly problems?: readonly Pick<FlowCause, "code" | "message" | "fix">[];
  /** Set while a handler keeps failing on a message. */
  readonly failing?: {
    readonly messageId: string;
    readonly deliveryCount: number;
    readonly error: string;
    /** Whether a redelivery policy will dead-letter the message. */
    readonly hasLimit: boolean;
  };
}

/** A durable subscription, with its state and backlog. */
export interface DurableInfo {
  readonly broker: string;
  /** Empty for a shared subscription without a client id. */
  readonly clientID: string;
  readonly subscriptionName: string;
  readonly destination: string;
  readonly selector?: string;
  /** Only for a shared subscription: the number of its active subscribers. */
  readonly members?: number;
  readonly state: "online" | "offline" | "declared" | "removing";
  /** Set for a declared subscription with `"removed": true`, which collects no more messages. */
  readonly removed?: true;
  /** Absent for a declared subscription whose queue SpanMQ does not own. */
  readonly url?: string;
  readonly depth?: Depth;
}
