import type { NetworkConnector } from "../config/broker-config.ts";
import type { BrokerId } from "../ids.ts";
import type { PresenceRecord } from "../presence/presence.ts";
import type { DemandGroup } from "./demand.ts";
import { computeLocalDemand } from "./publish.ts";

/** The local consumers that a virtual destination's messages can reach through its targets. */
export interface VirtualConsumers {
  readonly type: "composite" | "virtual-topic";
  readonly presence: readonly PresenceRecord[];
}

/**
 * Summarizes those consumers as demand for the virtual destination. Only the group id shows the
 * type, so a peer serves the group like any other.
 */
export function computeVirtualDemand(
  self: BrokerId,
  { type, presence }: VirtualConsumers,
  now: number,
): DemandGroup[] {
  // Selectors are dropped, because a target queue must also collect the messages that its current
  // consumers reject. It also collects messages during a pause.
  const unfiltered = presence.map(
    ({ selector: _, withdrawal: _withdrawal, ...consumer }) => consumer,
  );
  return computeLocalDemand(self, unfiltered, now).map((demand) => ({
    ...demand,
    group: `${type} ${demand.group}`,
  }));
}

/**
 * Applies a connector's `useVirtualDestSubs`: true follows both types of virtual demand, false
 * neither, and unset only virtual topics. Only the link nearest to the consumers decides. Demand
 * with a non-empty `path` has already passed that link.
 */
export function ignoresVirtualDemand(
  { useVirtualDestSubs }: NetworkConnector,
  { group, path }: DemandGroup,
): boolean {
  if (path.length > 0 || useVirtualDestSubs) return false;
  return (
    group.startsWith("composite ") ||
    (useVirtualDestSubs === false && group.startsWith("virtual-topic "))
  );
}
