import type { DeliverySendResult } from "../../delivery/progress.ts";
import { getFailureReason } from "../../delivery/rejection.ts";
import { type DestinationKey, toDestinationKey } from "../../destination/destination.ts";
import type { FlowCause } from "../../explain/cause.ts";
import type { Arrival } from "../../message/decode/arrival.ts";
import { countOverflow } from "../../message/encode/attribute-layout.ts";
import type { SendResult } from "../../ports/send.ts";
import type { Plan, Reason, Target } from "../../routing/plan.ts";
import { getIntendedTarget, getPlanTarget } from "./requests.ts";
import type { FanOutPart, MessageDeliveryResult, PlannedMessage } from "./types.ts";

/** One thing that dispatch did with a record. Fields and values appear in logs and metrics. */
export interface Step {
  /**
   * Besides `dropped` and `dead-lettered`:
   * - `handed-over`: sent to its target.
   * - `rested`: held in the destination's queue until it can be routed.
   * - `parked`: stored in a link's undelivered queue.
   * - `set-aside`: stored until its local target accepts sends again.
   * - `scheduled`: kept until its delivery time.
   * - `retry`: left for SQS to redeliver.
   * - `passed-on`: a link probe was passed to control, or an SNS subscription was confirmed.
   */
  readonly verdict:
    | "handed-over"
    | "rested"
    | "parked"
    | "set-aside"
    | "scheduled"
    | "dropped"
    | "dead-lettered"
    | "retry"
    | "passed-on";
  readonly reason:
    | Reason
    | "probe"
    | "confirmation"
    | "copy-failed"
    | "delayed"
    | "stored"
    | "cancelled"
    | "schedule-failed";
  readonly destination?: DestinationKey;
  /**
   * A link id, a dead-letter destination, or one of `queue`, `private`, `client-queue` (a topic
   * subscriber's queue), `topic`, `ingress`, `undelivered` and `dead-letters`.
   */
  readonly target?: string;
  /** The number of targets, if this step stands for more than one. */
  readonly targets?: number;
  /**
   * An earlier handler began this send and recorded no result, so the target may have a duplicate.
   */
  readonly redelivered?: true;
  /** The message was sent, but the audit table could not record that. */
  readonly unsettled?: true;
  /** The redelivery delay, if a specific one is needed. */
  readonly seconds?: number;
  /** For a message that no consumer got: the selectors that could not be evaluated on it. */
  readonly failing?: readonly string[];
  /** For a message that waits or that no consumer gets: why, and what to change. */
  readonly causes?: readonly FlowCause[];
  /** How many attributes did not fit beside the SpanMQ header attribute and travel inside it. */
  readonly attributeOverflow?: number;
  /** A dropped copy of a topic message, which a broker sent on after receiving it from another. */
  readonly isEcho?: true;
  /** Only the feed's copy of a published message was dropped, so no metric counts it. */
  readonly isLeftToSns?: true;
  /** The error text. */
  readonly why?: string | undefined;
}

/** Describes what happened to one record. `toRecordOutcome` explains the parameters. */
export function toSteps(
  arrival: Arrival,
  results: readonly (PlannedMessage | MessageDeliveryResult)[],
  sendResult: SendResult | undefined,
): Step[] {
  switch (arrival.arrival) {
    case "message":
      return results.flatMap((result) =>
        "outcome" in result && result.parts
          ? toFanOutSteps(result, result.parts)
          : [markEcho(toMessageStep(result), arrival.message)],
      );
    case "probe":
      return [{ verdict: "passed-on", reason: "probe" }];
    case "confirmation":
      return sendResult && sendResult.status !== "accepted"
        ? [toRetryStep("confirmation", { why: sendResult.why })]
        : [{ verdict: "passed-on", reason: "confirmation" }];
    case "unknown-key": {
      const why = `signed with key ${arrival.kid}, which the peer has not announced yet`;
      return [toRetryStep("unknown-key", { why })];
    }
    case "undecodable":
      return [
        sendResult?.status === "accepted"
          ? { verdict: "dead-lettered", reason: "undecodable", why: arrival.why }
          : toRetryStep("undecodable", { why: arrival.why }),
      ];
    default:
      return arrival satisfies never;
  }
}

export function toRetryStep(
  reason: Step["reason"],
  details?: Omit<Step, "verdict" | "reason">,
): Step {
  return { verdict: "retry", reason, ...details };
}

const echoReasons: readonly Step["reason"][] = ["echo", "ttl-spent", "duplicate"];

function markEcho(step: Step, { destination, brokerPath }: PlannedMessage["message"]): Step {
  const isForwarded = destination.kind === "topic" && brokerPath.length > 1;
  const isEcho = isForwarded && step.verdict === "dropped" && echoReasons.includes(step.reason);
  return isEcho ? { ...step, isEcho } : step;
}

function toMessageStep(result: PlannedMessage | MessageDeliveryResult): Step {
  if (!("outcome" in result)) return toPlanStep(result);
  const { delivery } = result;
  const destination = toDestinationKey(delivery.message.destination);
  switch (result.outcome) {
    case "delivered":
      return { ...toPlanStep(delivery), ...getAuditFlags(result) };
    case "duplicate":
      return { verdict: "dropped", reason: "duplicate", destination };
    case "in-progress":
      return toRetryStep("in-progress", {
        destination,
        seconds: Math.ceil(result.retryAfterMs / 1_000),
      });
    case "retry":
      return toFailedSendStep(delivery, result.sendResult);
    default:
      return result satisfies never;
  }
}

/**
 * Returns a step per subscriber and merges identical steps. If one send failed, the record is
 * redelivered for the remaining subscribers only.
 */
function toFanOutSteps(result: MessageDeliveryResult, parts: readonly FanOutPart[]): Step[] {
  const gone: Step = {
    verdict: "dropped",
    reason: "subscriber-gone",
    destination: toDestinationKey(result.delivery.message.destination),
  };
  if (parts.length === 0) return [gone];
  const steps = parts.map((part): Step => {
    const { delivery, target, sendResult } = part;
    if (isSubscriberGone(part)) return gone;
    const step =
      sendResult.status === "accepted"
        ? toPlanStep(delivery)
        : toFailedSendStep(delivery, sendResult);
    return { ...step, target: getTargetName(target), ...getAuditFlags(result) };
  });
  const identical = [...Map.groupBy(steps, (step) => JSON.stringify(step)).values()];
  return identical.flatMap(([step, ...repeats]) =>
    step ? [{ ...step, ...(repeats.length > 0 && { targets: 1 + repeats.length }) }] : [],
  );
}

function getAuditFlags(result: MessageDeliveryResult): Pick<Step, "redelivered" | "unsettled"> {
  return {
    ...(result.outcome === "delivered" && result.takenOver && { redelivered: true }),
    ...(result.outcome === "delivered" && !result.settled && { unsettled: true }),
  };
}

function toFailedSendStep(
  { plan, message }: PlannedMessage,
  sendResult: DeliverySendResult<Plan>,
): Step {
  return toRetryStep(getFailureReason(sendResult), {
    destination: toDestinationKey(message.destination),
    target: getTargetName(getPlanTarget(plan, message)),
    why: "why" in sendResult ? sendResult.why : undefined,
  });
}

/** Describes a plan that was carried out. */
function toPlanStep({
  plan,
  message,
  failing,
  causes,
  isLeftToSns,
}: Pick<PlannedMessage, "plan" | "message" | "failing" | "causes" | "isLeftToSns">): Step {
  const { reason } = plan;
  const diagnosis = { ...(failing && { failing }), ...(causes && { causes }) };
  const destination = toDestinationKey(message.destination);
  if (plan.setAside) {
    const target = getTargetName(getIntendedTarget(plan, message));
    return { verdict: "set-aside", reason: "target-refused", destination, target };
  }
  switch (plan.action) {
    case "drop":
      return {
        verdict: "dropped",
        reason,
        destination,
        ...diagnosis,
        ...(isLeftToSns && { isLeftToSns }),
      };
    case "retry": // It cannot be routed yet, for example because its destination is being created.
      return toRetryStep(reason, { destination, ...(plan.why && { why: plan.why }) });
    default: {
      const why = plan.action === "dead-letter" ? plan.why : undefined;
      const target =
        plan.action === "dead-letter" && plan.to
          ? toDestinationKey(plan.to)
          : getTargetName(getPlanTarget(plan, message));
      const overflow = countOverflow(message);
      return {
        verdict: verdictByAction[plan.action],
        reason,
        destination,
        target,
        why,
        ...diagnosis,
        ...(overflow > 0 && { attributeOverflow: overflow }),
      };
    }
  }
}

const verdictByAction = {
  send: "handed-over",
  "fan-out": "handed-over",
  park: "parked",
  hold: "rested",
  "dead-letter": "dead-lettered",
} as const;

function getTargetName(target: Target): string {
  if (target.to === "link") return target.link;
  return target.to === "own-queue" ? "client-queue" : target.to;
}

/** True if the subscriber's queue was deleted. The subscriber has left, so nothing is lost. */
export function isSubscriberGone({
  target,
  delivery,
  sendResult,
}: Omit<FanOutPart, "parent">): boolean {
  // It is the set-aside queue that is missing, and control creates it again.
  if (delivery.plan.setAside) return false;
  return (
    target.to === "own-queue" && sendResult.status === "rejected" && sendResult.cause === "missing"
  );
}
