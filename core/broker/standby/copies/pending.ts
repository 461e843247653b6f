import { listWrittenJournals } from "../../../config/standby.ts";
import { maxPendingRetryMs, retryCooldownMs } from "../../../config/standby-waits.ts";
import { getBackOffSeconds } from "../../../delivery/back-off.ts";
import type { BrokerId } from "../../../ids.ts";
import type { TransportRecord } from "../../../message/message.ts";
import type { ViewReader } from "../../../model/state-store.ts";
import { decodePending, type PendingRecord } from "../../../standby/pending-format.ts";
import { clearFault, reportFault } from "../../health/faults.ts";
import type { RecordOutcome } from "../../messages/outcome.ts";
import { sendThroughBreaker } from "./breaker.ts";
import type { CopyPorts } from "./ports.ts";

type ReceivedRecord = PendingRecord & { readonly ref: string };

/** The fourth receive comes after 14 seconds, when no cached configuration is older than a record. */
const maxReceivesWithoutJournal = 3;

/**
 * Sends pending copies and receipts to their standbys. A record is retried until its standby accepts
 * it or leaves the configuration.
 *
 * SQS deletes a record after 14 days, and no waiting message loses its protection by that. SQS
 * would delete the message as soon, unless the broker resends it, which makes a new copy.
 */
export async function retryPendingCopies(
  ports: CopyPorts & { readonly views: ViewReader },
  records: readonly TransportRecord[],
): Promise<readonly RecordOutcome[]> {
  const journals = listWrittenJournals((await ports.views.broker()).config);
  const hasJournal = ({ primary, standby }: PendingRecord): boolean =>
    journals.some((journal) => journal.primary === primary && journal.standby === standby);
  const toSend: ReceivedRecord[] = [];
  const toRetry = new Set<string>();
  for (const record of records) {
    const pending = decodePending(record);
    if (!pending) ports.standby.metrics.failed(1);
    else if (hasJournal(pending)) toSend.push({ ...pending, ref: record.ref });
    else if (record.receiveCount <= maxReceivesWithoutJournal) toRetry.add(record.ref);
  }
  await Promise.all(
    [...Map.groupBy(toSend, ({ standby }) => standby)].map(async ([standby, group]) => {
      for (const { ref } of await sendToStandby(ports, standby, group)) toRetry.add(ref);
    }),
  );
  return records.map(({ ref, receiveCount }): RecordOutcome => {
    if (!toRetry.has(ref)) return { ref, action: "delete", steps: [] };
    const delaySeconds = Math.min(maxPendingRetryMs / 1_000, getBackOffSeconds(receiveCount));
    return { ref, action: "retry", delaySeconds, steps: [] };
  });
}

/** Reports the lag and any failure, and returns the records that the standby did not accept. */
async function sendToStandby(
  { standby: ports, stateStore }: CopyPorts,
  standby: BrokerId,
  records: readonly ReceivedRecord[],
): Promise<readonly ReceivedRecord[]> {
  const failure = ports.breakers.get(standby);
  const cooldownMs = failure?.isRepeated ? retryCooldownMs : 0;
  const errors = await sendThroughBreaker(ports, records, cooldownMs);
  const now = ports.clock();
  ports.metrics.lagged(now - Math.min(...records.map(({ arrivedAt }) => arrivedAt)));

  const id = `standby|${standby}`;
  const error = errors.find((why) => why !== undefined);
  if (error !== undefined) {
    const what = `cannot send copies to standby ${standby}, and keeps retrying`;
    await reportFault(stateStore, { id, what, resource: standby, error }, now);
  } else if (failure) await clearFault(stateStore, id);
  return records.filter((_, index) => errors[index] !== undefined);
}
