import { toDestination, toDestinationKey } from "../../destination/destination.ts";
import { isFifo } from "../../destination/fifo.ts";
import { intersectFilters } from "../../destination/overlap.ts";
import { resolvePolicy, type StoredPolicy } from "../../policy/policy.ts";
import { canForward, getConnectorFilter, isPermitted } from "../connector-filter.ts";
import { listMissingRules } from "../missing-rules.ts";
import type { BrokerDefinition, Network } from "../network.ts";
import {
  listProtectedSamples,
  listProtections,
  listSamples,
  type Protection,
} from "../protection.ts";
import type { NetworkFile } from "../schema/network.ts";
import type { ConfigWarning } from "../warning.ts";

type Topology = Pick<Network, "brokers" | "connectors">;

/** Finds messages that a standby does not protect, although its policy suggests so. */
export function findStandbyWarnings(file: NetworkFile, network: Topology): ConfigWarning[] {
  const protections = listProtections(network);
  const primaries = new Set(protections.map(({ primary }) => primary));
  const warnings = [
    ...protections.flatMap((protection) => [
      ...findSameRegion(network, protection),
      ...findUnprotectedReceivers(network, protection),
    ]),
    ...[...primaries].flatMap(findExistingQueues),
    ...[...primaries].flatMap((primary) => findDroppedStandbys(file, network, primary)),
    ...[...primaries].flatMap((primary) => findMissingRules(network, primary)),
  ];
  return [...new Map(warnings.map((warning) => [JSON.stringify(warning), warning])).values()];
}

function findMissingRules({ brokers }: Topology, primary: BrokerDefinition): ConfigWarning[] {
  return brokers.flatMap((standby) =>
    listMissingRules(primary, standby, standby.id).map((rule) => ({
      warning: "standby-missing-rule",
      broker: primary.id,
      standby: standby.id,
      rule,
    })),
  );
}

function findSameRegion({ brokers }: Topology, { primary, standby }: Protection): ConfigWarning[] {
  if (brokers.find(({ id }) => id === standby.broker)?.region !== primary.region) return [];
  return [{ warning: "standby-same-region", broker: primary.id, standby: standby.broker }];
}

/**
 * A forwarded message is protected by its receiver's policy. The standby always has a link from the
 * primary, so it counts as a receiver only if the file shows that it takes messages.
 */
function findUnprotectedReceivers(network: Topology, protection: Protection): ConfigWarning[] {
  const { primary, standby } = protection;
  const links = network.connectors.filter(({ from, removed }) => from === primary.id && !removed);
  return links.flatMap((link): ConfigWarning[] => {
    const receiver = network.brokers.find(({ id }) => id === link.to);
    const { consumers = [], destinationPolicies = [] } = receiver ?? {};
    const consumed = consumers.map(({ destination }) => destination);
    const filters = [
      ...link.dynamicallyIncludedDestinations,
      ...link.staticallyIncludedDestinations,
      ...consumed,
      ...destinationPolicies.map(({ destination }) => destination),
    ];
    const unprotected = listProtectedSamples(protection, filters).find(({ destination }) => {
      if (destination.kind !== "queue" || !canForward(link, destination)) return false;
      const { standby: protector, home } = resolvePolicy(destinationPolicies, destination);
      // A queue's messages never leave its home for a consumer.
      if (protector || (home && isFifo(destination))) return false;
      if (link.to !== standby.broker || getConnectorFilter(link).isStatic(destination)) return true;
      return consumed.includes(toDestinationKey(destination));
    });
    if (!unprotected) return [];
    const destination = unprotected.filter;
    return [{ warning: "unprotected-receiver", broker: primary.id, to: link.to, destination }];
  });
}

/** Finds protected existing queues. The feed copies whatever is published to an existing topic. */
export function findExistingQueues(primary: BrokerDefinition): ConfigWarning[] {
  const { id: broker, existing = [], destinationPolicies = [] } = primary;
  return existing
    .filter(({ destination }) => destination.startsWith("queue://"))
    .filter(
      ({ destination }) => resolvePolicy(destinationPolicies, toDestination(destination)).standby,
    )
    .map(({ destination }) => ({ warning: "unprotected-producers", broker, destination }));
}

/** Policies do not merge, so one that only sets a rate limit also turns a wider standby off. */
function findDroppedStandbys(
  file: NetworkFile,
  { connectors }: Topology,
  { id: broker, destinationPolicies: policies = [] }: BrokerDefinition,
): ConfigWarning[] {
  const written = file.brokers[broker]?.destinationPolicies ?? [];
  const isExplicit = (index: number): boolean => written[index]?.standby !== undefined;
  const explicit = policies.filter((_, index) => isExplicit(index));
  const links = connectors.filter(({ from }) => from === broker);
  return policies
    .filter((_, index) => !isExplicit(index))
    .flatMap(({ destination: filter }): ConfigWarning[] => {
      const overlaps = explicit.flatMap(({ destination }) =>
        intersectFilters(toDestination(filter), toDestination(destination)),
      );
      const isDropped = overlaps
        .flatMap((overlap) => listSamples(overlap, 0))
        .some(({ destination }) => {
          const chosen = resolvePolicy(policies, destination) as StoredPolicy;
          const standby = resolvePolicy(explicit, destination).standby?.broker;
          // Leaving out what the link excludes is deliberate.
          const mayCopy = links.some(
            (link) => link.to === standby && isPermitted(getConnectorFilter(link), destination),
          );
          return chosen.destination === filter && !chosen.standby && mayCopy;
        });
      return isDropped ? [{ warning: "standby-dropped", broker, destination: filter }] : [];
    });
}
