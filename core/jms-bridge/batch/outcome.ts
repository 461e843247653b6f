import { getBackOffSeconds } from "../../delivery/back-off.ts";
import type { QosResult } from "../../delivery/quality-of-service.ts";
import { type BridgeCounters, zeroCounters } from "../state.ts";
import type { BridgeDelivery } from "./deliver.ts";
import type { BridgePlan } from "./ports.ts";

/** What a JMS bridge did with one record. Its verdict names a log line and a metric. */
export interface TransferOutcome {
  /** Identifies the SQS record within its batch. */
  readonly ref: string;
  readonly messageId: string;
  /**
   * Besides `dropped` and `dead-lettered`:
   * - `handed-over`: the target accepted it.
   * - `parked`: stored in the undelivered queue until the target recovers.
   * - `retry`: left for SQS to redeliver.
   * - `diverted`: sent to the queue for messages that do not match the selector.
   * - `lost`: AT_MOST_ONCE deleted it, and the send then failed or is in doubt.
   */
  readonly verdict:
    | "handed-over"
    | "parked"
    | "dead-lettered"
    | "dropped"
    | "retry"
    | "diverted"
    | "lost";
  /**
   * `in-progress`: another handler may be sending the message. `target-refused`: the send certainly
   * failed. `target-silent`: it may have succeeded, as after a timeout. `not-subscribed`: it was
   * published while a non-durable bridge was stopped. `behind-group`: an earlier message of its
   * FIFO group was not delivered.
   */
  readonly reason?:
    | "duplicate"
    | "in-progress"
    | "echo"
    | "unmatched"
    | "not-subscribed"
    | "not-running"
    | "behind-group"
    | "out-of-time"
    | "undecodable"
    | "too-large"
    | "target-refused"
    | "target-silent";
  readonly why?: string;
  /** An earlier handler did not finish this message, so the target may have a duplicate. */
  readonly redelivered?: true;
  /** The message was sent, but the audit could not record that. */
  readonly unsettled?: true;
  /** How many attributes did not fit beside the `SpanMQ` attribute and travel inside it. */
  readonly attributeOverflow?: number;
  /** Seconds until SQS redelivers the record. Absent if the record can be deleted. */
  readonly delaySeconds?: number;
}

const verdictByPlan = {
  target: "handed-over",
  undelivered: "parked",
  "dead-letters": "dead-lettered",
  unmatched: "diverted",
} as const;

/** @param receiveLimit The `maxReceiveCount` of the record's queue, or 0 if it is unknown. */
export function toTransferOutcome(
  result: QosResult<BridgePlan, BridgeDelivery>,
  receiveLimit: number,
): TransferOutcome {
  const { record, messageId, plan, deadLetterReason, attributeOverflow = 0 } = result.delivery;
  const ids = { ref: record.ref, messageId };
  switch (result.outcome) {
    case "delivered":
      return {
        ...ids,
        verdict: verdictByPlan[plan],
        ...(plan === "dead-letters" && deadLetterReason),
        ...(plan === "unmatched" && { reason: plan }),
        ...(attributeOverflow > 0 && { attributeOverflow }),
        ...(result.takenOver && { redelivered: true }),
        ...(!result.settled && { unsettled: true }),
      };
    case "duplicate":
      return toDropped(result.delivery, "duplicate");
    case "in-progress":
      return toRetry(result.delivery, "in-progress", Math.ceil(result.retryAfterMs / 1_000));
    case "lost":
      return { ...ids, verdict: "lost", ...describeFailure(result) };
    case "retry":
      return {
        ...ids,
        verdict: "retry",
        ...describeFailure(result),
        delaySeconds: getBackOffSeconds(record.receiveCount, receiveLimit),
      };
    default:
      return result satisfies never;
  }
}

type Subject = Pick<BridgeDelivery, "record" | "messageId">;
type Reason = NonNullable<TransferOutcome["reason"]>;

export function toDropped({ record, messageId }: Subject, reason: Reason): TransferOutcome {
  return { ref: record.ref, messageId, verdict: "dropped", reason };
}

export function toRetry(
  { record, messageId }: Subject,
  reason: Reason,
  delaySeconds: number,
): TransferOutcome {
  return { ref: record.ref, messageId, verdict: "retry", reason, delaySeconds };
}

function describeFailure({
  sendResult,
}: Extract<QosResult<BridgePlan, BridgeDelivery>, { readonly outcome: "lost" | "retry" }>) {
  if (sendResult.status === "accepted") return {};
  return {
    reason: sendResult.status === "rejected" ? "target-refused" : "target-silent",
    why: sendResult.why,
  } as const;
}

type Counter = keyof BridgeCounters;

const counterByVerdict: Partial<Record<TransferOutcome["verdict"], Counter>> = {
  "handed-over": "messageCount",
  parked: "abortedMessageCount",
  retry: "abortedMessageCount",
  "dead-lettered": "deadLetterCount",
  lost: "lostCount",
};

const counterByReason: Partial<Record<Reason, Counter>> = {
  duplicate: "duplicateCount",
  echo: "echoCount",
  unmatched: "unmatchedCount",
};

/** An outcome can count twice, for example as a dead letter and as an echo. */
export function countOutcomes(outcomes: readonly TransferOutcome[]): BridgeCounters {
  const counts = { ...zeroCounters };
  for (const { verdict, reason } of outcomes) {
    for (const counter of [counterByVerdict[verdict], reason && counterByReason[reason]])
      if (counter) counts[counter] += 1;
  }
  return counts;
}
