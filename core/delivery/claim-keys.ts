import { type Destination, toDestinationKey } from "../destination/destination.ts";
import type { LinkId } from "../ids.ts";
import type { Hash, Message } from "../message/message.ts";
import type { ClaimKey } from "./claim.ts";

// A claim key decides which arrivals of a message count as duplicates of each other. The keys are
// stored in the audit table, so their format must not change.

/**
 * Returns the claim key of an arriving message, for one of its destinations.
 *
 * Arrivals of a topic message share a key whatever route they took, so the first one wins. The feed
 * sends to each link separately, so its keys include the link.
 *
 * A queue message's key includes its broker path. Otherwise two arrivals that pass each other
 * between brokers could both be dropped as duplicates, and the message would be lost. A message
 * that is replayed (sent back to an earlier broker) has a longer path, so it is not a duplicate
 * either.
 */
export function getArrivalKey(
  message: Pick<Message, "id" | "burial" | "brokerPath" | "bridgeTrail">,
  sourceKind: "ingress" | "inbound" | "feed",
  destination: Destination,
  link?: LinkId,
): ClaimKey {
  // A JMS bridge sends to a topic through the ingress queue if a link can deliver it too.
  const isBesideLink =
    sourceKind === "ingress" && destination.kind === "topic" && message.bridgeTrail !== undefined;
  const parts: string[] = [isBesideLink ? "inbound" : sourceKind, toDestinationKey(destination)];
  if (destination.kind !== "topic") parts.push(message.brokerPath.join(">"));
  else if (sourceKind === "feed" && link !== undefined) parts.push(link);
  return [...parts, getDeduplicationId(message)].join("|");
}

/**
 * Returns the claim key of a message that a virtual destination derived. It is the key that it
 * would have if the previous broker had made it, so the audit drops the second of the two.
 */
export function getDerivedKey(message: Message): ClaimKey {
  const source = message.brokerPath.length > 0 ? "inbound" : "ingress";
  return getArrivalKey(message, source, message.destination);
}

/**
 * Returns the id by which duplicates are detected. One message can produce several dead letters
 * with the same message id. Their dead-letter id (`burial`) tells them apart.
 */
export function getDeduplicationId({ id, burial }: Pick<Message, "id" | "burial">): string {
  return burial === undefined ? id : `${id}.${burial}`;
}

/**
 * Returns the key of a message's delivery counts. A queue's consumers share one count, and each
 * `subscriber` of a topic has its own.
 */
export function getDeliveryCountKey(
  message: Pick<Message, "id" | "burial" | "destination">,
  subscriber?: string,
): string {
  const parts = [toDestinationKey(message.destination), getDeduplicationId(message)];
  return JSON.stringify(message.destination.kind === "topic" ? [...parts, subscriber] : parts);
}

/**
 * Returns the claim key for moving a record out of a backlog. It uses the SQS message id, because
 * the same message may return to this backlog later.
 */
export function getBacklogClaimKey(backlogKey: string, transportId: string): ClaimKey {
  return `rest|${backlogKey}|${transportId}`;
}

/**
 * Returns the claim key for the client's `once` handler wrapper. The scope is a queue, a
 * subscription or a custom name.
 */
export function getOnceKey(scope: string, id: Message["id"]): ClaimKey {
  return `once|${scope}|${id}`;
}

/** Returns the key of the row that describes the first send of a `deduplicationId`. */
export function getFirstSendKey(id: Message["id"]): ClaimKey {
  return `first|${id}`;
}

/** Returns the key of a delivery to a durable subscription, by the feed, a promotion or a move. */
export function getRecordedKey(
  { queue, madeAt }: { readonly queue: string; readonly madeAt: number },
  message: Pick<Message, "id" | "burial" | "destination">,
  hash: Hash,
): ClaimKey {
  const parts = [queue, madeAt, toDestinationKey(message.destination), getDeduplicationId(message)];
  return `recovered|${hash(JSON.stringify(parts))}`;
}

/** Returns the key of a cancellation's marker. `destination` is empty unless it names just one. */
export function getCancellationKey(destination: string, id: Message["id"]): ClaimKey {
  return `cancelled|${destination}|${id}`;
}

/** Returns the key of the row that settles all claims of one batch. */
export function getBatchKey(batchId: string): ClaimKey {
  return `batch|${batchId}`;
}

/** Returns the key by which bridges that share a target decide which one delivers a message. */
export function getRouteKey(targetMark: string, origin: string): ClaimKey {
  return `route|${targetMark}|${origin}`;
}

/** Returns a JMS bridge's key for a message, its breaker, its state or a row of its counters. */
export function getBridgeKey(
  bridge: string,
  kind: "source" | "parked" | "breaker" | "state" | "counters",
  id = "",
): ClaimKey {
  return `bridge|${bridge}|${kind}|${id}`;
}
