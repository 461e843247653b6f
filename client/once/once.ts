import { randomUUID } from "node:crypto";
import type { Audit } from "../../core/delivery/audit.ts";
import { getDeduplicationId, getOnceKey } from "../../core/delivery/claim-keys.ts";
import {
  type Delivery,
  type DeliveryResult,
  type DeliveryStrategy,
  deliverOnce,
} from "../../core/delivery/deliver.ts";
import type { Rejection } from "../../core/delivery/rejection.ts";
import { invalidArgument, requireOptions, SpanMqError } from "../shared/errors.ts";

/** Records which messages were handled. Create one with `dynamoStore` or `memoryStore`. */
export type OnceStore = Audit<null>;

export interface OnceOptions {
  readonly store: OnceStore;
  /**
   * The longest time the handler can run, in milliseconds. Five seconds after that, the handler
   * is presumed dead and another delivery of the message may run.
   */
  readonly handlerTimeout: number;
  /**
   * A message id is handled once per scope. Each subscriber of a topic needs its own scope.
   * @default the message's queue
   */
  readonly scope?: string;
  /** Returns milliseconds since the epoch. @default Date.now */
  readonly now?: () => number;
}

/** The fields that `once` reads. A `ReceivedMessage` has them. */
export interface Identified {
  readonly id: string;
  /** Distinguishes dead letters that share a message id. Each is handled once. */
  readonly deadLetterId?: string;
  /** @deprecated Use `deadLetterId`. */
  readonly burial?: string;
  /** `queue://orders.new`, or a queue's ARN. */
  readonly destination?: string;
}

export type Once<T> =
  /** `settled` is false if the final write failed or the handler overran: a duplicate may run. */
  | { readonly ran: true; readonly value: T; readonly settled: boolean }
  | { readonly skipped: "duplicate" }
  /**
   * Another handler may still be processing this message, or the handler itself returned `later`.
   * Redeliver the message after this many milliseconds.
   */
  | { readonly later: number };

/**
 * `once` reuses the broker's deduplication, with the handler in place of a send. That code first
 * writes a claim: a record that the message is being handled. Reporting a failed handler as a
 * rejected send deletes the claim, so the next delivery can run.
 */
const handlerRejection: Rejection = {
  status: "rejected",
  cause: "other",
  why: "the handler threw",
};

/**
 * Wraps a handler so that it runs once per message id, however often the message is delivered.
 * If the handler throws, the claim is released and the error is rethrown.
 *
 * Crash window: if the process dies before the store records the result, the handler runs again
 * after `handlerTimeout`. docs/guides/once.md lists every case.
 *
 * @example
 * const book = once(async ({ text }: ReceivedMessage) => ledger.add(text), {
 *   store: dynamoStore({ table: "once" }),
 *   handlerTimeout: 30_000,
 * });
 * await connection.consume("queue://orders.new", book);
 */
export function once<M extends Identified, T>(
  handler: (message: M) => Promise<T> | T,
  options: OnceOptions,
): (message: M) => Promise<Once<T>> {
  requireOptions("once", options);
  const { store, handlerTimeout, scope, now = Date.now } = options;
  if (!(handlerTimeout > 0))
    throw invalidArgument(
      `handlerTimeout ${handlerTimeout}: pass the milliseconds that the handler may run`,
    );
  if (!store)
    throw invalidArgument(
      "store is missing: pass dynamoStore({ table }), or memoryStore() for one process",
    );
  const runHandler = async (message: M): Promise<T> => handler(message);

  return async (message) => {
    const claim = buildClaim(message, scope);
    let result: PromiseSettledResult<T> | undefined;
    const strategy: DeliveryStrategy<null, Delivery<null>> = {
      audit: store,
      attempt: randomUUID(),
      handlerTimeoutMs: handlerTimeout,
      sendBatch: async () => {
        [result] = await Promise.allSettled([runHandler(message)]);
        const isHandled =
          result.status === "fulfilled" && !asksForRedelivery(message, result.value);
        return [isHandled ? { status: "accepted" } : handlerRejection];
      },
    };
    const startedAt = now();
    const [deliveryResult] = await deliverOnce(strategy, [claim], startedAt).catch(
      (cause: unknown) => {
        // Before the handler has run, only the store can fail.
        throw result ? cause : storeError(message, String(cause), cause);
      },
    );
    if (result?.status === "rejected") throw result.reason;
    if (result && asksForRedelivery(message, result.value)) return { later: result.value.later };
    if (deliveryResult?.outcome === "delivered" && result) {
      return {
        ran: true,
        value: result.value,
        settled: deliveryResult.settled && now() - startedAt <= handlerTimeout,
      };
    }
    if (deliveryResult?.outcome === "duplicate") return { skipped: "duplicate" };
    if (deliveryResult?.outcome === "in-progress") return { later: deliveryResult.retryAfterMs };
    throw storeError(message, describeStoreFailure(deliveryResult));
  };
}

/** `later` is an instruction only for a `ReceivedMessage`. For other input it is a plain value. */
function asksForRedelivery(
  message: Identified,
  value: unknown,
): value is { readonly later: number } {
  if (!("deliveryCount" in message)) return false;
  return (
    typeof value === "object" &&
    value !== null &&
    "later" in value &&
    typeof value.later === "number"
  );
}

function buildClaim(message: Identified, scope: string | undefined): Delivery<null> {
  const { id, deadLetterId } = message;
  if (typeof id !== "string" || id === "") {
    throw invalidArgument(
      `id ${JSON.stringify(id)}: once needs a unique string id; for SQS records use onceInLambda`,
    );
  }
  const identity = deadLetterId === undefined ? message : { id, burial: deadLetterId };
  return {
    key: getOnceKey(scope ?? getDefaultScope(message), getDeduplicationId(identity)),
    owner: id,
    // A broker stores a message's route here. A handler has none.
    plan: null,
  };
}

function getDefaultScope({ id, destination }: Identified): string {
  if (destination !== undefined && /^(queue:|arn:[^:]+:sqs:)/.test(destination)) return destination;
  const problem =
    destination === undefined
      ? "has no destination"
      : `is from ${destination}, which is not a queue`;
  throw invalidArgument(
    `message ${id} ${problem}: give once a scope that names this handler, such as "billing"`,
  );
}

function describeStoreFailure(
  deliveryResult: DeliveryResult<null, Delivery<null>> | undefined,
): string {
  return deliveryResult?.outcome === "retry" && "why" in deliveryResult.sendResult
    ? deliveryResult.sendResult.why
    : "the store did not respond";
}

function storeError({ id }: Identified, reason: string, cause?: unknown): SpanMqError {
  return new SpanMqError(`message ${id} was not handled and will be redelivered: ${reason}`, {
    code: "STORE_UNAVAILABLE",
    ...(cause !== undefined && { cause }),
  });
}
