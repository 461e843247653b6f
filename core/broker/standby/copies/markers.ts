// The cancellations that a caller could not write at a partner. They wait with the pending copies.

import { listPartners } from "../../../config/journals.ts";
import { maxPendingRetryMs } from "../../../config/standby-waits.ts";
import { getBackOffSeconds } from "../../../delivery/back-off.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import type { BrokerId } from "../../../ids.ts";
import type { TransportRecord } from "../../../message/message.ts";
import { decodePendingMarker, type PendingMarker } from "../../../standby/via-ingress-format.ts";
import type { DispatchPorts } from "../../dispatch-ports.ts";
import { describeError, reportFault } from "../../health/faults.ts";
import type { RecordOutcome } from "../../messages/outcome.ts";
import { retryPendingCopies } from "./pending.ts";
import type { CopyPorts } from "./ports.ts";

type Ports = CopyPorts & Pick<DispatchPorts, "views" | "cancellations" | "standbyMarkers">;

interface ReceivedMarker {
  readonly record: TransportRecord;
  readonly pending: PendingMarker;
}

/** Handles a batch of the queue of pending copies. A silent table does not hold up the copies. */
export async function retryPendingRecords(
  ports: Ports,
  records: readonly TransportRecord[],
): Promise<readonly RecordOutcome[]> {
  const copies: TransportRecord[] = [];
  const markers: ReceivedMarker[] = [];
  for (const record of records) {
    const pending = decodePendingMarker(record);
    if (pending) markers.push({ record, pending });
    else copies.push(record);
  }
  const outcomes = await Promise.all([
    retryPendingCopies(ports, copies),
    retryMarkers(ports, markers),
  ]);
  return outcomes.flat();
}

/**
 * Retries each record until its partner has the marker, or leaves the configuration. A batch
 * reports once for each partner, because all reports read the same row.
 */
async function retryMarkers(
  ports: Ports,
  markers: readonly ReceivedMarker[],
): Promise<readonly RecordOutcome[]> {
  const errors = new Map<BrokerId, string>();
  const outcomes = await Promise.all(
    markers.map(async ({ record: { ref, receiveCount }, pending }): Promise<RecordOutcome> => {
      try {
        await copyMarker(ports, pending);
        return { ref, action: "delete", steps: [] };
      } catch (error) {
        errors.set(pending.partner, describeError(error));
        const delaySeconds = Math.min(maxPendingRetryMs / 1_000, getBackOffSeconds(receiveCount));
        return { ref, action: "retry", delaySeconds, steps: [] };
      }
    }),
  );
  for (const [partner, error] of errors) {
    const what = `cannot tell broker ${partner} of cancelled messages, and keeps retrying`;
    const fault = { id: `cancellations|${partner}`, what, resource: partner, error };
    await reportFault(ports.stateStore, fault, ports.standby.clock());
  }
  return outcomes;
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
