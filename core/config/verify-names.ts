// The names of the destinations that `spanmq verify` creates, and that `spanmq policy` grants.

import { splitComposite } from "../destination/composite.ts";
import { type Destination, toDestination, toDestinationKey } from "../destination/destination.ts";
import { getWildcardPrefix } from "../destination/filter.ts";
import { verifySegment } from "../destination/verify.ts";
import { canAutoCreate } from "./auto-create.ts";
import type { BrokerConfig } from "./broker-config.ts";

/** Lists the prefixes that a test destination can have in a network, preferred ones first. */
export function listVerifyPrefixes(configs: readonly BrokerConfig[]): Destination[] {
  const filters = configs.flatMap(({ connectors, autoCreateDestinations }) => [
    ...connectors.flatMap((connector) => connector.dynamicallyIncludedDestinations),
    ...(autoCreateDestinations === "permitted" ? [] : autoCreateDestinations),
  ]);
  return [...new Set(["queue://>", "topic://>", ...filters])]
    .flatMap((filter) => splitComposite(toDestination(filter)))
    .flatMap((filter) => toVerifyPrefix(filter) ?? []);
}

/** Turns `orders.>` into `orders.spanmq-verify`. A filter without a final `>` has no prefix. */
function toVerifyPrefix({ kind, name }: Destination): Destination | undefined {
  const segments = getWildcardPrefix(name.split("."));
  if (!segments) return undefined;
  return { kind, name: [...segments, verifySegment].join(".").replaceAll("*", "any") };
}

/** Lists the patterns that a role must send to and consume at one of a network's brokers. */
export function listVerifyGrants(config: BrokerConfig, all: readonly BrokerConfig[]): string[] {
  return listVerifyPrefixes(all)
    .filter((prefix) => canAutoCreate(config, prefix))
    .map((prefix) => `${toDestinationKey(prefix)}.>`);
}
