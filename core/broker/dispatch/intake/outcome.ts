import { getBackOffSeconds, getFifoBackOffSeconds } from "../../../delivery/back-off.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import type { LinkId } from "../../../ids.ts";
import type { Arrival } from "../../../message/decode/arrival.ts";
import type { TransportRecord } from "../../../message/message.ts";
import type { SendResult } from "../../../ports/send.ts";
import type { MessageDeliveryResult, PlannedMessage } from "../shared/types.ts";
import { type Step, toSteps } from "./steps.ts";

/** The result of dispatching one SQS record. */
export interface RecordOutcome {
  readonly ref: string;
  /** `done`: delete the record. `again`: let SQS redeliver it after `seconds`. */
  readonly ends: { readonly is: "done" } | { readonly is: "again"; readonly seconds: number };
  readonly messageId?: string;
  /** The link that the message arrived over. */
  readonly cameBy?: LinkId;
  /**
   * What happened, for logs and metrics. The verdict `given-back` means left for SQS to redeliver.
   */
  readonly steps: readonly Step[];
  /** For a pack: the outcome of each of its messages. */
  readonly unpacked?: readonly RecordOutcome[];
}

/** A handover is no failure, and its messages should move soon after it ends. */
const maxHandoverRetrySeconds = 10;

/** Combines a record's results. If any step needs a retry, the whole record is redelivered. */
export function toRecordOutcome(
  arrival: Arrival,
  results: readonly (PlannedMessage | MessageDeliveryResult)[],
  sendResult: SendResult | undefined,
  receiveCount: number,
): RecordOutcome {
  const { ref } = arrival;
  const steps = toSteps(arrival, results, sendResult);
  const ends: RecordOutcome["ends"] = steps.some(needsRetry)
    ? { is: "again", seconds: getRetryDelaySeconds(steps, receiveCount) }
    : { is: "done" };
  if (arrival.arrival !== "message") return { ref, ends, steps };
  const { message, cameBy } = arrival;
  return { ref, ends, messageId: message.id, ...(cameBy && { cameBy }), steps };
}

/** Retries a whole pack if one of its messages needs it. The audit then drops the finished ones. */
export function toPackOutcome(
  { ref }: TransportRecord,
  unpacked: readonly RecordOutcome[],
): RecordOutcome {
  const { ends = { is: "done" } } = unpacked.find(({ ends }) => ends.is === "again") ?? {};
  return { ref, ends, steps: unpacked.flatMap(({ steps }) => steps), unpacked };
}

/** Retries an unprocessed record together with the earlier record that blocks its FIFO group. */
export function retryBehindGroup({ ref }: TransportRecord, { ends }: RecordOutcome): RecordOutcome {
  return {
    ref,
    ends,
    steps: [{ verdict: "given-back", reason: "behind-its-group" }],
  };
}

/** Retries an unprocessed record at once, because this invocation is about to time out. */
export function retryOutOfTime({ ref }: TransportRecord): RecordOutcome {
  return {
    ref,
    ends: { is: "again", seconds: 0 },
    steps: [{ verdict: "given-back", reason: "out-of-time" }],
  };
}

/**
 * Handles a record that SQS delivered twice in one batch. Lambda identifies failed records by
 * message id, so the repeat must end the same way as the first.
 */
export function toRepeatedRecordOutcome({ unpacked: _, ...first }: RecordOutcome): RecordOutcome {
  return {
    ...first,
    steps: [{ verdict: first.ends.is === "done" ? "dropped" : "given-back", reason: "duplicate" }],
  };
}

function needsRetry({ verdict }: Step): boolean {
  return verdict === "given-back";
}

/** Returns the longest delay that any failed step needs. */
function getRetryDelaySeconds(steps: readonly Step[], receiveCount: number): number {
  return Math.max(
    ...steps.filter(needsRetry).map((step) => step.seconds ?? getStepBackOff(step, receiveCount)),
  );
}

function getStepBackOff({ reason, destination = "" }: Step, receiveCount: number): number {
  if (!isFifoName(destination)) return getBackOffSeconds(receiveCount);
  const seconds = getFifoBackOffSeconds(receiveCount);
  return reason === "handover" ? Math.min(seconds, maxHandoverRetrySeconds) : seconds;
}
