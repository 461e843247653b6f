import type { LinkId } from "../ids.ts";

/*
 * The stored state of a FIFO queue's handover, which is a field of its view. Routing does not use
 * it. The code is in `core/broker/handover`.
 */

/** Where a broker sends a FIFO queue's messages. `queue` is the destination's own SQS queue. */
export type FifoRoute =
  | { readonly to: "queue" }
  | { readonly to: "private"; readonly queue: string }
  | { readonly to: "link"; readonly link: LinkId };

/** A route that may still hold messages of groups that now go elsewhere. */
export type FormerRoute = FifoRoute & {
  /** The fewest messages that a check has found on the route. */
  readonly remaining?: number;
  /** When `remaining` last fell, or when the route was first checked. */
  readonly progressAt?: number;
  /** This broker may have replayed the peer's own messages over the link. */
  readonly hasReplays?: true;
  /** It may have messages that a peer returned, and the link to that peer is a candidate again. */
  readonly hasReturns?: true;
};

/** Stored in the destination's view, so field names must not change. Times are epoch ms. */
export interface Handover {
  /**
   * One stage for each change of consumers. The latest change comes first, because its routes were
   * fed from those of the stage before, and so hold a group's earliest messages. No stage is empty.
   */
  readonly stages: readonly (readonly FormerRoute[])[];
  /** The time of the latest change. */
  readonly changedAt: number;
  /** Until this time, a message may wait in the ingress or inbound queue that it arrived in. */
  readonly holdsAtSourceUntil: number;
  /** At the latest change, the backlog had messages that are later than the former routes'. */
  readonly hasLaterBacklog?: true;
  /** Earlier messages may be in the backlog, or on their way to it. Later ones must stay out. */
  readonly reservesBacklog?: true;
  /**
   * The backlog may have messages from peers, which may be waiting for them. Any full scan of a view
   * revision from `scanFrom` on has moved those that need not wait for this broker's links.
   */
  readonly peerBacklog?: { readonly scanFrom?: number } | undefined;
  /** When control next checks the former routes. */
  readonly checkAt: number;
}
