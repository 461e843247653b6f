import type { NetworkConnector } from "../config/broker-config.ts";
import type { DestinationKind } from "../destination/destination.ts";
import type { DemandGroup } from "./demand.ts";
import { parseOwnSelector } from "./publish.ts";
import { compareByRoute } from "./remote.ts";
import { coversSelectors, mergeSelectors, withSelectors } from "./selectors.ts";

/** Whether this broker routes by the demand, or passes it on to its peers. */
export type DemandUse = "routing" | "publishing";

/**
 * Applies ActiveMQ's `conduitSubscriptions`, which makes many remote consumers count as one. This
 * is called folding. A group is a set of one broker's consumers with equal settings, and its path
 * lists the brokers through which it was reported.
 *
 * All groups of a topic are folded. For a queue, only the peer's own consumers are, unless
 * `conduitNetworkQueueSubscriptions` is set. With `conduitSelectors: "ignore"`, selectors are
 * dropped, as in ActiveMQ. Paused consumers are not folded, because routing leaves them out.
 *
 * The result keeps every group, so that other brokers can still check each path. The first folded
 * group gets count 1 and the union of the selectors. The other folded groups get count 0. When
 * the demand is published, they add only their own consumers' selectors to the union.
 */
export function foldDemand(
  connector: NetworkConnector,
  groups: readonly DemandGroup[],
  kind: DestinationKind,
  use: DemandUse = "routing",
): DemandGroup[] {
  if (!connector.conduitSubscriptions) return [...groups];
  const effectiveGroups =
    connector.conduitSelectors === "ignore"
      ? groups.map((group) => withSelectors(group, undefined))
      : groups;
  // A path of one broker means that the consumers are connected to the peer itself.
  const isFoldable = (group: DemandGroup): boolean =>
    group.withdrawal !== "paused" &&
    (kind === "topic" || group.path.length === 1 || connector.conduitNetworkQueueSubscriptions);
  const folded = effectiveGroups.filter(isFoldable).toSorted(byPriority);
  // The first group keeps all its selectors, because they stay on the same path.
  const union = mergeSelectors(
    folded.map((group, index) =>
      use === "publishing" && index > 0 ? withOwnSelector(group) : group,
    ),
  );
  return [
    ...folded.map((group, index) =>
      index === 0 ? { ...withSelectors(group, union), count: 1 } : { ...group, count: 0 },
    ),
    ...effectiveGroups.filter((group) => !isFoldable(group)),
  ];
}

/**
 * Removes the selectors that earlier conduits added to a group. Loop detection checks only a
 * group's path. A selector that moved from group to group could therefore circle a ring of brokers
 * forever, after its consumer has left.
 */
function withOwnSelector(group: DemandGroup): DemandGroup {
  const selector = parseOwnSelector(group.group);
  return selector === undefined ? group : withSelectors(group, [selector]);
}

function byPriority(a: DemandGroup, b: DemandGroup): number {
  return b.priority - a.priority || compareByRoute(a, b);
}

/** A link's subscription, as used in routing. `weight` is the number of consumers it counts as. */
type LinkShare = Pick<DemandGroup, "priority" | "selectors"> & { readonly weight: number };

/** Merges a link's folded groups by priority and selectors. Sorts by descending priority. */
export function computeLinkShares(folded: readonly DemandGroup[]): readonly LinkShare[] {
  const counted = folded.filter(({ count }) => count > 0);
  const equivalentGroups = Map.groupBy(counted, ({ priority, selectors }) =>
    JSON.stringify([priority, selectors]),
  );
  const shares = [...equivalentGroups.values()].map((groups) => {
    const weight = groups.reduce((sum, { count }) => sum + count, 0);
    return createShare(groups, weight);
  });
  // A group with count 0 relies on a counted group to attract its messages. That group may have
  // been removed as a duplicate route or a loop, or may lack a selector. The groups left behind
  // then count as one consumer.
  const orphans = folded.filter((group) => group.count === 0 && !coversSelectors(counted, group));
  if (orphans.length > 0) shares.push(createShare(orphans, 1));
  return shares.toSorted((a, b) => b.priority - a.priority);
}

function createShare(groups: readonly DemandGroup[], weight: number): LinkShare {
  return withSelectors<LinkShare>(
    { priority: Math.max(...groups.map(({ priority }) => priority)), weight },
    mergeSelectors(groups),
  );
}
