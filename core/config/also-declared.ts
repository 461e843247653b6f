// CloudFormation refuses a name that is taken. Each broker therefore knows which of its destinations
// the other brokers' stacks declare, and tells those brokers not to create them on demand.

import {
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "../destination/destination.ts";
import type { BrokerId } from "../ids.ts";
import { canAutoCreate } from "./auto-create.ts";
import type { BrokerConfig } from "./broker-config.ts";

type Declarers = Omit<NonNullable<BrokerConfig["alsoDeclared"]>[number], "destinations">;

/** Records which of a broker's declared destinations `others` declare too. */
export function withAlsoDeclared(
  config: BrokerConfig,
  others: readonly BrokerConfig[],
): BrokerConfig {
  const keysByBroker = new Map(others.map((other) => [other.broker, new Set(listDeclared(other))]));
  function findDeclarers(key: DestinationKey): Declarers {
    const declaring = others.filter(({ broker }) => keysByBroker.get(broker)?.has(key));
    const restricted = declaring.filter((other) => !canAutoCreate(other, toDestination(key)));
    return {
      brokers: listIds(declaring),
      ...(restricted.length > 0 && { nonCreatableAt: listIds(restricted) }),
    };
  }
  // One entry for each set of brokers keeps the configuration of a large network small.
  const groups = Map.groupBy(listDeclared(config), (key) => JSON.stringify(findDeclarers(key)));
  const alsoDeclared = [...groups.values()]
    .map((destinations) => ({ ...findDeclarers(destinations[0] as DestinationKey), destinations }))
    .filter(({ brokers }) => brokers.length > 0);
  return alsoDeclared.length > 0 ? { ...config, alsoDeclared } : config;
}

function listIds(configs: readonly BrokerConfig[]): BrokerId[] {
  return configs.map(({ broker }) => broker).toSorted();
}

/** Returns the other brokers whose stacks have the destination, or will have it once deployed. */
export function findDeclaringBrokers(
  { alsoDeclared }: BrokerConfig,
  key: DestinationKey,
): readonly BrokerId[] | undefined {
  return alsoDeclared?.find(({ destinations }) => destinations.includes(key))?.brokers;
}

/** Lists the destinations that `peer` declares too, and cannot create on first use. */
export function listNonCreatableAt(
  { alsoDeclared = [] }: BrokerConfig,
  peer: BrokerId,
): DestinationKey[] {
  return alsoDeclared
    .filter(({ nonCreatableAt }) => nonCreatableAt?.includes(peer))
    .flatMap(({ destinations }) => destinations);
}

/** Lists the keys of a broker's declared queues and topics. */
export function listDeclared({ queues, topics }: BrokerConfig): DestinationKey[] {
  return [
    ...queues.map((name) => toDestinationKey({ kind: "queue", name })),
    ...topics.map((name) => toDestinationKey({ kind: "topic", name })),
  ];
}
