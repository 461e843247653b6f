// CloudFormation refuses a name that is taken. Each broker therefore knows which of its destinations
// the other brokers' stacks declare, and tells those brokers not to create them on demand.

import {
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "../destination/destination.ts";
import { groupBy } from "../group-by.ts";
import type { BrokerId } from "../ids.ts";
import { canAutoCreate } from "./auto-create.ts";
import type { BrokerConfig } from "./broker-config.ts";

/** Records which of a broker's declared destinations `others` declare too. */
export function withAlsoDeclared(
  config: BrokerConfig,
  others: readonly BrokerConfig[],
): BrokerConfig {
  const keysByBroker = new Map(others.map((other) => [other.broker, new Set(listDeclared(other))]));
  const sortedBrokers = [...keysByBroker.keys()].toSorted();
  const listBrokers = (key: DestinationKey): BrokerId[] =>
    sortedBrokers.filter((broker) => keysByBroker.get(broker)?.has(key));
  const shared = listDeclared(config).filter((key) => listBrokers(key).length > 0);
  // One entry for each set of brokers keeps the configuration of a large network small.
  const alsoDeclared = [...groupBy(shared, (key) => listBrokers(key).join()).values()].map(
    (destinations) => ({ brokers: listBrokers(destinations[0] as DestinationKey), destinations }),
  );
  return alsoDeclared.length > 0 ? { ...config, alsoDeclared } : config;
}

/** Returns the other brokers whose stacks have the destination, or will have it once deployed. */
export function findDeclaringBrokers(
  { alsoDeclared }: BrokerConfig,
  key: DestinationKey,
): readonly BrokerId[] | undefined {
  return alsoDeclared?.find(({ destinations }) => destinations.includes(key))?.brokers;
}

/**
 * Lists the destinations that `peer` declares too, and that cannot be created on first use, such as
 * FIFO topics. This broker's own `autoCreateDestinations` stands in for the peer's, which it lacks.
 */
export function listNonCreatableAt(config: BrokerConfig, peer: BrokerId): DestinationKey[] {
  return (config.alsoDeclared ?? [])
    .filter(({ brokers }) => brokers.includes(peer))
    .flatMap(({ destinations }) => destinations)
    .filter((key) => !canAutoCreate(config, toDestination(key)));
}

/** Lists the keys of a broker's declared queues and topics. */
export function listDeclared({ queues, topics }: BrokerConfig): DestinationKey[] {
  return [
    ...queues.map((name) => toDestinationKey({ kind: "queue", name })),
    ...topics.map((name) => toDestinationKey({ kind: "topic", name })),
  ];
}
