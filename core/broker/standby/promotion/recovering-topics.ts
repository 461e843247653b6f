import { findStandby } from "../../../config/standby.ts";
import { viewPropagationMs } from "../../../config/timing.ts";
import { isFifo } from "../../../destination/fifo.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { StateStore } from "../../../ports/state.ts";
import type { DestinationView } from "../../../routing/view.ts";
import { isRunning } from "../../../standby/jobs.ts";
import { jobRows } from "../../state/rows.ts";

/** A subscription that cannot be recovered must not stop the topic's other subscribers for good. */
const maxWaitMs = 30 * 60_000;

/**
 * Returns the FIFO topics whose subscriptions a promotion is still recovering. Their new messages
 * wait in the feed. It reads the jobs only soon after a promotion or a change of the view.
 */
export async function findRecoveringTopics(
  stateStore: StateStore,
  views: readonly DestinationView[],
  { config, promotions = [] }: BrokerRecord,
  now: number,
): Promise<readonly DestinationView[]> {
  const isRecent = (epoch = -Infinity): boolean => now < epoch + maxWaitMs;
  const wasPromoted = promotions.some(({ to, epoch }) => to === config.broker && isRecent(epoch));
  const candidates = views
    .filter(({ destination }) => isFifo(destination))
    .filter(({ choosy }) => choosy?.some(({ madeAt }) => madeAt !== undefined))
    // A view can show a recovered subscription before the cached record shows its promotion.
    .filter(({ changedAt }) => wasPromoted || now < changedAt + viewPropagationMs);
  if (candidates.length === 0) return [];
  const primaries = (await jobRows(stateStore).list())
    .filter(({ value: job }) => isRunning(job) && isRecent(job.state?.epoch))
    .map(({ value: job }) => job.request.from);
  return candidates.filter(({ destination }) =>
    primaries.some((from) => findStandby(config, from, destination)?.broker === config.broker),
  );
}
