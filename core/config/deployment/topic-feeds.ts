import type { BrokerConfig } from "../broker-config.ts";
import { listFeedLanes } from "../feeds.ts";

/**
 * Gives each FIFO topic its own feed queue, if the broker needs a FIFO feed. SNS passes the
 * publisher's deduplication id on to a FIFO queue, so a queue that two topics shared would drop the
 * second of two messages with the same group and id.
 */
export function withTopicFeeds(config: BrokerConfig): BrokerConfig {
  return listFeedLanes(config).includes(true) ? { ...config, hasTopicFeeds: true } : config;
}
