import type { StateStore } from "../../../ports/state.ts";
import type { FifoRoute } from "../../../routing/handover.ts";
import type { PlannedMessage } from "../../dispatch/shared/types.ts";
import { reportOrderAtRisk } from "../risks.ts";
import { maxDemandLagMs } from "../rules/replay.ts";

interface OrderRisk {
  readonly route: FifoRoute;
  readonly cause: string;
}

/**
 * Reports the FIFO queues whose order these plans put at risk, although no consumer has changed.
 *
 * Returns the plans to carry out. A message whose report could not be stored is retried instead.
 */
export function reportOrderRisks(
  ports: { readonly stateStore: StateStore },
  planned: readonly PlannedMessage[],
  now: number,
): Promise<readonly PlannedMessage[]> {
  const reports = new Map<string, Promise<void>>();
  return Promise.all(
    planned.map(async (entry): Promise<PlannedMessage> => {
      const risk = findDelayedReplay(entry, now) ?? findDivertedGroup(entry);
      if (!risk) return entry;
      const { message } = entry;
      const { name } = message.destination;
      if (!reports.has(name))
        reports.set(name, reportOrderAtRisk(ports, message, risk.route, risk.cause, now));
      try {
        await reports.get(name);
        return entry;
      } catch {
        return { ...entry, plan: { action: "retry", reason: "handover" } };
      }
    }),
  );
}

/**
 * A peer replayed the message long ago, for example before dispatch crashed. This broker's routes
 * did not change, or it would have held the group's later messages meanwhile.
 */
function findDelayedReplay(entry: PlannedMessage, now: number): OrderRisk | undefined {
  const { message, groupRoute, sentAt = now } = entry;
  if (groupRoute?.source?.to !== "link" || groupRoute.isInHandover) return undefined;
  // A promotion holds the later messages itself, and marks those that it cannot put in order.
  if (now - sentAt < maxDemandLagMs || message.recovery) return undefined;
  const cause = "A replayed message was delayed on its way back, and no handover waited for it";
  return { route: groupRoute.source, cause };
}

/** The message enters the backlog to wait for a failing link, but a consumer reads it at once. */
function findDivertedGroup({ plan, groupRoute }: PlannedMessage): OrderRisk | undefined {
  if (plan.action !== "hold" || plan.reason !== "breaker-open") return undefined;
  if (!groupRoute?.isBacklogRead || !groupRoute.route) return undefined;
  const cause =
    "A link is failing, so a consumer without a private queue receives the link's groups. To " +
    "prevent this, set exclusive or prefetchSize on that consumer";
  return { route: groupRoute.route, cause };
}
