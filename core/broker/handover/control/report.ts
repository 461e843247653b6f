import { toDestinationKey } from "../../../destination/destination.ts";
import type { FifoRoute, FormerRoute } from "../../../routing/handover.ts";
import type { DestinationView } from "../../../routing/view.ts";
import type { ControlPorts } from "../../control/shared/types.ts";
import { clearFault, reportFault } from "../../health/faults.ts";
import { reportOrderAtRisk } from "../risks.ts";
import { describeRoute } from "../rules/routes.ts";
import { getRouteKey } from "../rules/stages.ts";

type ReportPorts = Pick<ControlPorts, "stateStore">;
type ReportedView = Pick<DestinationView, "destination">;

/** Shows in `status` that a FIFO queue's messages wait for a route that makes no progress. */
export async function reportStalled(
  { stateStore }: ReportPorts,
  view: DestinationView,
  route: FormerRoute,
  now: number,
): Promise<void> {
  const key = toDestinationKey(view.destination);
  const report = {
    id: getStallId(view, route),
    what: `holds the messages of ${key} until their former consumer has finished`,
    resource: describeRoute(route, key),
    error: `${describeRemaining(route)}. Check that consumer, and the links to it`,
    orderOf: key,
    since: route.progressAt ?? now,
  };
  await reportFault(stateStore, report, now);
}

export function reportResumed(
  { stateStore }: ReportPorts,
  view: DestinationView,
  route: FormerRoute,
): Promise<void> {
  return clearFault(stateStore, getStallId(view, route));
}

export async function reportAbandoned(
  ports: ReportPorts,
  view: DestinationView,
  route: FormerRoute,
  now: number,
): Promise<void> {
  const cause = `The broker stopped waiting for the former consumer. ${describeRemaining(route)}`;
  await reportOrderAtRisk(ports, view, route, cause, now);
  await reportResumed(ports, view, route);
}

export function reportEarlyReaders(
  ports: ReportPorts,
  view: ReportedView,
  now: number,
): Promise<void> {
  const cause =
    "A consumer without a private queue started while the backlog was waiting for earlier " +
    "messages. To prevent this, set exclusive or prefetchSize on that consumer";
  return reportOrderAtRisk(ports, view, { to: "queue" }, cause, now);
}

export function reportMixedBacklog(
  ports: ReportPorts,
  view: ReportedView,
  now: number,
): Promise<void> {
  const cause =
    "After a failure, dispatch repeated a send to the backlog while the consumers changed";
  return reportOrderAtRisk(ports, view, { to: "queue" }, cause, now);
}

export function reportPassedBacklog(
  ports: ReportPorts,
  view: ReportedView,
  route: FifoRoute,
  now: number,
): Promise<void> {
  const cause =
    "After a failure, dispatch repeated a send to a former consumer during a handover, while " +
    "the backlog may have had earlier messages";
  return reportOrderAtRisk(ports, view, route, cause, now);
}

export function reportLateDrain(
  ports: ReportPorts,
  view: ReportedView,
  route: FifoRoute,
  now: number,
): Promise<void> {
  const cause =
    "After a failure, a drain repeated a send over a link whose earlier messages may have been " +
    "replayed";
  return reportOrderAtRisk(ports, view, route, cause, now);
}

/** The parked messages reach the peer's new consumer before the returned ones can follow. */
export function reportParkedBeforeReturns(
  ports: ReportPorts,
  view: ReportedView,
  route: FifoRoute,
  now: number,
): Promise<void> {
  const cause =
    "Messages were parked for a link while its peer returned earlier ones, and the peer now has " +
    "a consumer again";
  return reportOrderAtRisk(ports, view, route, cause, now);
}

function getStallId({ destination }: DestinationView, route: FormerRoute): string {
  return `handover|${toDestinationKey(destination)}|${getRouteKey(route)}`;
}

function describeRemaining({ remaining }: FormerRoute): string {
  return remaining === undefined
    ? "The peer has not said how many earlier messages remain"
    : `Earlier messages remain (${remaining})`;
}
