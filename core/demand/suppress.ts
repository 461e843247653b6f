import type { NetworkConnector } from "../config/broker-config.ts";
import type { DestinationKind } from "../destination/destination.ts";
import { groupBy } from "../group-by.ts";
import type { LinkId } from "../ids.ts";
import type { DemandGroup } from "./demand.ts";
import { coversSelectors } from "./selectors.ts";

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
  const winning = groupBy(demands.filter(isWinner), ({ group }) => getConsumersKey(group, kind));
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
