// The cancellations that a caller could not write at a partner. They wait with the pending copies.

import { listPartners } from "../../../config/journals.ts";
import { maxPendingRetryMs } from "../../../config/standby-waits.ts";
import { getBackOffSeconds } from "../../../delivery/back-off.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import type { TransportRecord } from "../../../message/message.ts";
import { decodePendingMarker, type PendingMarker } from "../../../standby/via-ingress-format.ts";
import type { DispatchPorts } from "../../dispatch-ports.ts";
import { describeError, reportFault } from "../../health/faults.ts";
import type { RecordOutcome } from "../../messages/outcome.ts";
import { retryPendingCopies } from "./pending.ts";
import type { CopyPorts } from "./ports.ts";

type Ports = CopyPorts & Pick<DispatchPorts, "views" | "cancellations" | "standbyMarkers">;

/** Handles a batch of the queue of pending copies. A silent table does not hold up the copies. */
export async function retryPendingRecords(
  ports: Ports,
  records: readonly TransportRecord[],
): Promise<readonly RecordOutcome[]> {
  const copies: TransportRecord[] = [];
  const markers: Promise<RecordOutcome>[] = [];
  for (const record of records) {
    const pending = decodePendingMarker(record);
    if (pending) markers.push(retryMarker(ports, record, pending));
    else copies.push(record);
  }
  return (await Promise.all([retryPendingCopies(ports, copies), ...markers])).flat();
}

/** Retries the record until its partner has the marker, or leaves the configuration. */
async function retryMarker(
  ports: Ports,
  { ref, receiveCount }: TransportRecord,
  pending: PendingMarker,
): Promise<RecordOutcome> {
  try {
    await copyMarker(ports, pending);
    return { ref, action: "delete", steps: [] };
  } catch (error) {
    const { partner } = pending;
    const fault = {
      id: `cancellations|${partner}`,
      what: `cannot tell broker ${partner} of cancelled messages, and keeps retrying`,
      resource: partner,
      error: describeError(error),
    };
    await reportFault(ports.stateStore, fault, ports.standby.clock());
    const delaySeconds = Math.min(maxPendingRetryMs / 1_000, getBackOffSeconds(receiveCount));
    return { ref, action: "retry", delaySeconds, steps: [] };
  }
}

/**
 * Copies this broker's marker with its original time, because a later time would cancel a message
 * that was scheduled again. Without a marker it does nothing, so a record alone cancels no message.
 */
async function copyMarker(
  { views, cancellations, standbyMarkers }: Ports,
  { partner, id, destination }: PendingMarker,
): Promise<void> {
  if (!listPartners((await views.broker()).config, destination).includes(partner)) return;
  const key = toDestinationKey(destination);
  const marker = (await cancellations.read(destination, id)).find(
    (each) => each.destination && toDestinationKey(each.destination) === key,
  );
  if (marker) await standbyMarkers?.(partner).write(marker);
}
