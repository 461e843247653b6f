import type { DestinationKey } from "../../../destination/destination.ts";
import type { FifoRoute } from "../../../routing/handover.ts";
import type { Plan } from "../../../routing/plan.ts";
import { getPlanRoute, hasNoReceiver } from "../rules/routes.ts";
import { isSameRoute } from "../rules/stages.ts";

/*
 * After a crash, dispatch repeats a send with the plan in the message's claim, minutes later. If the
 * group has moved meanwhile, this is a late send: it puts a message on a route whose handover has
 * ended. That route then needs another handover before the group's next message is routed.
 */

/** What the view said when a message of a FIFO queue was planned. */
export interface GroupRoute {
  /** Where the group goes once nothing blocks it. Undefined if it has no receiver. */
  readonly route: FifoRoute | undefined;
  /** Whether the message may enter the backlog now. */
  readonly usesBacklog: boolean;
  /** Whether consumers read the destination's own queue, so that nothing can wait in it. */
  readonly isBacklogRead: boolean;
  /** The route that the message comes back from, unless it is new to this broker. */
  readonly source: FifoRoute | undefined;
  /** The value of the late-send counter that control has acted on. */
  readonly lateSends: number;
  readonly isInHandover: boolean;
}

/** Returns the route that the plan used, if the group has left it. */
export function findLateRoute(
  sent: Plan,
  { route, usesBacklog, isInHandover }: GroupRoute,
): FifoRoute | undefined {
  if (sent.action === "hold") {
    const isLate = !usesBacklog && !sent.setAside && (isInHandover || hasNoReceiver(sent));
    return isLate ? { to: "queue" } : undefined;
  }
  const used = getPlanRoute(sent);
  return used && !(route && isSameRoute(used, route)) ? used : undefined;
}

/** Names the counter of a destination's late sends. The name is stored and cannot change. */
export function getLateSendCounterName(destination: DestinationKey): string {
  return `late#${destination}`;
}
