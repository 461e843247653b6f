// Decides whether a received message may reach its handler, for every kind of consumer.

import { holdDelayMs } from "../../core/config/standby-waits.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { isExpired } from "../../core/routing/expiry.ts";
import type { Outcome } from "../handling/outcome.ts";
import type { CheckOptions } from "../standby/fence.ts";
import {
  type Delivery,
  deadLetterExpired,
  findQuickRetry,
  type RedrivePolicyReader,
  saveReceives,
} from "./redelivery.ts";
import { returnToDemoted } from "./reports.ts";
import { deadLetterUnacknowledged, isLastChance } from "./retention.ts";
import { isBeingCarried, isStoppedByMove } from "./waiting-head.ts";

export interface FenceRules extends CheckOptions {
  /**
   * A function cannot stop receiving, so it returns a FIFO message once that is safe for its order.
   * Other consumers leave the message in its queue for the broker.
   */
  readonly returnsFifo?: boolean;
  readonly readRedrivePolicy: RedrivePolicyReader;
}

interface AdmissionRules {
  /** `false` for a message that has already left SQS. */
  readonly fence: FenceRules | false;
  /** Whether to dead-letter a message that SQS may delete before its next delivery. */
  readonly guardsRetention: boolean;
  /** Counts the delivery, as `Attempt.begin` does. */
  count(): Promise<Outcome | undefined>;
}

/** Why no handler gets a message. */
export interface Refusal {
  readonly reason: "fenced" | "expired" | "exhausted";
  /** After `acknowledge`, the caller must delete the message. Otherwise it stays in its queue. */
  readonly outcome: Outcome;
}

/**
 * Returns `undefined` if the handler may have the message. The fence comes first, because the standby
 * decides the fate of a message that it has taken over. The count comes last, so that a held
 * message uses no retry.
 *
 * Crash window: if the consumer dies before its delete, the broker gets a refused message twice.
 */
export async function admit(
  delivery: Delivery,
  rules: AdmissionRules,
): Promise<Refusal | undefined> {
  const fenced = rules.fence && (await applyFence(delivery, rules.fence));
  if (fenced) return fenced;
  if (isExpired(delivery.message, Date.now()))
    return { reason: "expired", outcome: await deadLetterExpired(delivery) };
  const outcome = await (rules.guardsRetention && isLastChance(delivery)
    ? deadLetterUnacknowledged(delivery)
    : rules.count());
  return outcome && { reason: "exhausted", outcome };
}

/** Holds a message in its queue, or returns it to its broker, if the standby may have taken over. */
export async function applyFence(
  delivery: Delivery,
  rules: FenceRules,
): Promise<Refusal | undefined> {
  const { context, record, message } = delivery;
  const demotion = await context.standby?.fence.check(message, record, rules);
  const isMoving =
    isBeingCarried(delivery) || (rules.returnsFifo && (await isStoppedByMove(delivery)));
  const hold = isMoving ? { later: holdDelayMs } : demotion;
  if (!hold) return undefined;
  if ("later" in hold)
    return {
      reason: "fenced",
      outcome: await saveReceives(delivery, hold, rules.readRedrivePolicy),
    };
  const mayReturn = rules.returnsFifo || !isFifo(message.destination);
  if (!mayReturn) return { reason: "fenced", outcome: "retry" };
  if (await returnToDemoted(context, record, message, hold))
    return { reason: "fenced", outcome: "acknowledge" };
  // If the standby fails during its recovery, a reversal must not find the group hidden for long.
  const isQuick =
    isFifo(message.destination) && !rules.sqsCounts && !hold.isPlanned && !hold.isReplayed;
  const quickRetry = isQuick && (await findQuickRetry(delivery, rules.readRedrivePolicy));
  return { reason: "fenced", outcome: quickRetry || "retry" };
}
