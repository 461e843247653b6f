import type { SourceDelivery } from "../runner/provider.ts";

export interface PollResult {
  /** The failure or full target with which the poll ended. */
  readonly outage: string | undefined;
  /** Why a message was stranded, if one was. */
  readonly strandedCause: string | undefined;
  readonly hasSent: boolean;
}

export type ReturnPlan =
  | { readonly action: "continue" }
  | { readonly action: "wait"; readonly delayMs: number }
  | { readonly action: "fail"; readonly why: string };

const delayUnitMs = 60_000;
const maxDelayMs = 30 * 60_000;

/**
 * Decides when the next poll may read the messages that this one has returned to the source.
 *
 * A poll cannot hold messages beyond its invocation, so each poll in an outage uses one of their
 * deliveries. The polls therefore become rarer, and the bridge fails while one delivery is left.
 */
export function planReturn(returned: readonly SourceDelivery[], poll: PollResult): ReturnPlan {
  const cause = poll.outage ?? poll.strandedCause;
  const [nearest] = returned
    .flatMap(({ deliveryLimit }) => deliveryLimit ?? [])
    .toSorted((a, b) => a.max - a.count - (b.max - b.count));
  if (cause === undefined || !nearest) return { action: "continue" };
  const { count, max, discards } = nearest;
  // The source's own dead-letter queue is the right place for a stranded message.
  if (poll.outage === undefined && !discards) return { action: "continue" };
  if (max - count <= 1) {
    const why =
      `a message has used ${count} of its ${max} deliveries at the source, so fix this cause ` +
      `before you start the bridge: ${cause}`;
    return { action: "fail", why };
  }
  if (poll.outage === undefined || poll.hasSent) return { action: "continue" };
  return { action: "wait", delayMs: Math.min(maxDelayMs, delayUnitMs * (2 ** (count - 1) - 1)) };
}
