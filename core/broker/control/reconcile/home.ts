import { findHomeRoute, type HomedQueue } from "../../../config/homes.ts";
import { hasSqsRedrive } from "../../../config/redelivery.ts";
import { getCurrentHome } from "../../../link/home.ts";
import type { PresenceRecord } from "../../../presence/presence.ts";
import type { DestinationView, LinkCandidate } from "../../../routing/view.ts";
import { findOwnDemotion } from "../../standby/view.ts";
import type { DestinationSnapshot } from "../shared/snapshot.ts";
import { buildLocalCandidates } from "./candidates.ts";

/**
 * Builds the routing of a FIFO queue that has a home. The home lists the consumers of its SQS queue.
 * Any other broker lists its one link, whatever the demand and the state of that link.
 */
export function buildHomeRouting(
  snapshot: DestinationSnapshot,
  queue: HomedQueue,
  consumers: readonly PresenceRecord[],
): Pick<DestinationView, "home" | "candidates" | "demotion"> {
  const { config, destination, links } = snapshot;
  const home = getCurrentHome(snapshot, queue);
  const route = home === config.broker ? undefined : findHomeRoute(queue, config.broker);
  if (!route) {
    const readers = consumers.filter(({ ownQueue }) => ownQueue === undefined);
    return { home, candidates: buildLocalCandidates(readers, hasSqsRedrive(config, destination)) };
  }
  const { link } = route;
  const state = links.find(({ connector }) => connector.link === link);
  const isStopped = state?.stopped || state?.closed;
  const demotion = findOwnDemotion(snapshot);
  const candidate: LinkCandidate = {
    to: "link",
    id: `home:${link}`,
    priority: 0,
    weight: 1,
    link,
    ...(isStopped && { stopped: true }),
    ...(demotion && !isStopped && { isPromoted: true }),
  };
  return {
    home,
    candidates: [candidate],
    ...(demotion && { demotion: { to: demotion.to, privateQueues: [] } }),
  };
}
