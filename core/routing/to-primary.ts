// `spanmq replay` sends from the standby. The messages return to the primary's consumers, because
// only their table says which ones `transactional` has committed.

import type { NetworkConnector } from "../config/broker-config.ts";
import { isFifo } from "../destination/fifo.ts";
import type { BrokerId } from "../ids.ts";
import { listOpenBreakers, type OpenBreakers } from "../link/breaker.ts";
import type { Message } from "../message/message.ts";
import { listReachable } from "./route.ts";
import { filterViewForMessage } from "./selector-match.ts";
import type { Candidate, DestinationView } from "./view.ts";

/** Names the primary in a replayed message's dead-letter id, which every release passes on. */
export function withPrimary(deadLetterId: string, primary: BrokerId): string {
  return `${primary}:${deadLetterId}`;
}

/**
 * Lists the working links to the consumers of the primary that a newly replayed message names. A
 * static link does not count, because no consumer is known behind it.
 */
export function listRoutesToPrimary(
  broker: OpenBreakers & { readonly config: { readonly connectors: readonly NetworkConnector[] } },
  message: Message,
  view: DestinationView,
): readonly Candidate[] {
  const { recovery, brokerPath, burial, destination } = message;
  if (recovery !== "replayed" || brokerPath.length > 0) return [];
  const { connectors } = broker.config;
  const failed = listOpenBreakers(broker, { fifo: isFifo(destination) });
  const links = connectors
    .filter(({ link, to }) => burial?.startsWith(`${to}:`) && !failed.includes(link))
    .map(({ link }) => link);
  return listReachable(message, filterViewForMessage(message, view), { connectors }).filter(
    (candidate) => candidate.to === "link" && !candidate.isStatic && links.includes(candidate.link),
  );
}
