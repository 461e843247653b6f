import { awsDepthLagMs } from "../config/timing.ts";
import { getMaxBackOffMs } from "../delivery/back-off.ts";

/**
 * Returns how long after its demotion a primary has retried every message that its outage
 * interrupted. The outage's length is unknown, so this allows for the longest back-off. That also
 * outlasts the visibility timeout of a crashed invocation.
 *
 * @param countSettleMs The primary's. An emulator's is short, and shortens the wait in proportion.
 */
export function getUnroutedWaitMs(countSettleMs: number): number {
  const scale = Math.min(1, countSettleMs / awsDepthLagMs);
  return scale * getMaxBackOffMs(Number.POSITIVE_INFINITY) + countSettleMs;
}
