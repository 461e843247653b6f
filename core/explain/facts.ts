import type { BrokerConfig, NetworkConnector } from "../config/broker-config.ts";
import type { DemandGroup } from "../demand/demand.ts";
import type { Destination, DestinationKey } from "../destination/destination.ts";
import type { BrokerId, LinkId } from "../ids.ts";
import { formatLinkName } from "../link/name.ts";
import type { Message } from "../message/message.ts";
import type { DestinationView } from "../routing/view.ts";
import type { FlowCause } from "./cause.ts";
import type { HoldFacts } from "./holds.ts";
import type { HomeFacts } from "./home.ts";

/** A message at broker `from`, and what is known about the network around it. */
export interface FlowQuestion {
  readonly message: Message;
  /** False if the message only stands for its destination, so that selectors cannot be tested. */
  readonly hasProperties: boolean;
  readonly from: BrokerId;
  readonly connectors: readonly NetworkConnector[];
  /** The settings of a broker that is missing here are assumed to block nothing. */
  readonly brokers: ReadonlyMap<BrokerId, BrokerFacts>;
  /** Set for log lines, which operators search by link id. */
  readonly usesLinkIds?: true;
}

/** One broker's state for the message's destination. */
export interface BrokerFacts {
  readonly config: BrokerConfig;
  readonly consumers: readonly ConsumerFacts[];
  readonly links: ReadonlyMap<LinkId, LinkFacts>;
  /** The broker's table answers, but the broker handles no events. */
  readonly isDown?: boolean;
  /** The broker has unrouted messages, which a recent failure may have delayed. */
  readonly isCatchingUp?: boolean;
  /** Only `why` has these, which matter if the destination has a home. */
  readonly homeFacts?: HomeFacts;
  /** The stored routing table, if the destination exists on a running broker. */
  readonly view?: DestinationView | undefined;
  /** The broker's other destinations, and whether each has a consumer there. */
  readonly names?: ReadonlyMap<DestinationKey, boolean>;
  /** The destination's messages in the broker's table. Absent if none was found. */
  readonly scheduled?:
    | { readonly count: number; readonly isComplete: boolean; readonly nextDueAt: number }
    | undefined;
  /** Set if no consumer there receives. Continues the sentence "Every consumer is ...". */
  readonly stoppedConsumers?: string | undefined;
  /** The operators' pauses that stop the destination's consumers there. */
  readonly pauses?: readonly FlowCause[];
  /** The bridges that consume the destination there, and are not known to run. */
  readonly idleBridges?: readonly {
    readonly cause: FlowCause;
    readonly selector: string | undefined;
  }[];
  /** What keeps the functions, plain consumers and subscribers there from finishing messages. */
  readonly consumerCauses?: readonly FlowCause[];
  /** Absent for a broker that is not running. */
  readonly holdFacts?: HoldFacts;
  /** The errors of handlers that keep failing on the destination's messages. */
  readonly handlerErrors?: readonly { readonly messageId: string; readonly error: string }[];
  /** Set if a consumer there has worked on one message for a long time. */
  readonly stall?: FlowCause | undefined;
  /** The lasting failures of sends to the destination, or to the queue of one of its subscribers. */
  readonly sendFaults?: readonly SendFault[];
  /** The reports that a FIFO queue's handover has stalled, or could not keep the order. */
  readonly orderFaults?: readonly FaultText[];
  /** The destination's entry queue at a running broker, if it has one. */
  readonly entry?:
    | { readonly queue: string; readonly unrouted: number; readonly fault: FaultText | undefined }
    | undefined;
  /** For a topic, the services that do not answer. */
  readonly serviceOutages?: readonly FlowCause[];
  /** Set if the broker holds messages, and has missed a tick. */
  readonly silence?: FlowCause | undefined;
  /** Why a client has no SNS subscription to the topic. */
  readonly subscriberError?: string | undefined;
  /** Why the broker's feed has no SNS subscription to the topic. */
  readonly feedError?: string | undefined;
  /** The broker's own queues that nothing reads, and whose messages for the destination each gets. */
  readonly disabledInputs?: readonly {
    readonly cause: FlowCause;
    readonly sender: BrokerId | undefined;
  }[];
  /** Set if the broker has scanned the queue with its current routes, and could not move all of it. */
  readonly leftBehind?: { readonly failedLinks: readonly LinkId[] } | undefined;
  readonly depth?: { readonly waiting: number; readonly inFlight: number } | undefined;
}

interface FaultText {
  /** Continues the sentence "Broker us ...". */
  readonly what: string;
  readonly error: string;
}

export interface SendFault extends FaultText {
  readonly isSubscriber: boolean;
}

export interface ConsumerFacts {
  /** The name or pattern that the consumers asked for. */
  readonly destination: Destination;
  readonly group: DemandGroup;
  /** They poll the destination's own queue, so their selector only narrows what peers send. */
  readonly sharesQueue?: boolean;
}

export interface LinkFacts {
  readonly outage?: "stopped" | "failing" | undefined;
  /** The link is failing because its peer has not been answering probes. No send has failed. */
  readonly isPeerStalled?: boolean | undefined;
  /** Why the link has no SNS subscription to the topic. */
  readonly subscriptionError?: string | undefined;
  /** Durable subscriptions that went offline before this time attract no messages. */
  readonly opensSince?: number | undefined;
}

export type Path = readonly NetworkConnector[];

/** Stands for a consumer without a selector that might connect to the broker. */
export function assumeConsumer(origin: BrokerId, destination: Destination): ConsumerFacts {
  return { destination, group: { origin, group: "assumed", path: [], priority: 0, count: 1 } };
}

export function nameLink(
  { usesLinkIds, connectors }: FlowQuestion,
  connector: NetworkConnector,
): string {
  return usesLinkIds ? connector.link : formatLinkName(connector, connectors);
}

export function getLinkFacts(
  { brokers }: FlowQuestion,
  { from, link }: NetworkConnector,
): LinkFacts {
  return brokers.get(from)?.links.get(link) ?? {};
}
