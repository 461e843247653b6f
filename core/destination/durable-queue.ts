import type { Destination } from "./destination.ts";
import { getLaneName, isFifo } from "./fifo.ts";
import { isPattern } from "./filter.ts";

/** Identifies a JMS durable or shared subscription within one broker. */
export interface DurableKey {
  /** Empty for a shared subscription whose connections have no client id. */
  readonly clientID: string;
  readonly subscriptionName: string;
  /** Set for a non-durable shared subscription. As in JMS, it is separate from a durable one. */
  readonly transient?: true;
}

/** Limits client ids and subscription names, so that both fit in a table key with a destination. */
export const maxDurableIdLength = 100;

/** Starts the client id of the subscriptions that a gateway keeps for an ActiveMQ peer. */
export const peerClientPrefix = "activemq-peer/";
/** Starts the client name under which the broker lists an ActiveMQ peer's consumers. */
export const peerNamePrefix = "ActiveMQ peer ";

interface SubscriptionFilter {
  readonly selector?: string | undefined;
  readonly noLocal?: boolean | undefined;
}

/**
 * Returns the logical name of a durable subscription's queue. Brokers and clients both compute it.
 *
 * The name includes the topic and filter. SQS blocks a deleted queue's name for a minute, so this
 * lets a changed subscription get its new queue at once. Other client queues start with a
 * connection id, which is never `durable`.
 */
export function getDurableQueueName(
  key: DurableKey,
  { name }: Destination,
  { selector, noLocal = false }: SubscriptionFilter,
): string {
  const parts = ["durable", getDurableId(key), escapeDots(name)];
  // The empty part keeps the `noLocal` flag distinct from a selector with the text "noLocal".
  if (selector !== undefined || noLocal) parts.push(escapeDots(selector ?? ""));
  if (noLocal) parts.push("noLocal");
  return parts.join(".");
}

/** Formats a subscription as ActiveMQ does in the names of dead-letter queues. */
export function formatSubscriptionName({ clientID, subscriptionName }: DurableKey): string {
  return clientID === "" ? subscriptionName : `${clientID}:${subscriptionName}`;
}

/** Names a non-durable shared subscription in a dead letter, where one consumer's id would be. */
export function formatSharedConsumer(key: DurableKey): string {
  return `shared/${formatSubscriptionName(key)}`;
}

/** Names a subscription in an error. */
export function describeSubscription({
  clientID,
  subscriptionName,
  transient,
}: DurableKey): string {
  const name = `${transient ? "shared" : "durable"} subscription ${subscriptionName}`;
  return clientID === "" ? name : `${name} of client ${clientID}`;
}

/** Returns a string that is unique to the key. */
export function getDurableId({ clientID, subscriptionName, transient }: DurableKey): string {
  // No escaped name contains `~2`.
  return [clientID, subscriptionName].map(escapeDots).join(".") + (transient ? "~2" : "");
}

/** True for a name built by `getDurableQueueName`. Such a queue belongs to no connection. */
export function isDurableQueueName(queue: string): boolean {
  return queue.startsWith("durable.");
}

/** Extracts the subscription's id from a name built by `getDurableQueueName`. */
export function parseDurableId(queue: string): string {
  return queue.split(".").slice(1, 3).join(".");
}

/**
 * Adds `.fifo` to the queue name of a subscription to a FIFO topic. A wildcard subscription always
 * gets a standard queue, because it may also match standard topics.
 */
export function getSubscriberQueueName(name: string, topic: Destination): string {
  return getLaneName(name, isFifo(topic) && !isPattern(topic));
}

/** Dots separate the parts of a name, so a dot becomes `~1`. A literal `~` becomes `~0`. */
function escapeDots(text: string): string {
  return text.replaceAll("~", "~0").replaceAll(".", "~1");
}
