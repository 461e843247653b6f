import type { BrokerConfig } from "../config/broker-config.ts";
import { findStandby } from "../config/standby.ts";
import type { Hash, Message } from "../message/message.ts";
import { isShared } from "../routing/derivation-marks.ts";
import type { StoredCopy } from "./layout.ts";

/**
 * Whether a journal's event belongs to its part of a topic's history. An event that has crossed a
 * link is in several journals, and counts only in that of its first protected broker.
 */
export function isOwnEvent(
  config: Pick<BrokerConfig, "primaries">,
  event: Message,
  { deliveryFoldedAt }: StoredCopy,
  hash: Hash,
): boolean {
  const { recovery, brokerPath, destination } = event;
  if (recovery === "replayed" || isShared(event, hash)) return false;
  // A promotion brought a scheduled event here, so its first broker may never have published it.
  if (deliveryFoldedAt !== undefined || (recovery && brokerPath.length === 1)) return true;
  return !brokerPath.some((broker) => findStandby(config, broker, destination));
}
