import type { DeliveryCount } from "./delivery-counts.ts";

/** How a delivery ended. */
export type DeliveryEnding =
  | "accepted"
  /** The application has not seen the message. */
  | "released"
  /** The client cannot take the message yet, and the application has not seen it. */
  | "postponed"
  /** The application failed it, or was working on it when its connection was lost. */
  | "failed"
  /** The client has given it up. */
  | "refused"
  /** The application may have seen it, but is not known to have failed it. */
  | "unacknowledged"
  /** The gateway ended the delivery, for its own reasons or after a failure of AWS. */
  | "interrupted"
  /** Like `interrupted`, but the same limit of the gateway would stop an immediate redelivery. */
  | "over-limit"
  /** Like `interrupted`, but a commit may have consumed the message. */
  | "in-doubt";

/** The endings that a client can choose. */
export type Outcome = Extract<DeliveryEnding, "accepted" | "released" | "failed" | "refused">;

/** How a rollback ends its deliveries. Only the gateway's own rollbacks are `interrupted`. */
export type RollbackEnding = Extract<DeliveryEnding, "failed" | "interrupted">;

/** Why a consumer has refused a message. It becomes the dead letter's failure cause. */
export interface Rejection {
  /** The class of the client's exception, or its error condition. */
  readonly name?: string | undefined;
  readonly message: string;
  /**
   * Set if the client applied its redelivery limit. `on-arrival` means that the delivery count
   * alone was too high, so the application did not see this delivery.
   */
  readonly limit?: "on-arrival" | "after-failure";
  /** The highest delivery count that the client allows, if it has said so. */
  readonly maxDeliveryCount?: number | undefined;
}

interface Judgement {
  /**
   * `offer` and `offer-later` keep the message in memory, and `return` sends it through SQS. Only
   * `fail` and `dead-letter` use a delivery.
   */
  readonly action: "offer" | "offer-later" | "return" | "fail" | "dead-letter";
  /** The count that the next delivery shows. */
  readonly next: DeliveryCount;
}

/**
 * Decides what happens to a message that was not accepted.
 *
 * @param retriesRejected The destination's redelivery policy has `retryRejected`.
 */
export function judgeDelivery(
  ending: Exclude<DeliveryEnding, "accepted">,
  count: DeliveryCount,
  rejection?: Rejection,
  retriesRejected = false,
): Judgement {
  const { deliveryCount, isOwedDelivery = false } = count;
  switch (ending) {
    case "released":
      return { action: "offer", next: count };
    case "postponed":
      return { action: "offer-later", next: count };
    case "failed":
      return {
        action: "fail",
        next: { deliveryCount: deliveryCount + 1, isGuess: false, isOwedDelivery },
      };
    case "refused":
      return retriesRejected ? judgeRetry(count, rejection) : judgeRefusal(count, rejection);
    case "unacknowledged":
      return { action: "offer", next: markRedelivered(count, false) };
    case "interrupted":
      return { action: "offer", next: markRedelivered(count, true) };
    case "over-limit":
      return { action: "offer-later", next: markRedelivered(count, true) };
    case "in-doubt":
      // The next receive reads the commit's marker.
      return { action: "return", next: markRedelivered(count, true) };
  }
}

/** The redelivery mark can take a message to its client's limit one delivery too soon. */
function judgeRefusal(count: DeliveryCount, rejection: Rejection | undefined): Judgement {
  const isUnseen = rejection?.limit === "on-arrival";
  const isTooSoon = (isUnseen && count.isGuess) || (rejection?.limit && count.isOwedDelivery);
  if (!isTooSoon) return { action: "dead-letter", next: count };
  const deliveryCount = isUnseen ? count.deliveryCount - 1 : (rejection?.maxDeliveryCount ?? 1);
  return { action: "offer", next: { deliveryCount, isGuess: false } };
}

/**
 * A refusal is a failure like any other, unless the application has not seen this delivery. The
 * message then needs a count that its client allows, or it would use up its retries unseen.
 */
function judgeRetry(count: DeliveryCount, rejection: Rejection | undefined): Judgement {
  const { deliveryCount } = count;
  if (rejection?.limit === "on-arrival" && deliveryCount > 1)
    return { action: "offer", next: { deliveryCount: deliveryCount - 1, isGuess: false } };
  const judgement = judgeRefusal(count, rejection);
  return judgement.action === "dead-letter" ? judgeDelivery("failed", count) : judgement;
}

function markRedelivered(count: DeliveryCount, isOwedDelivery: boolean): DeliveryCount {
  if (count.deliveryCount > 1) return count;
  return { ...count, deliveryCount: 2, isGuess: true, isOwedDelivery };
}
