// Decides which of the copies that clients write a standby recovers. Every consumer has permission
// to write them, so a standby trusts them only for a destination in `sync` mode.
//
// The client's copy is the only copy of a direct send. A primary therefore allows direct sends only
// after its standby confirms that the queue is in `sync` mode.

import type { BrokerConfig } from "../../../config/broker-config.ts";
import { hasSyncStandby } from "../../../config/standby.ts";
import type { Destination } from "../../../destination/destination.ts";
import type { BrokerId } from "../../../ids.ts";
import type { Hello } from "../../../message/hello.ts";
import type { HelloRecord, SyncConfirmation } from "../../../model/records.ts";
import { getExpiryTime, type QueueIndex } from "../../../standby/layout.ts";
import { helloRows } from "../../state/rows.ts";
import type { StandbyContext } from "./ports.ts";

/**
 * Returns the primary's direct queues that are in `sync` mode at this standby, and the
 * confirmations to store before the reply. A confirmation is kept for as long as a copy is kept,
 * even if a later deployment changes the mode.
 */
export function confirmSyncQueues(
  config: BrokerConfig,
  { from, directQueues = [] }: Hello,
  stored: HelloRecord | undefined,
  now: number,
): { readonly syncQueues: string[]; readonly confirmations: SyncConfirmation[] } {
  const syncQueues = directQueues.filter((name) =>
    hasSyncStandby(config, from, { kind: "queue", name }),
  );
  const earlier = (stored?.confirmations ?? []).filter(
    ({ queue, at }) => !syncQueues.includes(queue) && at >= getExpiryTime(now),
  );
  const renewed = syncQueues.map((queue) => ({ queue, at: now }));
  return { syncQueues, confirmations: [...earlier, ...renewed] };
}

/** Returns whether the destination is in `sync` mode, or was within the retention of a copy. */
export async function acceptsClientCopies(
  { broker, clock, stateStore }: StandbyContext,
  primary: BrokerId,
  destination: Destination,
  index: QueueIndex | undefined,
): Promise<boolean> {
  const expiryTime = getExpiryTime(clock());
  const wasSync = (index?.syncAt ?? 0) >= expiryTime;
  if (wasSync || hasSyncStandby(broker.config, primary, destination)) return true;
  if (destination.kind !== "queue" || !index?.pages.some(({ hasClientCopies }) => hasClientCopies))
    return false;
  return (await helloRows(stateStore).list())
    .flatMap(({ value }) => (value.hello.from === primary && value.confirmations) || [])
    .some(({ queue, at }) => queue === destination.name && at >= expiryTime);
}
