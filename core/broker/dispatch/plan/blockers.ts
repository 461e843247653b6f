import { type DestinationKey, toDestinationKey } from "../../../destination/destination.ts";
import { isFifo } from "../../../destination/fifo.ts";
import type { LinkId } from "../../../ids.ts";
import { listOpenBreakers, type OpenBreakers } from "../../../link/breaker.ts";
import type { FifoBlockers } from "../../../routing/fifo.ts";
import type { DestinationView } from "../../../routing/view.ts";
import {
  type BacklogPorts,
  getFifoUndeliveredQueue,
  hasBacklog,
  readBacklogState,
} from "../../backlog/queues.ts";

/** If control has not closed a link's undelivered queue by then, new messages are parked again. */
const maxClosingMs = 180_000;

/**
 * Reads what may block sends to these destinations, and returns a lookup by destination.
 *
 * A link's standard or FIFO circuit breaker opens after a failed send, and then blocks the link's
 * messages of that kind (`breaker-open`). A FIFO message must also wait behind older messages that
 * are held in its queue (`inQueue`) or in its link's undelivered queue (`behind-parked`). Checking
 * that costs two reads per FIFO queue without a home, and two per link that a FIFO destination may
 * use.
 *
 * Topics and queues with a home also wait while that undelivered queue is closing. See
 * core/broker/control/drain/parked.ts.
 */
export async function readBlockers(
  ports: BacklogPorts,
  views: readonly DestinationView[],
  openBreakers: OpenBreakers,
  now: number,
): Promise<(view: DestinationView) => FifoBlockers> {
  const fifoViews = views.filter(({ destination }) => isFifo(destination));
  const links = new Set(
    fifoViews.flatMap(({ candidates }) =>
      candidates.flatMap((candidate) => (candidate.to === "link" ? [candidate.link] : [])),
    ),
  );
  const standardBlockers = getBreakerBlockers(openBreakers, false);
  const forLinks = getBreakerBlockers(openBreakers, true);
  const fixedRouteBlockers = new Map(forLinks);
  const closingLinks = new Set<LinkId>();
  const queuesWithBacklog = new Set<DestinationKey>();

  async function readLink(link: LinkId): Promise<void> {
    const { hasBacklog: hasParked, closingSince } = await readBacklogState(
      ports,
      getFifoUndeliveredQueue(link),
    );
    if (hasParked) forLinks.set(link, "behind-parked");
    if (hasParked || closingSince !== undefined) fixedRouteBlockers.set(link, "behind-parked");
    if (closingSince !== undefined && now < closingSince + maxClosingMs) closingLinks.add(link);
  }

  async function readQueue({ destination }: DestinationView): Promise<void> {
    if (await hasBacklog(ports, { to: "queue", destination }))
      queuesWithBacklog.add(toDestinationKey(destination));
  }

  await Promise.all([
    ...[...links].filter((link) => !forLinks.has(link)).map(readLink),
    ...fifoViews.filter((view) => !hasFixedRoute(view)).map(readQueue),
  ]);
  return (view) => {
    const { destination } = view;
    if (!isFifo(destination)) return { inQueue: false, forLinks: standardBlockers };
    if (hasFixedRoute(view)) return { inQueue: false, forLinks: fixedRouteBlockers, closingLinks };
    return { inQueue: queuesWithBacklog.has(toDestinationKey(destination)), forLinks };
  };
}

function hasFixedRoute({ destination, home }: DestinationView): boolean {
  return destination.kind === "topic" || home !== undefined;
}

function getBreakerBlockers(
  openBreakers: OpenBreakers,
  fifo: boolean,
): Map<LinkId, "breaker-open" | "behind-parked"> {
  return new Map(listOpenBreakers(openBreakers, { fifo }).map((link) => [link, "breaker-open"]));
}
