// A consumer's part in the move of a FIFO home. core/standby/waiting-heads.ts has the row.

import { ownerRows, waitingRows } from "../../core/broker/state/rows.ts";
import { findHomedQueue, toQueueKey } from "../../core/config/homes.ts";
import { maxHomeMoveMs, maxLeftoverMs } from "../../core/config/standby-waits.ts";
import { getDeduplicationId } from "../../core/delivery/claim-keys.ts";
import { isLeaseLive } from "../../core/ownership/owner-lease.ts";
import { findCarryingMove, findRunningMove } from "../../core/standby/promotion/home.ts";
import {
  getMovingOwner,
  minStoredWaitMs,
  waitingIdPrefix,
} from "../../core/standby/waiting-heads.ts";
import { withDeadline } from "../async/waiting.ts";
import type { Outcome } from "../handling/outcome.ts";
import type { Delivery } from "./redelivery.ts";

const maxWaitMs = 2_000;
const maxWriteAttempts = 2;

/** Whether the message's queue has a home that a promotion can move. */
export function canHomeMove({ context, message }: Delivery): boolean {
  return findHomedQueue(context.config, message.destination)?.standby !== undefined;
}

/** Best effort: without the row, a move waits for the message. Never rejects. */
export async function storeWait(
  delivery: Delivery,
  outcome: Outcome,
  receiptHandle: string | undefined,
  timeoutMs: number = maxWaitMs,
): Promise<void> {
  if (typeof outcome === "string" || outcome.later < minStoredWaitMs) return;
  if (!receiptHandle || !canHomeMove(delivery)) return;
  const { rows, id } = locate(delivery);
  const head = { dueAt: Date.now() + Math.min(outcome.later, maxLeftoverMs), receiptHandle };
  const written = rows.update(id, maxWriteAttempts, () => head).catch(() => false);
  await withDeadline(written, Math.min(timeoutMs, maxWaitMs), false);
}

/**
 * Returns the rest of a wait that a move has cut short. If the table does not answer, the message
 * runs early. Never rejects.
 *
 * @param isFirst No consumer can have had the message, unless a move has brought it within a minute.
 */
export async function resumeWait(
  delivery: Delivery,
  isFirst: boolean,
  timeoutMs: number = maxWaitMs,
): Promise<Outcome | undefined> {
  const mayHaveMoved = precedesCarriedMove(delivery) || (!isFirst && precedesMove(delivery));
  if (delivery.record.receiveCount === 1 && !mayHaveMoved) return undefined;
  const { rows, id } = locate(delivery);
  async function read(): Promise<Outcome | undefined> {
    const stored = await rows.read(id);
    if (!stored) return undefined;
    const later = stored.value.dueAt - Date.now();
    if (later > 0 && stored.value.isRevealed) return { later };
    await rows.tryWrite(id, undefined, stored);
    return undefined;
  }
  const rest = read().catch(() => undefined);
  return withDeadline(rest, Math.min(timeoutMs, maxWaitMs), undefined);
}

/** Lambda does not say when a disabled event source stops, so a function can still get a message. */
export function isBeingCarried({ context: { watch, config }, message }: Delivery): boolean {
  const queue = findHomedQueue(config, message.destination);
  return queue !== undefined && findCarryingMove(watch.latest, queue)?.from === config.broker;
}

/**
 * Whether a move relies on this broker's consumers being stopped. A deployment can enable a function
 * meanwhile. If that hid a message for long, the old home could decide on an older count, and the
 * group's later messages would pass it. Makes no call unless a move runs. Never rejects.
 */
export async function isStoppedByMove({ context, message }: Delivery): Promise<boolean> {
  const { watch, config, stateStore } = context;
  const queue = findHomedQueue(config, message.destination);
  const move = queue && findRunningMove(watch.latest, queue);
  if (!queue || move?.from !== config.broker) return false;
  const read = ownerRows(stateStore, toQueueKey(queue))
    .read("owner")
    .catch(() => undefined);
  const lease = (await withDeadline(read, maxWaitMs, undefined))?.value;
  return isLeaseLive(lease, Date.now()) && lease.consumer === getMovingOwner(move.decision);
}

function precedesCarriedMove({ context, message }: Delivery): boolean {
  return (context.watch.latest.promotions ?? []).some(
    ({ isCarried, acknowledgedAt = Infinity }) => isCarried && message.timestamp <= acknowledgedAt,
  );
}

/** A consumer may not know the decision yet, and a later decision replaces it. */
function precedesMove({ context, message }: Delivery): boolean {
  const { homeMoves = [] } = context.watch.latest;
  return homeMoves.some(({ startedAt }) => message.timestamp <= startedAt + maxHomeMoveMs);
}

function locate({ context, message }: Delivery) {
  const rows = waitingRows(context.stateStore, toQueueKey(message.destination));
  return { rows, id: waitingIdPrefix + getDeduplicationId(message) };
}
