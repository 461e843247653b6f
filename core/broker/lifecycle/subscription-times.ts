import type { BrokerConfig } from "../../config/broker-config.ts";
import { listSubscriptions } from "../../destination/virtual.ts";
import type { BrokerRecord } from "../../model/records.ts";

/**
 * Returns when the broker adopted each network subscription, as a deployment stores it. A changed
 * topic or selector counts as a new subscription. One that 0.13 has deployed stays without a time.
 */
export function recordAdoptions(
  stored: Pick<BrokerRecord, "config" | "adoptedAt"> | undefined,
  config: BrokerConfig,
  now: number,
): Pick<BrokerRecord, "adoptedAt"> {
  const known = new Set(listSubscriptions(stored?.config ?? {}).map((old) => JSON.stringify(old)));
  const times = listSubscriptions(config).flatMap((subscription) => {
    const key = `queue://${subscription.queue.name}`;
    const time = known.has(JSON.stringify(subscription)) ? stored?.adoptedAt?.[key] : now;
    return time === undefined ? [] : [[key, time]];
  });
  return times.length > 0 ? { adoptedAt: Object.fromEntries(times) } : {};
}
