import type { BrokerConfig } from "../../../config/broker-config.ts";
import {
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "../../../destination/destination.ts";
import {
  type ExistingResources,
  findExisting,
  getOwnExisting,
} from "../../../destination/existing.ts";
import { resourcePrefix } from "../../../destination/physical-name.ts";
import type { OutgoingEvent } from "../../../model/event-senders.ts";
import type { BrokerRecord, DiscoveredRecord, SubscriptionRecord } from "../../../model/records.ts";
import type { StateStore, Stored } from "../../../model/state-store.ts";
import { maxDirectTargets } from "../../../routing/topic-delivery.ts";
import type { DestinationView } from "../../../routing/view.ts";
import type { ControlPorts, EventEffects } from "../../control-ports.ts";
import { allowsFilterPolicies } from "../../destinations/subscriptions.ts";
import type { BrokerIdentity } from "../../identity.ts";
import { destinationRows, discoveryRows, subscriptionRows } from "../../state/rows.ts";
import { isFilterOutdated } from "./filters.ts";
import { findEchoFilterPeer } from "./links.ts";
import { markMissingSubscriptions } from "./missing.ts";

type DiscoveryPorts = Pick<ControlPorts, "stateStore" | "foreign">;

/**
 * Counts a topic's SNS subscriptions that SpanMQ did not create, for example in the AWS console.
 * They attract messages from other brokers like any consumer. A listing that fails, or that a newer
 * listing overtakes, changes nothing.
 *
 * Crash window: the listing time (`lookedAt`) stays 0 until the topic is reconciled, so the
 * redelivered event or the next tick repeats the discovery.
 */
export async function discoverSubscriptions(
  { stateStore, foreign: external }: DiscoveryPorts,
  broker: BrokerRecord,
  key: DestinationKey,
  now: number,
): Promise<EventEffects> {
  const [topic, stored] = await Promise.all([
    destinationRows(stateStore).read(key),
    discoveryRows(stateStore).read(key),
  ]);
  if (!topic) return { destinations: [] };
  const subscriptions = await subscriptionRows(stateStore, key).list();
  const isReplaced = await markReplacedSubscriptions(stateStore, broker.config, subscriptions);
  // The tick's discovery is also what retries a failed subscription.
  const needsRepair = isReplaced || subscriptions.some(({ value }) => value.failure);
  const ownArns = new Set(subscriptions.flatMap(({ value }) => value.arn ?? []));
  const listed = await external
    .list(toDestination(key), [...ownArns])
    .catch((error: Error) => error);
  if (listed instanceof Error)
    return {
      destinations: needsRepair ? [key] : [],
      dropped: `its subscriptions can't be listed: ${listed.message}`,
    };
  const isMissing = await markMissingSubscriptions(stateStore, subscriptions, listed, now);
  const externalCount = listed.filter((arn) => !ownArns.has(arn)).length;
  const isUnchanged = stored?.value.found === externalCount && stored.value.lookedAt > 0;
  const record: DiscoveredRecord = {
    found: externalCount,
    lookedAt: now,
    since: stored?.value.found === externalCount ? stored.value.since : now,
    // With more clients than this, a new subscription does not change the view.
    ...(ownArns.size <= maxDirectTargets && { ownArns: [...ownArns] }),
  };
  await discoveryRows(stateStore).write(
    key,
    isUnchanged ? record : { ...record, lookedAt: 0 },
    stored,
  );
  if (isUnchanged) {
    // An upgrade that leaves the configuration unchanged sends no `deployed` event, so this
    // periodic check has to find the filter policies that an earlier version set.
    const isFilterable = allowsFilterPolicies(broker, toDestination(key));
    const isOutdated = subscriptions.some(
      ({ value }) =>
        isFilterOutdated(value.filter, isFilterable) ||
        (isFilterable && lacksEchoFilter(broker.config, value)),
    );
    return { destinations: isOutdated || needsRepair || isMissing ? [key] : [] };
  }
  const afterReconcile = async (): Promise<void> => {
    const current = await discoveryRows(stateStore).read(key);
    if (current?.value.found === externalCount)
      await discoveryRows(stateStore).write(key, record, current);
  };
  return { destinations: [key], afterReconcile };
}

/** An earlier release left this filter out while it published JSON headers. */
function lacksEchoFilter(
  config: BrokerConfig,
  { topic, target, filter }: SubscriptionRecord,
): boolean {
  if (filter || target.to !== "link") return false;
  return (
    findEchoFilterPeer({ config, destination: toDestination(topic) }, target.link) !== undefined
  );
}

/** Well below SNS's quota of 30 listings per second, which all brokers in an account share. */
const listingsPerSecond = 10;
const listingsPerTick = 60 * listingsPerSecond;

/**
 * Builds events for the topics that are due, oldest first. Any excess waits for the next tick.
 * `suspects` may have lost a subscription, so they are due now.
 */
export function listDueDiscoveries(
  { self }: Pick<BrokerIdentity, "self">,
  views: readonly DestinationView[],
  discovered: readonly Stored<DiscoveredRecord>[],
  now: number,
  { existing = [] }: ExistingResources = {},
  suspects: ReadonlySet<DestinationKey> = new Set(),
): readonly OutgoingEvent[] {
  // Plain subscriptions are the usual way to consume an existing topic, so it is always due.
  const alwaysDue = new Set([...existing.map(({ destination }) => destination), ...suspects]);
  const records = new Map(discovered.map(({ id, value }) => [id, value]));
  // Retries are spread over the minute, because SNS may be refusing them for their rate.
  const retries = views
    .filter(({ failingSince }) => failingSince !== undefined)
    .map(({ destination }, index, failing) =>
      createDiscoveryEvent(
        self,
        toDestinationKey(destination),
        Math.floor((60 * index) / failing.length),
      ),
    );
  const listings = views
    .filter(
      ({ destination, failingSince }) => destination.kind === "topic" && failingSince === undefined,
    )
    .map(({ destination }) => toDestinationKey(destination))
    .map((key) => ({ key, record: records.get(key) ?? neverListed }))
    .filter(({ key, record }) => alwaysDue.has(key) || getNextListingTime(record) <= now)
    .toSorted((a, b) => a.record.lookedAt - b.record.lookedAt)
    .slice(0, listingsPerTick)
    .map(({ key }, index) =>
      createDiscoveryEvent(self, key, Math.floor(index / listingsPerSecond)),
    );
  return [...listings, ...retries];
}

export function createDiscoveryEvent(
  self: BrokerIdentity["self"],
  destination: DestinationKey,
  delaySeconds = 0,
): OutgoingEvent {
  return {
    to: self,
    event: { event: "discover", destination },
    ...(delaySeconds > 0 && { delaySeconds }),
  };
}

const neverListed: DiscoveredRecord = { found: 0, lookedAt: 0, since: 0 };
const minuteMs = 60_000;

/**
 * A topic is listed at every tick at first. The interval then equals the time for which its count
 * has been unchanged, up to ten minutes.
 */
function getNextListingTime({ lookedAt, since }: DiscoveredRecord): number {
  const unchangedMs = lookedAt - since;
  return lookedAt + (unchangedMs < minuteMs ? 0 : Math.min(unchangedMs, 10 * minuteMs));
}

/**
 * Marks the subscriptions that are on the wrong SNS topic, because a deployment added, changed or
 * removed the destination's `arn`. The next reconciliation unsubscribes them, and subscribes to the
 * current topic. Returns whether there were any.
 */
async function markReplacedSubscriptions(
  stateStore: StateStore,
  config: BrokerConfig,
  subscriptions: readonly Stored<SubscriptionRecord>[],
): Promise<boolean> {
  const replaced = subscriptions.filter(({ value }) => isOnReplacedTopic(config, value));
  for (const stored of replaced) {
    const { id, value } = stored;
    await subscriptionRows(stateStore, value.topic).write(
      id,
      { ...value, state: "removing" },
      stored,
    );
  }
  return replaced.length > 0;
}

/** A subscription's ARN is its topic's ARN followed by an id. */
function isOnReplacedTopic(config: BrokerConfig, { topic, arn = "" }: SubscriptionRecord): boolean {
  const topicName = arn.split(":")[5];
  if (topicName === undefined) return false;
  const existing = findExisting(getOwnExisting(config), toDestination(topic));
  if (existing) return !arn.startsWith(`${existing.arn}:`);
  return !topicName.startsWith(resourcePrefix(config.network, config.broker));
}
