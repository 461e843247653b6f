import { computeLinkShares } from "../../../demand/conduit.ts";
import type { DemandGroup } from "../../../demand/demand.ts";
import { isStaticGroup } from "../../../demand/link-demand.ts";
import type { LinkId } from "../../../ids.ts";
import { defaultPrefetchSize, type PresenceRecord } from "../../../presence/presence.ts";
import { maxDirectTargets } from "../../../routing/topic-delivery.ts";
import type { Candidate, LinkCandidate, Subscribers } from "../../../routing/view.ts";
import type { LinkSnapshot } from "../../destinations/snapshot.ts";

/**
 * Builds the candidates for a queue's live local consumers.
 *
 * Consumers of the shared SQS queue form one candidate per priority. They receive whatever is in
 * that queue, so their selectors only narrow what peers send. Each consumer with a private queue is
 * a separate candidate.
 */
export function buildLocalCandidates(
  live: readonly PresenceRecord[],
  hasReceiveLimit = false,
): Candidate[] {
  const onSharedQueue = live.filter(({ ownQueue }) => ownQueue === undefined);
  const onPrivateQueue = live.filter(({ ownQueue }) => ownQueue !== undefined);
  const byPriority = [...Map.groupBy(onSharedQueue, ({ priority }) => priority)];
  return [
    ...byPriority.map(([priority, consumers]) => ({
      ...toSharedCandidate(priority, consumers),
      ...(hasReceiveLimit && { hasReceiveLimit }),
    })),
    ...onPrivateQueue.map(toPrivateCandidate),
  ];
}

/**
 * `weight` is the candidate's share in load balancing: one per consumer. `capacity` is how many
 * messages may wait for it before routing tries a lower priority.
 */
function toSharedCandidate(priority: number, consumers: readonly PresenceRecord[]): Candidate {
  const weight = consumers.reduce((sum, { count }) => sum + count, 0);
  const capacity = weight * defaultPrefetchSize;
  return { to: "consumers", id: `consumers@${priority}`, priority, weight, capacity };
}

function toPrivateCandidate(consumer: PresenceRecord): Candidate {
  const {
    ownQueue = "",
    priority,
    holder,
    prefetchSize = defaultPrefetchSize,
    selector,
  } = consumer;
  return {
    to: "private",
    id: `private:${holder}`,
    priority,
    weight: 1,
    capacity: prefetchSize,
    queue: ownQueue,
    ...(selector !== undefined && { selectors: [selector] }),
  };
}

/**
 * Builds the candidates for remote consumers: one per link, priority and set of selectors. `demand`
 * holds the groups of consumers that each link's peer reports.
 */
export function buildLinkCandidates(
  demand: ReadonlyMap<LinkId, readonly DemandGroup[]>,
  stoppedLinks: ReadonlySet<LinkId>,
): LinkCandidate[] {
  return [...demand].flatMap(([link, groups]) => {
    // A static link forwards because the configuration says so, not because the peer has consumers.
    const flags = {
      ...(groups.every(isStaticGroup) && { isStatic: true as const }),
      ...(stoppedLinks.has(link) && { stopped: true as const }),
    };
    return computeLinkShares(groups).map((share): LinkCandidate => {
      const id = [`link:${link}@${share.priority}`, ...(share.selectors ?? [])].join(" where ");
      return { to: "link", id, ...share, link, ...flags };
    });
  });
}

/** Marks a link whose peer only passes messages on to other brokers' consumers. */
export function markTransit(
  candidate: LinkCandidate,
  demand: ReadonlyMap<LinkId, readonly DemandGroup[]>,
): LinkCandidate {
  const groups = demand.get(candidate.link) ?? [];
  if (groups.some(({ path }) => path.length <= 1)) return candidate;
  return { ...candidate, relaysTo: [...new Set(groups.map(({ origin }) => origin))].toSorted() };
}

/**
 * Summarises a topic's subscribers, so that dispatch can decide whether to bypass SNS and send to
 * them directly. It does so for at most `maxDirectTargets` targets. The list of queues is cut off
 * at one more than that, which is enough to show that there are too many.
 */
export function listKnownSubscribers(
  links: readonly LinkSnapshot[],
  subscribed: readonly PresenceRecord[],
): Subscribers {
  return {
    queues: [...new Set(subscribed.flatMap(({ ownQueue }) => ownQueue ?? []))]
      .toSorted()
      .slice(0, maxDirectTargets + 1),
    links: links.filter(({ started }) => started).map(({ connector }) => connector.link),
    // Discovered subscribers (no client queue) and declared ones (no lease) do not use our client,
    // so only SNS can reach them.
    foreign: subscribed.some(
      ({ ownQueue, leaseUntil }) => ownQueue === undefined || leaseUntil === undefined,
    ),
  };
}
