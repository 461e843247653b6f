import type { FifoRoute, Handover } from "../../../routing/handover.ts";

/*
 * A handover tries to keep a FIFO queue's groups in order while its consumers change. It has one
 * rule: a message does not take its new route while a former route may hold an earlier message.
 *
 * Control starts a handover in the write that changes the view's candidates, and ends it when the
 * former routes are empty. Dispatch applies the rule.
 *
 * The handover is frozen: fix only lost messages and endless waits. Read
 * docs/design/decisions/fifo.md before you change it.
 */

/**
 * How long a handover waits for a route that makes no progress, and how long it keeps messages in
 * an ingress or inbound queue. Other destinations share those queues.
 */
export const maxHandoverWaitMs = 600_000;

export function getRouteKey(route: FifoRoute): string {
  if (route.to === "link") return `link|${route.link}`;
  return route.to === "private" ? `private|${route.queue}` : "queue";
}

export function isSameRoute(a: FifoRoute, b: FifoRoute): boolean {
  return getRouteKey(a) === getRouteKey(b);
}

export function hasFormerRoute({ stages }: Pick<Handover, "stages">, to: FifoRoute["to"]): boolean {
  return stages.flat().some((route) => route.to === to);
}

/** Returns the stage that has the route, or else the number of stages. */
export function findStage(
  { stages }: Pick<Handover, "stages">,
  route: FifoRoute | undefined,
): number {
  const index = stages.findIndex((stage) =>
    stage.some((other) => route && isSameRoute(other, route)),
  );
  return index === -1 ? stages.length : index;
}

export function hasReplays({ stages }: Pick<Handover, "stages">): boolean {
  return stages.flat().some((route) => route.hasReplays);
}
