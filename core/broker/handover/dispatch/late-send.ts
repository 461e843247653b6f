import { toDestinationKey } from "../../../destination/destination.ts";
import type { EventSender } from "../../../ports/control.ts";
import type { Counters } from "../../../ports/state.ts";
import type { MessageDelivery, MessageDeliveryResult } from "../../dispatch/shared/types.ts";
import type { BrokerIdentity } from "../../identity.ts";
import { findLateRoute, getLateSendCounterName } from "./group-route.ts";

interface LateSendPorts {
  readonly identity: BrokerIdentity;
  readonly events: EventSender;
  readonly counters: Counters;
}

const retryAfterMs = 10_000;
/** Longer than SQS takes to redeliver a `late-send` event after control has crashed. */
const releaseDelaySeconds = 420;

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
    const { source } = groupRoute;
    const event = {
      event: "late-send",
      destination,
      route,
      counter,
      ...(source && { source }),
      brokerPath: message.brokerPath,
    } as const;
    await events.send([{ to: identity.self, event }]);
  }
}

/**
 * Keeps a late send's record in its queue, and so blocks its group, until the view shows that
 * control has started the handover. The message is settled, so its redeliveries are duplicates.
 */
export function awaitLateSendHandovers(
  { identity, events, counters }: LateSendPorts,
  results: readonly MessageDeliveryResult[],
): Promise<readonly MessageDeliveryResult[]> {
  async function mustWait({ outcome, delivery }: MessageDeliveryResult): Promise<boolean> {
    const { plan, message, groupRoute } = delivery;
    if (!groupRoute) return false;
    if (outcome === "delivered") return findLateRoute(plan, groupRoute) !== undefined;
    if (outcome !== "duplicate") return false;
    const destination = toDestinationKey(message.destination);
    const counter = await counters.add(getLateSendCounterName(destination), 0);
    if (counter <= groupRoute.lateSends) return false;
    // A crash may have raised the counter and lost its event. This one then ends the wait.
    const event = { event: "late-send", destination, counter } as const;
    await events.send([{ to: identity.self, event, delaySeconds: releaseDelaySeconds }]);
    return true;
  }
  return Promise.all(
    results.map(async (result) =>
      (await mustWait(result))
        ? ({ outcome: "in-progress", delivery: result.delivery, retryAfterMs } as const)
        : result,
    ),
  );
}
