import type { BrokerConfig } from "../../../config/broker-config.ts";
import { hasFeedFor } from "../../../config/feeds.ts";
import { maxHandlerTimeoutMs, viewPropagationMs } from "../../../config/timing.ts";
import { mergeSelectors } from "../../../demand/selectors.ts";
import { isFifo } from "../../../destination/fifo.ts";
import type { BrokerId, LinkId } from "../../../ids.ts";
import { resolvePolicy } from "../../../policy/policy.ts";
import { suppressesEchoes } from "../../../routing/echoes.ts";
import { isFeedOnly, type LinkCandidate } from "../../../routing/view.ts";
import type { DestinationSnapshot } from "../../destinations/snapshot.ts";
import { getSubscriptionId } from "../../destinations/subscriptions.ts";
import type { DesiredSubscription } from "./diff.ts";
import { type FilterTransition, planFilterTransition } from "./filter-transition.ts";
import { type FilterAllocator, isFilterOutdated } from "./filters.ts";

export interface LinkSubscriptions {
  readonly wanted: readonly DesiredSubscription[];
  /** The links' entries for the view, including what the feed must deliver to each. */
  readonly candidates: readonly LinkCandidate[];
  readonly needFeed: boolean;
}

type ConfiguredTopic = Pick<DestinationSnapshot, "destination" | "config">;
type TopicSnapshot = Pick<
  DestinationSnapshot,
  "destination" | "config" | "subscriptions" | "view" | "isFilterable"
>;

/**
 * Plans how a topic's messages reach each link that has demand for them.
 *
 * Normally SNS delivers straight to the peer, with one filter policy for all the link's selectors.
 * Dispatch delivers instead, from the feed, if the topic is FIFO or rate-limited, or if the link is
 * stopped but has durable demand. Both deliver while a new subscription or policy takes effect.
 */
export function planLinkSubscriptions(
  snapshot: TopicSnapshot,
  candidates: readonly LinkCandidate[],
  filters: FilterAllocator,
  now: number,
): LinkSubscriptions {
  // SNS does not keep a FIFO topic's order on the way to another broker.
  if (isFifo(snapshot.destination))
    return { wanted: [], candidates, needFeed: candidates.length > 0 };

  const routes = markRateLimited(snapshot, candidates);
  const snsRoutes = routes.filter((route) => !isFeedOnly(route));
  const byLink = new Map<LinkId, DesiredSubscription>();
  for (const [link, linkRoutes] of Map.groupBy(snsRoutes, (route) => route.link)) {
    const target = { to: "link", link } as const;
    const id = getSubscriptionId(target);
    const bySelectors = canFilter(snapshot, link)
      ? filters.allocate(id, mergeSelectors(linkRoutes))
      : undefined;
    // A policy for selectors can use all five keys that SNS allows, so its link keeps its echoes.
    const peer = bySelectors ? undefined : findEchoFilterPeer(snapshot, link);
    const filter = peer ? filters.allocateForEchoes(id, peer) : bySelectors;
    const transition =
      planPolicyChange(snapshot, id, filter, now) ??
      planSwitchFromFeed(snapshot, link, routes, now);
    byLink.set(link, { target, ...(filter && { filter }), ...transition });
  }

  const wanted = [...byLink.values()];
  return {
    wanted,
    candidates: routes.map((route) => withTransition(route, byLink.get(route.link))),
    needFeed: routes.some(isFeedOnly) || wanted.some(({ fedUntil = 0 }) => fedUntil > now),
  };
}

/** Returns the link's peer, if the link's subscription should stop echoes. */
export function findEchoFilterPeer(topic: ConfiguredTopic, link: LinkId): BrokerId | undefined {
  const { config, destination } = topic;
  if (!suppressesEchoes(config, destination) || !canFilter(topic, link)) return undefined;
  return config.connectors.find((connector) => connector.link === link)?.to;
}

/** Marks the links of a rate-limited topic as `paced`, so that only the feed serves them. */
function markRateLimited(
  { config, destination }: TopicSnapshot,
  candidates: readonly LinkCandidate[],
): readonly LinkCandidate[] {
  if (!hasFeedFor(config, destination)) return candidates;
  const { rateLimit } = resolvePolicy(config.destinationPolicies ?? [], destination);
  return rateLimit > 0 ? candidates.map((route) => ({ ...route, paced: true })) : candidates;
}

/**
 * SNS applies a changed filter policy slowly and may drop messages meanwhile, so a policy needs the
 * feed to deliver those. It also needs a peer in the same account, because another account that
 * confirms a subscription may be the only one allowed to change it.
 */
function canFilter({ config, destination }: ConfiguredTopic, link: LinkId): boolean {
  const peer = config.connectors.find((connector) => connector.link === link)?.to;
  const isSameAccount = getAccount(config, peer) === getAccount(config, config.broker);
  return hasFeedFor(config, destination) && isSameAccount;
}

function getAccount({ brokers }: BrokerConfig, broker: BrokerId | undefined): string | undefined {
  return brokers.find(({ id }) => id === broker)?.account;
}

function planPolicyChange(
  { subscriptions, isFilterable }: TopicSnapshot,
  subscriptionId: string,
  filter: DesiredSubscription["filter"],
  now: number,
): FilterTransition | undefined {
  const row = subscriptions.find(({ id }) => id === subscriptionId)?.value;
  if (!row) return undefined;
  const isOutdated = isFilterOutdated(row.filter, isFilterable);
  const transition = planFilterTransition(row, filter, now, isOutdated);
  return transition.fedUntil === undefined ? undefined : transition;
}

/** If the feed alone served a link so far, it continues until the SNS subscription is in effect. */
function planSwitchFromFeed(
  { view, config }: TopicSnapshot,
  link: LinkId,
  routes: readonly LinkCandidate[],
  now: number,
): FilterTransition {
  const oldRoutes = view?.value.candidates.filter((route) => route.to === "link") ?? [];
  const currentLinks = new Set(routes.map((route) => route.link));
  // A new link may be taking over the demand of a feed-only link that has gone.
  const replaced = oldRoutes.find((route) => isFeedOnly(route) && !currentLinks.has(route.link));
  const previous = oldRoutes.find((route) => route.link === link) ?? replaced;
  if (previous && isFeedOnly(previous)) {
    const graceMs = config.subscriptionGrace * 1_000;
    // The feed delivers until this invocation has subscribed, SNS has activated the subscription
    // (`graceMs`) and dispatch's cached routing tables have expired.
    return { fedUntil: now + maxHandlerTimeoutMs + graceMs + viewPropagationMs };
  }
  return previous?.fedUntil === undefined ? {} : { fedUntil: previous.fedUntil };
}

function withTransition(
  route: LinkCandidate,
  { fedUntil, bySns }: FilterTransition = {},
): LinkCandidate {
  return { ...route, ...(fedUntil !== undefined && { fedUntil }), ...(bySns && { bySns }) };
}
