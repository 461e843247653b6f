import type { BrokerConfig } from "../../../config/broker-config.ts";
import { toDestination } from "../../../destination/destination.ts";
import { findExisting, getOwnExisting } from "../../../destination/existing.ts";
import { resourcePrefix } from "../../../destination/physical-name.ts";
import type { SubscriptionRecord } from "../../../model/records.ts";
import type { StateStore, Stored } from "../../../ports/state.ts";
import { subscriptionRows } from "../../state/rows.ts";

/**
 * Marks the subscriptions that are on the wrong SNS topic, because a deployment added, changed or
 * removed the destination's `arn`. The next reconciliation unsubscribes them, and subscribes to the
 * current topic. Returns whether there were any.
 */
export async function markReplacedSubscriptions(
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
