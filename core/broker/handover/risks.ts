import { toDestinationKey } from "../../destination/destination.ts";
import type { StateStore } from "../../ports/state.ts";
import type { FifoRoute } from "../../routing/handover.ts";
import type { DestinationView } from "../../routing/view.ts";
import { reportFault } from "../health/faults.ts";
import { describeRoute } from "./rules/routes.ts";

/** Nothing repeats this report, so it stays long enough for an alarm and an operator to see it. */
const showOrderAtRiskMs = 900_000;

/**
 * Shows in `status` and `why` that a FIFO queue's messages may have overtaken each other. Throws if
 * the report is not stored, because the caller must not move on from what it has seen.
 */
export async function reportOrderAtRisk(
  { stateStore }: { readonly stateStore: StateStore },
  { destination }: Pick<DestinationView, "destination">,
  route: FifoRoute,
  cause: string,
  now: number,
): Promise<void> {
  const key = toDestinationKey(destination);
  const report = {
    id: `handover-abandoned|${key}`,
    what: `cannot keep the order of ${key}`,
    resource: describeRoute(route, key),
    error: `${cause}. Later messages of a group can overtake earlier ones`,
    orderOf: key,
    graceMs: 0,
    retryInMs: showOrderAtRiskMs,
  };
  if (await reportFault(stateStore, report, now)) return;
  throw new Error(`could not record in the state table that the broker ${report.what}: ${cause}`);
}
