import type { NetworkConnector } from "../config/broker-config.ts";
import type { BrokerId } from "../ids.ts";
import type { DemandGroup } from "./demand.ts";
import { ignoresVirtualDemand } from "./virtual.ts";

/**
 * `learn`: forward messages to these consumers. `own-echo`: the report has looped back to this
 * broker. `durable-unseen`: the subscription went offline before the link first ran.
 */
export type DemandDecision =
  | { readonly verdict: "accept"; readonly group: DemandGroup }
  | {
      readonly verdict: "ignore";
      readonly why: "consumer-ttl" | "own-echo" | "durable-unseen" | "virtual";
    };

/**
 * Decides whether this broker serves a group of consumers that a peer reports, and if so appends
 * the peer to the group's path. Ignores a group that is beyond `consumerTTL` (-1 means no limit) or
 * has looped back to this broker.
 *
 * @param opensSince Durable subscriptions that went offline before this time are ignored until a
 * subscriber reconnects.
 */
export function evaluateRemoteDemand(
  group: DemandGroup,
  self: BrokerId,
  connector: NetworkConnector,
  opensSince = Number.NEGATIVE_INFINITY,
): DemandDecision {
  const { consumerTTL, to } = connector;
  if (
    consumerTTL > -1 &&
    group.path.length >= consumerTTL &&
    !isExemptFromZeroTtl(group, consumerTTL)
  )
    return { verdict: "ignore", why: "consumer-ttl" };
  if (group.path.includes(self) || group.origin === self)
    return { verdict: "ignore", why: "own-echo" };
  if (ignoresVirtualDemand(connector, group)) return { verdict: "ignore", why: "virtual" };
  const { offlineSince = Number.POSITIVE_INFINITY } = group.durable ?? {};
  if (offlineSince < opensSince) return { verdict: "ignore", why: "durable-unseen" };
  return { verdict: "accept", group: { ...group, path: [...group.path, to] } };
}

/** As in ActiveMQ, a TTL of 0 still admits the peer's own consumers, whose path is empty. */
function isExemptFromZeroTtl({ path }: DemandGroup, consumerTTL: number): boolean {
  return consumerTTL === 0 && path.length === 0;
}

const maxPathsPerGroup = 64;

/** Limits the paths per consumer group, because their number explodes in a dense mesh. */
export function keepShortestPaths(groups: readonly DemandGroup[]): DemandGroup[] {
  const byGroup = Map.groupBy(groups, ({ origin, group: groupId }) => `${origin}|${groupId}`);
  return [...byGroup.values()].flatMap((paths) =>
    paths.toSorted(compareByRoute).slice(0, maxPathsPerGroup),
  );
}

/** Sorts by hop count. Ties are broken by name, so that input order does not matter. */
export function compareByRoute(a: DemandGroup, b: DemandGroup): number {
  return a.path.length - b.path.length || (getSortKey(a) < getSortKey(b) ? -1 : 1);
}

function getSortKey({ path, group: groupId }: DemandGroup): string {
  return `${path.join()}|${groupId}`;
}
