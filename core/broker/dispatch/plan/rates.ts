import { type Destination, toDestinationKey } from "../../../destination/destination.ts";
import { isFifo } from "../../../destination/fifo.ts";
import type { LinkId } from "../../../ids.ts";
import type { Counters } from "../../../model/state-store.ts";
import type { PolicyValues } from "../../../policy/policy.ts";
import { getPlanLink } from "../../../routing/plan.ts";
import type { RateLimitedLinks } from "../../../routing/route.ts";
import type { DestinationView } from "../../../routing/view.ts";
import { minBacklogWaitMs } from "../../backlog/check-events.ts";
import { type BacklogPorts, hasBacklog } from "../../backlog/queues.ts";
import type { PlannedMessage, RoutableMessage } from "../../messages/types.ts";

export type RateLimitLookup = (
  destination: Destination,
) => Pick<PolicyValues, "rateLimit" | "rateDuration">;

/** A message for `destination` that is about to be forwarded over `link`. */
export interface LinkSend {
  readonly link: LinkId;
  readonly destination: Destination;
}

/**
 * Enforces the `rateLimit` policy: at most that many messages per destination and link in each
 * window of `rateDuration`. Takes one slot per limited send. Returns, for each send, the time until
 * which it must wait, or `undefined` if it may go now.
 */
export async function acquireRateSlots(
  counters: Counters,
  sends: readonly (LinkSend | undefined)[],
  getLimits: RateLimitLookup,
  now: number,
): Promise<readonly (number | undefined)[]> {
  const limited = sends.flatMap((send) =>
    send && getLimits(send.destination).rateLimit > 0 ? [send] : [],
  );
  const retryTimes = new Map<LinkSend, number>();
  await Promise.all(
    [...Map.groupBy(limited, getRateWindowName).values()].map(async (windowSends) => {
      const { taken, until } = await takeSlots(
        counters,
        windowSends[0] as LinkSend,
        windowSends.length,
        getLimits,
        now,
      );
      for (const send of windowSends.slice(taken)) retryTimes.set(send, until);
    }),
  );
  return sends.map((send) => send && retryTimes.get(send));
}

/** True if the most recent window ran out of slots. */
export async function isRateExhausted(
  counters: Counters,
  send: LinkSend,
  getLimits: RateLimitLookup,
  now: number,
): Promise<boolean> {
  return (await takeSlots(counters, send, 0, getLimits, now)).usedUp;
}

export function getRateWindowName({ link, destination }: LinkSend): string {
  return `rate#${link}#${toDestinationKey(destination)}`;
}

/**
 * Takes up to `count` slots. A count of 0 only reads the window. If the counter fails, the window
 * counts as full for a moment, so that only its own messages wait.
 *
 * In the result, `taken` is the number of slots granted, `left` the number still free and `until`
 * the end of the window. `usedUp` says that the latest window reached its limit, even if it has
 * since ended.
 */
function takeSlots(
  counters: Counters,
  send: LinkSend,
  count: number,
  getLimits: RateLimitLookup,
  now: number,
) {
  const { rateLimit: limit, rateDuration: duration } = getLimits(send.destination);
  return counters
    .take(getRateWindowName(send), count, { limit, duration }, now)
    .catch(() => ({ taken: 0, left: 0, usedUp: true, until: now + minBacklogWaitMs }));
}

/** Tracks the rate limits of queue messages during one batch. */
export interface RateLimiter {
  getLimitedLinks(routable: RoutableMessage): RateLimitedLinks;
  /** Takes a slot for each plan that uses a link. Returns those that must be planned again. */
  reserve(planned: readonly PlannedMessage[]): Promise<ReadonlySet<PlannedMessage>>;
}

/** Reads the windows of the rate-limited queues, with one read per link in each queue's view. */
export async function loadRateLimiter(
  ports: BacklogPorts,
  views: readonly DestinationView[],
  getLimits: RateLimitLookup,
  now: number,
): Promise<RateLimiter> {
  const limited = views.filter(
    ({ destination }) => destination.kind === "queue" && getLimits(destination).rateLimit > 0,
  );
  const states = new Map<string, QueueRateState>();
  await Promise.all(
    limited.map(async (view) => {
      const state = await readQueueRateState(ports, view, getLimits, now);
      states.set(toDestinationKey(view.destination), state);
    }),
  );

  function getLimitedLinks({ message, arrivedAt }: RoutableMessage): RateLimitedLinks {
    const state = states.get(toDestinationKey(message.destination));
    if (!state) return new Map();
    const isFromBacklog = arrivedAt !== undefined;
    return isFromBacklog ? state.exhausted : new Map([...state.backlogOnly, ...state.exhausted]);
  }

  async function reserve(planned: readonly PlannedMessage[]): Promise<ReadonlySet<PlannedMessage>> {
    const sends = planned.flatMap((entry) => {
      const { destination } = entry.message;
      // A parked message takes its slot when a drain sends it.
      const link = entry.plan.action === "send" ? getPlanLink(entry.plan) : undefined;
      const state = states.get(toDestinationKey(destination));
      return link !== undefined && state ? [{ entry, link, destination, state }] : [];
    });
    const retryTimes = await acquireRateSlots(ports.counters, sends, getLimits, now);
    const excess = new Set<PlannedMessage>();
    for (const [index, { entry, link, state }] of sends.entries()) {
      const retryAt = retryTimes[index];
      if (retryAt === undefined) continue;
      state.exhausted.set(link, retryAt);
      excess.add(entry);
    }
    return excess;
  }

  return { getLimitedLinks, reserve };
}

/** Both maps give the time at which a link may be tried again. */
interface QueueRateState {
  /** Links whose window has no slots left. */
  readonly exhausted: Map<LinkId, number>;
  /** Links that take no new messages, because older ones are waiting for their slots. */
  readonly backlogOnly: RateLimitedLinks;
}

async function readQueueRateState(
  ports: BacklogPorts,
  { destination, candidates }: DestinationView,
  getLimits: RateLimitLookup,
  now: number,
): Promise<QueueRateState> {
  const links = [
    ...new Set(
      candidates.flatMap((candidate) => (candidate.to === "link" ? [candidate.link] : [])),
    ),
  ];
  const windows = await Promise.all(
    links.map((link) => takeSlots(ports.counters, { link, destination }, 0, getLimits, now)),
  );
  const exhausted = new Map(
    links.flatMap((link, index) =>
      windows[index]?.left === 0 ? [[link, windows[index].until]] : [],
    ),
  );
  // If all consumers are remote, the backlog goes before new messages. FIFO routing already
  // guarantees that order.
  const backlogGoesFirst = candidates.every(({ to }) => to === "link") && !isFifo(destination);
  // If the read fails, assume a backlog, so that new messages cannot take its slots.
  const isBacklogged =
    backlogGoesFirst && (await hasBacklog(ports, { to: "queue", destination }).catch(() => true));
  const saturatedLinks = links.filter((_, index) => windows[index]?.usedUp);
  return {
    exhausted,
    backlogOnly: new Map(
      isBacklogged ? saturatedLinks.map((link) => [link, now + minBacklogWaitMs]) : [],
    ),
  };
}
