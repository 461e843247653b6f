// A command stops the old home's consumers for a move. Control starts them again, because the
// command may have been killed.

import { mapConcurrently } from "../../../batches.ts";
import { findHomedQueue, toQueueKey } from "../../../config/homes.ts";
import { maxHomeMoveMs } from "../../../config/standby-waits.ts";
import { toDestination } from "../../../destination/destination.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { StateStore, Stored } from "../../../model/state-store.ts";
import { isLeaseLive } from "../../../ownership/owner-lease.ts";
import {
  findRunningMove,
  type HomeMove,
  isMoveRunning,
  keepsConsumersStopped,
} from "../../../standby/promotion/home.ts";
import {
  getMovingOwner,
  isMovingOwner,
  type WaitingHead,
  waitingIdPrefix,
} from "../../../standby/waiting-heads.ts";
import type { ControlPorts } from "../../control-ports.ts";
import { disabledSourcesRow, ownerRows, pauseRows, waitingRows } from "../../state/rows.ts";

type Ports = Pick<ControlPorts, "stateStore" | "mappings">;

const minuteMs = 60_000;
/** After the decision, each tick renews the lease for this long. */
const renewedLeaseMs = 3 * minuteMs;
/** The command records a mapping, disables it, and takes the lease, all within this time. */
const maxStoppingMs = 2 * minuteMs;
const sweepIntervalMinutes = 60;
const maxSweptRows = 2_000;
const maxWriteAttempts = 3;

/** The tick's work. It makes no call in a network whose homes have no standby. */
export async function maintainHomes(
  ports: Ports,
  broker: BrokerRecord,
  now: number,
): Promise<void> {
  const { broker: self, homes = [] } = broker.config;
  if (broker.homeMoves) await enableFunctions(ports, broker, now);
  for (const move of broker.homeMoves ?? [])
    if (!isMoveRunning(broker, move)) await renewLeases(ports.stateStore, broker, move, now);
  if (Math.floor(now / minuteMs) % sweepIntervalMinutes !== 0) return;
  for (const queue of homes.filter(
    ({ home, standby }) => standby && [home, standby].includes(self),
  ))
    await sweepHeads(ports.stateStore, toQueueKey(queue), now);
}

/**
 * Whether the command has stopped the consumers of a running move. The lease lasts until every hidden
 * message should have appeared. The consumers then start again, and the move waits for them.
 */
export async function hasStoppedConsumers(
  stateStore: StateStore,
  { decision, queues = [] }: HomeMove,
  now: number,
): Promise<boolean> {
  for (const name of queues) {
    const lease = (await ownerRows(stateStore, toQueueKey({ name })).read("owner"))?.value;
    if (!isLeaseLive(lease, now) || lease.consumer !== getMovingOwner(decision)) return false;
  }
  return queues.length > 0;
}

/** Whether a queue's functions must stay disabled, because a move carries it or is about to. */
export async function mustStayStopped(
  stateStore: StateStore,
  broker: BrokerRecord,
  destination: string,
  now: number,
): Promise<boolean> {
  if (!keepsConsumersStopped(broker, destination)) return false;
  const queue = findHomedQueue(broker.config, toDestination(destination));
  const move = queue && findRunningMove(broker, queue);
  // The old home may be storing a decision for which it has read the lease just before its end.
  return !move || hasStoppedConsumers(stateStore, move, now - minuteMs / 2);
}

/** Whether no command has stopped the consumers, although a message waits for longer than the move. */
export async function isAbandoned(
  stateStore: StateStore,
  { stage, since, startedAt, queues = [] }: HomeMove,
  now: number,
): Promise<boolean> {
  if (stage !== "consuming" || now < since + maxStoppingMs) return false;
  for (const name of queues) {
    const heads = await listWaitingHeads(stateStore, toQueueKey({ name }));
    if (heads.some(({ value }) => value.dueAt > startedAt + maxHomeMoveMs)) return true;
  }
  return false;
}

/**
 * Disables the mappings that a move has recorded for a queue. A deployment may have enabled one
 * since the command was killed, and its function would keep hiding messages from the drains.
 */
export async function disableFunctionsAgain(
  { stateStore, mappings }: Ports,
  destination: string,
): Promise<void> {
  for (const source of (await disabledSourcesRow(stateStore).read())?.value.eventSources ?? [])
    if (source.movedAt !== undefined && source.destination === destination)
      await mappings.setEnabled(source.uuid, false);
}

/** Lets a queue's workers poll again, if a move holds its lease. */
export async function releaseLease(stateStore: StateStore, destination: string): Promise<void> {
  const rows = ownerRows(stateStore, destination);
  const stored = await rows.read("owner");
  if (stored && isMovingOwner(stored.value.consumer))
    await rows.tryWrite("owner", undefined, stored);
}

export function listWaitingHeads(
  stateStore: StateStore,
  destination: string,
): Promise<readonly Stored<WaitingHead>[]> {
  return stateStore.list("waiting", destination, { after: waitingIdPrefix });
}

/** Workers would return with a forced promotion, and take messages before the recovered ones. */
async function renewLeases(
  stateStore: StateStore,
  broker: BrokerRecord,
  { queues = [] }: HomeMove,
  now: number,
): Promise<void> {
  for (const key of queues.map((name) => toQueueKey({ name })))
    if (keepsConsumersStopped(broker, key))
      await ownerRows(stateStore, key).update("owner", maxWriteAttempts, (lease) =>
        lease && isMovingOwner(lease.consumer)
          ? { ...lease, until: now + renewedLeaseMs }
          : undefined,
      );
}

/** Enables only the mappings that a move has recorded. Those of a paused queue wait for its resume. */
async function enableFunctions(
  { stateStore, mappings }: Ports,
  broker: BrokerRecord,
  now: number,
): Promise<void> {
  const row = disabledSourcesRow(stateStore);
  for (const { uuid, destination, movedAt } of (await row.read())?.value.eventSources ?? []) {
    if (movedAt === undefined) continue;
    const isRecent = now < movedAt + maxStoppingMs;
    if (isRecent && keepsConsumersStopped(broker, destination)) continue;
    if (await mustStayStopped(stateStore, broker, destination, now)) continue;
    if (await pauseRows(stateStore).read(destination)) continue;
    if (!(await mappings.setEnabled(uuid, true)) || isRecent) continue;
    await row.update(maxWriteAttempts, (stored) => {
      const eventSources = stored?.eventSources ?? [];
      return {
        eventSources: eventSources.filter((each) => each.uuid !== uuid || each.movedAt !== movedAt),
      };
    });
  }
}

/** A consumer deletes a row when its message returns. A move or a purge can take the message away. */
async function sweepHeads(stateStore: StateStore, destination: string, now: number): Promise<void> {
  const rows = waitingRows(stateStore, destination);
  const due = (await listWaitingHeads(stateStore, destination)).filter(
    ({ value }) => value.dueAt < now,
  );
  await mapConcurrently(due.slice(0, maxSweptRows), 16, (stored) =>
    rows.tryWrite(stored.id, undefined, stored),
  );
}
