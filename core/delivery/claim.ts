/**
 * Identifies one delivery by scope and message id. A redelivery has the same key. A later visit of
 * the message, or another target, has a different key.
 */
export type ClaimKey = string;

/** The stored record that a handler has taken responsibility for sending a message. */
export interface ClaimRecord<P> {
  /** The SQS message id of the record that was claimed. */
  readonly owner: string;
  /** Random per invocation. Distinguishes a handler's own retried call from another handler. */
  readonly attempt: string;
  /** Milliseconds since the epoch, by the claiming handler's clock. */
  readonly claimedAt: number;
  /** Where the message goes. Retries follow it unless the target definitely rejected the send. */
  readonly plan: P;
  /** `open`: the handler finished part of the plan, and any handler may continue with the rest. */
  readonly state: "claimed" | "open" | "done";
  /** The id of a batch whose own row can settle this claim. `once` never sets it. */
  readonly batch?: string;
}

/** `drop`: the message was already sent. `take-over`: replace the claim, then send. */
export type ClaimDecision =
  | { readonly verdict: "drop" }
  /** Another handler is running or has crashed. Retry in `ms`, when it must have ended. */
  | { readonly verdict: "retry"; readonly ms: number }
  | { readonly verdict: "take-over" }
  /** This attempt wrote the claim. The SDK repeated the call after losing the response. */
  | { readonly verdict: "ours" };

/** Added to a handler's timeout before the handler is presumed dead, because clocks differ. */
export const clockSkewMarginMs = 5_000;

/**
 * Decides what to do with a message whose key is already claimed.
 *
 * The claim's `owner` is ignored. SQS can give one record to two handlers at once, so receiving the
 * same record does not prove that the earlier handler has ended.
 */
export function evaluateClaim(
  { state, attempt, claimedAt }: Omit<ClaimRecord<unknown>, "plan" | "owner">,
  current: { readonly attempt: string },
  now: number,
  handlerTimeoutMs: number,
): ClaimDecision {
  if (state === "done") return { verdict: "drop" };
  if (state === "open") return { verdict: "take-over" };
  if (attempt === current.attempt) return { verdict: "ours" };
  const remainingMs = claimedAt + handlerTimeoutMs + clockSkewMarginMs - now;
  return remainingMs > 0 ? { verdict: "retry", ms: remainingMs } : { verdict: "take-over" };
}
