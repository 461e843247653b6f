import { vi } from "vitest";
import { type Client, connect } from "../../../client/index.ts";
import { type LocalNetwork, type NetworkOptions, startNetwork } from "../../../local/network.ts";

export const regions = { us: "us-east-1", eu: "eu-west-1" } as const;

/** Starts the network `shop`. The queue `plain` has a declared consumer in `eu`. */
export function startTwoRegions(options: NetworkOptions = {}): Promise<LocalNetwork> {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  const brokers = {
    us: { region: regions.us },
    eu: { region: regions.eu, consumers: [{ destination: "queue://plain" }] },
  };
  return startNetwork(
    { network: "shop", brokers, links: ["us <-> eu"] },
    { subscriptionGraceSeconds: 0, ...options },
  );
}

export function connectTo(network: LocalNetwork, broker: "us" | "eu"): Promise<Client> {
  return connect({ network: "shop", broker, env: network.environmentFor(regions[broker]) });
}
