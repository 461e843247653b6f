import type { DestinationKey } from "../../../destination/destination.ts";
import type { FifoRoute } from "../../../routing/handover.ts";
import type { Plan, Reason } from "../../../routing/plan.ts";
import type { Candidate, DestinationView } from "../../../routing/view.ts";

export function toFifoRoute(candidate: Candidate): FifoRoute {
  if (candidate.to === "link") return { to: "link", link: candidate.link };
  return candidate.to === "private" ? { to: "private", queue: candidate.queue } : { to: "queue" };
}

/** Returns undefined if the plan gives the message to no consumer or link. */
export function getPlanRoute(plan: Plan): FifoRoute | undefined {
  if (plan.action === "park") return { to: "link", link: plan.link };
  if (plan.action !== "send") return undefined;
  const { target } = plan;
  if (target.to === "link") return { to: "link", link: target.link };
  if (target.to === "queue") return { to: "queue" };
  return target.to === "private" ? target : undefined;
}

const noReceiverReasons: readonly Reason[] = ["no-consumer", "already-visited", "ttl-spent"];

/** Whether the plan holds a message in the backlog because it can reach no consumer. */
export function hasNoReceiver({ action, reason }: Plan): boolean {
  return action === "hold" && noReceiverReasons.includes(reason);
}

/** Lists the routes that take a queue's messages now, or that a handover still waits for. */
export function listRoutesInUse({
  candidates,
  handover,
}: Pick<DestinationView, "candidates" | "handover">): FifoRoute[] {
  return [...candidates.map(toFifoRoute), ...(handover?.stages.flat() ?? [])];
}

export function describeRoute(route: FifoRoute, destination: DestinationKey): string {
  if (route.to === "link") return `link ${route.link}`;
  return route.to === "private"
    ? `private queue ${route.queue}`
    : `the SQS queue of ${destination}`;
}
