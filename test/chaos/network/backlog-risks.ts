import { hasFormerRoute } from "../../../core/broker/handover/rules/stages.ts";
import { type DestinationView, hasSharedConsumers } from "../../../core/routing/view.ts";
import { readHeader } from "../../support/header.ts";
import type { SimulatedNetwork } from "../../support/simulator/network.ts";
import { findBodies } from "../cells.ts";
import type { Ledger } from "../ledger.ts";
import { listQueuedBodies } from "./final-state.ts";

/** Permits a backlog's messages to lose their order, if control stores a view that misjudges them. */
export function watchUnseenBacklogs(net: SimulatedNetwork, queue: string, ledger: Ledger): void {
  watchViews(net, queue, (at, before, after) => {
    if (exposesLaterBacklog(before, after))
      ledger.mayOvertake("uncounted backlog", listUncountedBacklog(net, at, queue));
    if (assumesEmptyBacklog(before, after))
      ledger.mayOvertake("outdated backlog count", findBodies(net.peekQueue(at, queue)));
    if (!before?.handover && after.handover?.hasLaterBacklog)
      ledger.mayBeOvertaken("early return", listReturnedBacklog(net, at, queue));
  });
}

/** A new handover treats the whole backlog as later, so further returns pass these messages. */
function listReturnedBacklog(net: SimulatedNetwork, at: string, queue: string): readonly string[] {
  return findBodies(
    net
      .peekQueue(at, queue)
      .filter(({ attributes }) => readHeader(attributes).path?.some((broker) => broker === at)),
  );
}

/**
 * Lists the messages that dispatch sent to a backlog just before it crashed. A new consumer of the
 * shared queue reads them at once. The broker cannot report that, because it has not counted them.
 */
export function listUncountedBacklog(
  net: SimulatedNetwork,
  at: string,
  queue: string,
): readonly string[] {
  const sources = new RegExp(`-${at}-(sys-ingress|in-)`);
  const unfinished = listQueuedBodies(net, (arn) => !sources.test(arn));
  return findBodies(net.peekQueue(at, queue)).filter((body) => unfinished.includes(body));
}

/** A delayed announcement can register a consumer of the shared queue long after it started. */
function exposesLaterBacklog(before: DestinationView | undefined, after: DestinationView): boolean {
  if (hasSharedConsumers(before?.candidates ?? [])) return false;
  return hasSharedConsumers(after.candidates) && after.handover?.hasLaterBacklog === true;
}

/**
 * Whether a handover reserves the backlog for earlier messages because control counted none in it.
 * Any message that is there by now came after the time that the count describes.
 */
function assumesEmptyBacklog(
  before: DestinationView | undefined,
  { handover }: DestinationView,
): boolean {
  if (before?.handover?.reservesBacklog || !handover?.reservesBacklog) return false;
  return !hasFormerRoute(handover, "queue");
}

function watchViews(
  net: SimulatedNetwork,
  queue: string,
  onStored: (at: string, before: DestinationView | undefined, after: DestinationView) => void,
): void {
  for (const { stateStore, config } of net.brokers()) {
    const { write } = stateStore;
    let before: DestinationView | undefined;
    stateStore.write = async (kind, scope, id, value, revision) => {
      const result = await write(kind, scope, id, value, revision);
      if (kind !== "view" || id !== queue || result === "conflict") return result;
      const after = value as DestinationView | undefined;
      if (after) onStored(config.broker, before, after);
      before = after;
      return result;
    };
  }
}
