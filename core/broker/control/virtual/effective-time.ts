import { viewPropagationMs } from "../../../config/timing.ts";
import {
  type Destination,
  type DestinationKey,
  toDestinationKey,
} from "../../../destination/destination.ts";
import { compileFilter, isPattern } from "../../../destination/filter.ts";
import { findRules, listSources, type VirtualConfig } from "../../../destination/virtual.ts";
import type { StateStore } from "../../../ports/state.ts";
import { destinationRows, viewRows } from "../../state/rows.ts";
import { readFeedSubscription } from "../subscriptions/lookup.ts";

/**
 * Returns when forwarding takes effect for a virtual or composite topic, or for a target of one.
 * Dispatch derives messages from the feed, so it may miss an earlier one. Returns Infinity while
 * the feed is not subscribed, and 0 if there is nothing to wait for.
 */
export async function readVirtualEffectiveTime(
  stateStore: StateStore,
  config: VirtualConfig,
  destination: Destination,
): Promise<number> {
  const sources = [destination, ...listSources(config, destination)].filter(
    (source) => source.kind === "topic" && findRules(config, source).length > 0,
  );
  const topics = await expandPatterns(stateStore, sources);
  const times = topics.map(async (topic) => {
    const view = await viewRows(stateStore).read(topic);
    if (!view?.value.virtual) return 0;
    const feed = await readFeedSubscription(stateStore, topic);
    if (feed?.state !== "subscribed") return Number.POSITIVE_INFINITY;
    return Math.max(feed.effectiveAt, view.value.changedAt + viewPropagationMs);
  });
  return Math.max(0, ...(await Promise.all(times)));
}

async function expandPatterns(
  stateStore: StateStore,
  topics: readonly Destination[],
): Promise<DestinationKey[]> {
  if (!topics.some(isPattern)) return topics.map(toDestinationKey);
  const filters = topics.map(compileFilter);
  const existing = await destinationRows(stateStore).list();
  return existing
    .filter(({ value }) => filters.some((matches) => matches(value.destination)))
    .map(({ id }) => id);
}
