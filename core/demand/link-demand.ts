import type { NetworkConnector } from "../config/broker-config.ts";
import { getConnectorFilter, isPermitted } from "../config/connector-filter.ts";
import type { Destination } from "../destination/destination.ts";
import { isFifo } from "../destination/fifo.ts";
import { groupBy } from "../group-by.ts";
import type { BrokerId, LinkId } from "../ids.ts";
import { type DemandUse, foldDemand } from "./conduit.ts";
import type { DemandGroup } from "./demand.ts";
import { evaluateRemoteDemand, keepShortestPaths } from "./remote.ts";
import { type LinkDemand, suppressDuplicates } from "./suppress.ts";

/** The demand for one destination behind one outgoing link. */
export interface LinkSource {
  readonly connector: NetworkConnector;
  /** The peer's published groups: sets of one broker's consumers with equal settings. */
  readonly groups: readonly DemandGroup[];
  /** The destination is in the connector's `staticallyIncludedDestinations`. */
  readonly isStatic: boolean;
  /** During an outage of the peer or link, non-durable groups are ignored. */
  readonly outage?: "unresponsive" | "stopped";
  /** Ignores durable subscriptions that went offline before this time, in epoch milliseconds. */
  readonly opensSince?: number;
}

/**
 * Computes which remote consumers of a destination this broker serves over each link. Applies the
 * connector's filters, `consumerTTL`, loop detection, removal of duplicate routes and
 * `conduitSubscriptions`. Links without demand are omitted.
 */
export function computeLinkDemand(
  self: BrokerId,
  destination: Destination,
  sources: readonly LinkSource[],
  use: DemandUse = "routing",
): ReadonlyMap<LinkId, readonly DemandGroup[]> {
  const permitted = sources.filter(({ connector }) =>
    isPermitted(getConnectorFilter(connector), destination),
  );
  const demands = permitted.flatMap((source) => collectDemand(self, destination, source));
  const kept = suppressDuplicates(demands, destination.kind);
  const byConnector = groupBy(kept, ({ connector }) => connector);
  const demandByLink = new Map<LinkId, readonly DemandGroup[]>();
  for (const [connector, linkDemands] of byConnector) {
    const groups = linkDemands.map(({ group }) => group);
    demandByLink.set(connector.link, foldDemand(connector, groups, destination.kind, use));
  }
  return demandByLink;
}

function collectDemand(self: BrokerId, destination: Destination, source: LinkSource): LinkDemand[] {
  const { connector, groups, isStatic, outage, opensSince } = source;
  const forcesDurable = getConnectorFilter(connector).forcesDurable(destination);
  // `durable: {}` means durable and online. A group that is already durable keeps its own value.
  const applyDurability = (group: DemandGroup): DemandGroup =>
    forcesDurable ? { durable: {}, ...group } : group;

  const accepted = groups
    .map((group) => evaluateRemoteDemand(group, self, connector, opensSince))
    .filter((decision) => decision.verdict === "accept")
    .map(({ group }) => applyDurability(group))
    .filter(({ durable }) => durable || !outage);
  if (isStatic) accepted.push(applyDurability(createStaticGroup(connector)));
  return keepShortestPaths(accepted).map((group) => toLinkDemand(group, destination, source));
}

function toLinkDemand(
  group: DemandGroup,
  destination: Destination,
  { connector, outage }: LinkSource,
): LinkDemand {
  const priority = getSubscriptionPriority(connector, group.priority, group.path.length);
  // A FIFO topic keeps its route, because messages on another would overtake the parked ones.
  if (!outage || !group.durable || isFifo(destination))
    return { connector, group: { ...group, priority } };

  // Durable demand survives the outage. `waits` tells every broker to prefer another route.
  const waiting: DemandGroup = { ...group, priority, durable: { ...group.durable, waits: true } };
  return {
    connector,
    group: waiting,
    ...(outage === "unresponsive" && { isPeerUnresponsive: true }),
  };
}

export function isStaticGroup({ group: groupId }: DemandGroup): boolean {
  return groupId === "static";
}

/** A statically included destination counts as one permanent consumer on the peer. */
function createStaticGroup({ to }: NetworkConnector): DemandGroup {
  return { origin: to, group: "static", path: [to], priority: 0, count: 1 };
}

/**
 * Returns the priority that a remote consumer has on this broker. With ActiveMQ's
 * `decreaseNetworkConsumerPriority`, it depends on distance instead of on the consumer's setting.
 *
 * @param hops The distance to the consumer's broker: 1 for a direct peer.
 */
export function getSubscriptionPriority(
  connector: NetworkConnector,
  consumerPriority: number,
  hops: number,
): number {
  if (!connector.decreaseNetworkConsumerPriority) return consumerPriority;
  // With a base of -5, one hop gives -5, two give -8 and three give -9, as in ActiveMQ.
  return hops === 1 ? connector.consumerPriorityBase : connector.consumerPriorityBase - (hops + 1);
}
