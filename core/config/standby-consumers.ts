// A standby's consumers compete with the primary's, unless the link prefers local consumers.

import { type Destination, toDestination, toDestinationKey } from "../destination/destination.ts";
import { formatNames } from "../format-names.ts";
import type { BrokerId } from "../ids.ts";
import { resolvePolicy } from "../policy/policy.ts";
import type { BrokerConfig } from "./broker-config.ts";
import { canForward } from "./connector-filter.ts";
import type { Network } from "./network.ts";

type PrimaryConfig = Pick<BrokerConfig, "broker" | "connectors" | "destinationPolicies">;

/**
 * Warns of queues with declared consumers at both a primary and its standby. Only `doctor` can see
 * the consumers that connect at run time.
 */
export function suggestLocalConsumers({ brokers, connectors }: Network): string[] {
  return brokers.flatMap(({ id: broker, destinationPolicies = [], consumers }) =>
    brokers.flatMap((standby) => {
      const shared = consumers
        .filter(({ destination }) =>
          standby.consumers.some((each) => each.destination === destination),
        )
        .map(({ destination }) => toDestination(destination));
      const primary = { broker, connectors, destinationPolicies };
      return describeSharedWork(primary, standby.id, shared) ?? [];
    }),
  );
}

/** @param destinations Those that have consumers at both the primary and the standby. */
export function describeSharedWork(
  { broker, connectors, destinationPolicies = [] }: PrimaryConfig,
  standby: BrokerId,
  destinations: readonly Destination[],
): string | undefined {
  const links = connectors
    .filter(({ from, to, removed }) => from === broker && to === standby && !removed)
    .filter(({ decreaseNetworkConsumerPriority }) => !decreaseNetworkConsumerPriority);
  const shared = destinations.filter((destination) => {
    const policy = resolvePolicy(destinationPolicies, destination);
    const isProtectedQueue = destination.kind === "queue" && policy.standby?.broker === standby;
    return isProtectedQueue && links.some((link) => canForward(link, destination));
  });
  if (shared.length === 0) return undefined;
  const names = formatNames([...new Set(shared.map(toDestinationKey))]);
  return (
    `the consumers of ${names} at the standby ${standby} get a share of the messages sent at ` +
    `${broker}, even while ${broker} is healthy. To prefer the consumers at ${broker}, give the ` +
    `link ${broker} -> ${standby} "decreaseNetworkConsumerPriority": true`
  );
}
