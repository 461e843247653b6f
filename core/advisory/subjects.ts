import type { NetworkConnector } from "../config/broker-config.ts";
import type { DemandGroup } from "../demand/demand.ts";
import {
  getConsumerAdvisoryName,
  getDestinationAdvisoryName,
  networkBridgeAdvisoryName,
} from "../destination/advisory-topic.ts";
import { type Destination, toDestinationKey } from "../destination/destination.ts";
import { isPattern } from "../destination/filter.ts";
import { isLive } from "../presence/connection.ts";
import type { PresenceRecord } from "../presence/presence.ts";
import type { Advisory } from "./advisory.ts";

/** A set of things, such as a queue's consumers, whose additions and removals are reported. */
export interface Subject {
  /** The id of the row that stores what was last reported. */
  readonly id: string;
  readonly topic: string;
  /** The ids of the things that exist now. */
  readonly items: readonly string[];
  /** Describes the addition or removal of an item. `items` is the set after that change. */
  describe(item: string, items: ReadonlySet<string>): Omit<Advisory, "topic">;
}

/** Returns the advisories that bring a recipient from the `known` items to the current ones. */
export function listChanges(subject: Subject, known: readonly string[]): Advisory[] {
  const current = new Set(subject.items);
  const items = new Set(known);
  const advisories: Advisory[] = [];
  // Additions come first, so that replacing a consumer does not report a count of zero.
  for (const item of new Set([...current, ...known])) {
    if (current.has(item) === items.has(item)) continue;
    if (current.has(item)) items.add(item);
    else items.delete(item);
    advisories.push({ topic: subject.topic, ...subject.describe(item, items) });
  }
  return advisories;
}

export function describeDestination(subject: Destination, exists: boolean): Subject {
  const key = toDestinationKey(subject);
  return {
    id: key,
    topic: getDestinationAdvisoryName(subject),
    items: exists ? [key] : [],
    describe: (destination, items) => ({
      body: {
        type: "DestinationInfo",
        operation: items.has(destination) ? "add" : "remove",
        destination,
      },
    }),
  };
}

/** An item names the peer too, because the connector may be gone when its stop is reported. */
export function describeLinks(running: readonly NetworkConnector[]): Subject {
  return {
    id: "links",
    topic: networkBridgeAdvisoryName,
    items: running.map(({ to, link }) => `${to} ${link}`),
    describe: (item, items) => {
      const [brokerName, link] = item.split(" ");
      return {
        body: { type: "BrokerInfo", brokerName, link },
        properties: { started: { type: "boolean", value: items.has(item) } },
      };
    },
  };
}

interface Consumers {
  readonly exact: readonly PresenceRecord[];
  /** Consumers of wildcards that match. They are counted here and reported under the wildcard. */
  readonly byPattern: readonly PresenceRecord[];
  /** Consumers behind this broker's links. */
  readonly remote: readonly DemandGroup[];
}

/**
 * As in ActiveMQ, `consumerCount` includes offline durable subscriptions, and is 0 for a wildcard.
 */
export function describeConsumers(
  destination: Destination,
  consumers: Consumers,
  now: number,
): Subject {
  const key = toDestinationKey(destination);
  const details = listAttachedConsumers(consumers, now);
  const local = [...consumers.exact, ...consumers.byPattern].filter((entry) => isLive(entry, now));
  const total = [...local, ...consumers.remote].reduce((sum, { count }) => sum + count, 0);
  const unchangedCount = total - countNonDurable(details.keys());
  return {
    id: `consumers|${key}`,
    topic: getConsumerAdvisoryName(destination),
    items: [...details.keys()],
    describe: (consumerId, items) => {
      const type = items.has(consumerId) ? "ConsumerInfo" : "RemoveInfo";
      const value = isPattern(destination) ? 0 : unchangedCount + countNonDurable(items);
      return {
        body: { type, consumerId, destination: key, ...details.get(consumerId) },
        properties: { consumerCount: { type: "int", value } },
      };
    },
  };
}

/** Returns the body fields of each connected consumer, by its id. */
function listAttachedConsumers({ exact, remote }: Consumers, now: number): Map<string, object> {
  const details = new Map<string, object>();
  for (const { holder, count, priority, selector, durable, leaseUntil } of exact) {
    if (leaseUntil !== undefined && leaseUntil <= now) continue;
    for (const id of listConsumerIds(holder, count))
      details.set(id, { networkSubscription: false, priority, selector, ...durable });
  }
  for (const { path, count, priority } of remote) {
    const prefix = `network/${path.join("/")}`;
    const earlier = [...details.keys()].filter((id) => id.split("#")[0] === prefix).length;
    for (const id of listConsumerIds(prefix, earlier + count).slice(earlier))
      details.set(id, { networkSubscription: true, priority, brokerPath: path });
  }
  return details;
}

/** Bounds the stored list if one record stands for very many consumers. All of them are counted. */
const maxIdsPerRecord = 1_000;

function listConsumerIds(prefix: string, count: number): string[] {
  return Array.from({ length: Math.min(count, maxIdsPerRecord) }, (_, index) =>
    index === 0 ? prefix : `${prefix}#${index + 1}`,
  );
}

function countNonDurable(consumerIds: Iterable<string>): number {
  return [...consumerIds].filter((id) => !id.startsWith("durable/")).length;
}
