import { toDestinationKey } from "../../../destination/destination.ts";
import { findLateRoute, getLateSendCounterName } from "../../../handover/late-send.ts";
import type { EventSender } from "../../../ports/control.ts";
import type { Counters } from "../../../ports/state.ts";
import type { BrokerIdentity } from "../../identity.ts";
import type { MessageDelivery, MessageDeliveryResult } from "../shared/types.ts";

interface LateSendPorts {
  readonly identity: BrokerIdentity;
  readonly events: EventSender;
  readonly counters: Counters;
}

const retryAfterMs = 2_000;

/**
 * Asks control for a handover from each route that got a late send. Call it before the settle, so
 * that a crash repeats it.
 */
export async function reportLateSends(
  { identity, events, counters }: LateSendPorts,
  accepted: readonly MessageDelivery[],
): Promise<void> {
  for (const { plan, message, groupRoute } of accepted) {
    const route = groupRoute && findLateRoute(plan, groupRoute);
    if (!route) continue;
    const destination = toDestinationKey(message.destination);
    const counter = await counters.add(getLateSendCounterName(destination), 1);
    await events.send([
      { to: identity.self, event: { event: "late-send", destination, route, counter } },
    ]);
  }
}

/**
 * Keeps a late send's record in its queue, and so blocks its group, until the view shows that
 * control has started the handover. The message is settled, so its redeliveries are duplicates.
 */
export function awaitLateSendHandovers(
  { counters }: LateSendPorts,
  results: readonly MessageDeliveryResult[],
): Promise<readonly MessageDeliveryResult[]> {
  async function mustWait({ outcome, delivery }: MessageDeliveryResult): Promise<boolean> {
    const { plan, message, groupRoute } = delivery;
    if (!groupRoute) return false;
    if (outcome === "delivered") return findLateRoute(plan, groupRoute) !== undefined;
    if (outcome !== "duplicate") return false;
    const name = getLateSendCounterName(toDestinationKey(message.destination));
    return (await counters.add(name, 0)) > groupRoute.lateSends;
  }
  return Promise.all(
    results.map(async (result) =>
      (await mustWait(result))
        ? ({ outcome: "in-progress", delivery: result.delivery, retryAfterMs } as const)
        : result,
    ),
  );
}
