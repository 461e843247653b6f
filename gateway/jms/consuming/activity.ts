import {
  formatGatewayClient,
  type GatewayActivity,
  maxListedClients,
} from "../../../core/presence/activity.ts";
import type { Prefetcher } from "./prefetcher.ts";

/**
 * Returns the clients and the longest stall of these prefetchers, for a heartbeat to the broker.
 */
export function describeActivity(
  prefetchers: readonly Prefetcher[],
  stallAfterMs: number,
): GatewayActivity {
  const clients = prefetchers
    .flatMap((prefetcher) => prefetcher.listReaders())
    .map(({ connection }) => connection.client);
  const distinct = [...new Map(clients.map((each) => [formatGatewayClient(each), each])).values()];
  const stalls = prefetchers.map((each) =>
    each.progress.findStall(each.listReaders(), stallAfterMs),
  );
  const [longest] = stalls
    .filter((stall) => stall !== undefined)
    .sort((a, b) => b.durationMs - a.durationMs);
  return {
    clients: { listed: distinct.slice(0, maxListedClients), count: distinct.length },
    stall: longest && { ...longest, isBlocked: stalls.every((stall) => stall?.isBlocked) },
  };
}
