import type { NetworkConnector } from "../config/broker-config.ts";
import { getConnectorFilter, isPermitted } from "../config/connector-filter.ts";
import type { Destination, DestinationKind } from "../destination/destination.ts";
import { isFifo } from "../destination/fifo.ts";
import type { BrokerId, LinkId } from "../ids.ts";
import { type DemandUse, foldDemand } from "./conduit.ts";
import type { DemandGroup } from "./demand.ts";
import { evaluateRemoteDemand, keepShortestPaths } from "./remote.ts";
import { coversSelectors } from "./selectors.ts";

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

/** A group of remote consumers, and the connector through which this broker reaches them. */
export interface LinkDemand {
  readonly connector: NetworkConnector;
  readonly group: DemandGroup;
  /**
   * The peer is unresponsive. This route is never removed as a duplicate. Removing it would delete
   * the link's SNS subscription, and lose the deliveries that SNS is still retrying.
   *
   * A link that an operator stopped needs no such exception. Its messages wait in this broker's
   * undelivered queue, so they do not depend on SNS retries.
   */
  readonly isPeerUnresponsive?: true;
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
  const byConnector = Map.groupBy(kept, ({ connector }) => connector);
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

/**
 * Removes duplicate routes to the same remote consumers, for connectors that enable ActiveMQ's
 * `suppressDuplicate…Subscriptions`. For example, if broker C is reachable both directly and
 * through B, the direct link wins.
 *
 * The winner may know only some of a topic's subscribers. A losing route is therefore removed only
 * if the winner serves the same group, or has selectors that include the group's.
 */
export function suppressDuplicates(
  demands: readonly LinkDemand[],
  kind: DestinationKind,
): LinkDemand[] {
  const winners = new Map<string, LinkId>();
  for (const { connector, group } of demands.toSorted(byRank)) {
    const key = getConsumersKey(group, kind);
    if (!winners.has(key)) winners.set(key, connector.link);
  }
  const isWinner = ({ connector, group }: LinkDemand): boolean =>
    winners.get(getConsumersKey(group, kind)) === connector.link;
  const winning = Map.groupBy(demands.filter(isWinner), ({ group }) =>
    getConsumersKey(group, kind),
  );
  const isCoveredByWinner = ({ group }: LinkDemand): boolean => {
    const { group: groupId } = group;
    const covered = (winning.get(getConsumersKey(group, kind)) ?? []).map((winner) => winner.group);
    return (
      covered.some(({ group: winnerId }) => winnerId === groupId) || coversSelectors(covered, group)
    );
  };
  const isNeeded = (demand: LinkDemand): boolean => isWinner(demand) || !isCoveredByWinner(demand);
  return demands.filter(
    (demand) =>
      demand.isPeerUnresponsive ||
      !isSuppressionEnabled(demand.connector, kind) ||
      isNeeded(demand),
  );
}

/**
 * Routes with the same key are duplicates. `origin` is the broker that the consumers are connected
 * to. One topic message serves all subscribers there, so they share a key. Queue
 * consumers compete for messages, so each group has its own key.
 */
function getConsumersKey({ origin, group: groupId }: DemandGroup, kind: DestinationKind): string {
  return kind === "topic" ? origin : `${origin}|${groupId}`;
}

function isSuppressionEnabled(connector: NetworkConnector, kind: DestinationKind): boolean {
  return kind === "topic"
    ? connector.suppressDuplicateTopicSubscriptions
    : connector.suppressDuplicateQueueSubscriptions;
}

/**
 * Prefers an available route, then the shorter path, the higher priority and the lower link id.
 * ActiveMQ compares priority first and breaks ties by arrival. Here that would never converge if
 * two brokers each preferred the route through the other.
 */
function byRank(a: LinkDemand, b: LinkDemand): number {
  return (
    Number(isUnavailable(a.group)) - Number(isUnavailable(b.group)) ||
    a.group.path.length - b.group.path.length ||
    b.group.priority - a.group.priority ||
    (a.connector.link < b.connector.link ? -1 : 1)
  );
}

/** True if a link on the route is stopped or unresponsive. Only durable groups outlast that. */
function isUnavailable({ durable }: DemandGroup): boolean {
  return durable?.waits ?? false;
}
