import { viewPropagationMs } from "../../../config/timing.ts";
import type { FormerRoute, Handover } from "../../../routing/handover.ts";
import { isSameRoute } from "./stages.ts";

/** Lets dispatch finish the sends that it planned before the change. */
const settleMs = 2 * viewPropagationMs;
const minCheckIntervalMs = 2_000;
const maxCheckIntervalMs = 20_000;
const maxTransitMs = 300_000;

/** After this long without progress, `status` reports the route and its consumer gets help. */
export const stalledAfterMs = 120_000;

/** Whether an empty route can be trusted to stay empty. */
export function hasSettled({ changedAt }: Handover, now: number): boolean {
  return now >= changedAt + settleMs;
}

/** Checks become rarer as a handover goes on. */
export function getNextCheckTime({ changedAt }: Pick<Handover, "changedAt">, now: number): number {
  const intervalMs = Math.min((now - changedAt) / 8, maxCheckIntervalMs);
  return now + Math.max(intervalMs, minCheckIntervalMs);
}

/** Records how many messages a check found. Only a new minimum counts as progress. */
export function withCount(route: FormerRoute, count: number, now: number): FormerRoute {
  if (route.remaining !== undefined && count >= route.remaining) return route;
  return { ...route, remaining: count, progressAt: now };
}

/**
 * Whether a link's count may consist only of other destinations' messages. They share its inbound
 * queue, so a busy one is never empty. This needs the queue to have grown.
 */
export function mayBeOtherTraffic(
  { count, inbound }: { readonly count: number; readonly inbound: number },
  { remaining }: FormerRoute,
  handover: Handover,
  now: number,
): boolean {
  const hasGrown = remaining !== undefined && inbound > remaining;
  return count === 0 && hasGrown && hasTransitTimePassed(handover, now);
}

/** Whether SQS has had time to redeliver the messages of an invocation that crashed. */
export function hasTransitTimePassed({ changedAt }: Handover, now: number): boolean {
  return now >= changedAt + maxTransitMs;
}

export function getStalledMs({ progressAt }: FormerRoute, now: number): number {
  return now - (progressAt ?? now);
}

/**
 * Replaces a route, or removes it if `updated` is undefined. Returns undefined when no former route
 * is left, which ends the handover.
 */
export function replaceRoute(
  handover: Handover,
  route: FormerRoute,
  updated: FormerRoute | undefined,
): Handover | undefined {
  const stages = handover.stages
    .map((stage) => stage.flatMap((other) => (isSameRoute(other, route) ? (updated ?? []) : other)))
    .filter((stage) => stage.length > 0);
  return stages.length > 0 ? { ...handover, stages } : undefined;
}
