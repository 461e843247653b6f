import { listPartners } from "../../core/config/journals.ts";
import { splitComposite } from "../../core/destination/composite.ts";
import { hasReplaced } from "../../core/standby/client/holding.ts";
import { isOutage } from "../errors/outage.ts";
import { listMeanings } from "../producer/cancel.ts";
import { mayContinueWithout } from "../producer/pending-markers.ts";
import type { Candidate } from "./candidate.ts";
import { FailoverError } from "./errors.ts";
import type { BrokerSelection } from "./selection.ts";

/**
 * Implements a failover connection's `cancelScheduled`. If the active broker fails before it has
 * told its partner, the connection moves, as it does for a send, and cancels from there.
 */
export async function cancelWithFailover(
  selection: BrokerSelection,
  destination: string,
  messageId: string,
): Promise<void> {
  const { active, candidates } = selection;
  const asked = listBrokersToAsk(selection, destination);
  try {
    await cancelEverywhere(asked, destination, messageId);
  } catch (error) {
    const hasActiveFailed = error instanceof FailoverError && error.broker === active.broker;
    if (!hasActiveFailed || asked.length === candidates.length) throw error;
    await selection.checkActive();
    if (selection.active === active) throw error;
    await cancelEverywhere(listBrokersToAsk(selection, destination), destination, messageId);
  }
}

/** Cancels at every listed broker, because any of them may have accepted the message. */
export async function cancelEverywhere(
  candidates: readonly Candidate[],
  destination: string,
  messageId: string,
): Promise<void> {
  const outages = new Map<string, unknown>();
  const refusals: unknown[] = [];
  await Promise.all(
    candidates.map(async (candidate) => {
      const session = await candidate.open().catch((error: unknown) => {
        outages.set(candidate.broker, error);
      });
      await session?.connection.cancelScheduled(destination, messageId).catch((error: unknown) => {
        if (isOutage(error)) outages.set(candidate.broker, error);
        else refusals.push(error);
      });
    }),
  );
  if (refusals.length > 0) throw refusals[0];
  const [broker] = outages.keys();
  if (broker === undefined) return;
  throw new FailoverError(
    `message ${messageId} of ${destination} is not cancelled at broker ` +
      `${[...outages.keys()].join(" and ")}, which may hold it: cancel it again later`,
    { code: "BROKER_UNAVAILABLE", broker, destination, messageId, cause: outages.get(broker) },
  );
}

/**
 * Omits a failed broker that is the active one's primary or standby for the whole destination. The
 * active broker's cancellation writes there too, with a short wait, and decides if silence rejects.
 * If it need not reject, the partner is always omitted, because its failure may not be known yet.
 */
export function listBrokersToAsk(
  { candidates, active }: BrokerSelection,
  destination: string,
): Candidate[] {
  const { config, watch } = active.context;
  const parts = listMeanings(destination).flatMap(splitComposite);
  const isListed = (id: string): boolean => candidates.some(({ broker }) => broker === id);
  // Only a broker's own cancellation reaches those of its partners that are not listed.
  const partners = listPartners(config).filter(
    (broker) =>
      parts.every((part) => listPartners(config, part).includes(broker)) &&
      listPartners({ ...config, broker }).every(isListed),
  );
  return candidates.filter(({ broker, failure }) => {
    const partner = partners.find((id) => id === broker);
    if (!partner) return true;
    if (failure !== undefined || hasReplaced(watch.latest, partner)) return false;
    return !mayContinueWithout(watch.latest, partner, parts);
  });
}
