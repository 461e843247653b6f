// A function has no heartbeat, so it stores its latest failure for `spanmq status` to read.

import type { Context } from "aws-lambda";
import { handlerMarker } from "../../core/config/handler-marker.ts";
import { isConsumerQueue } from "../../core/destination/consumer-queues.ts";
import { withDeadline } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { adviseIfDenied } from "../errors/denial.ts";
import { SpanMqError } from "../errors/errors.ts";
import { describeHandlerError } from "../handling/describe-error.ts";
import { getRemainingMs } from "./deadline.ts";
import { type BatchRecord, identifyRecord } from "./record-state.ts";

/**
 * Reports the first redelivery among records that will return to a queue of the broker. No grant
 * covers a report about another queue. Never rejects.
 *
 * @param retryInMs When they return. @default after the visibility timeout
 */
export type ReportFailure = (
  records: readonly BatchRecord[],
  error: unknown,
  retryInMs?: number,
) => Promise<void>;

const reportIntervalMs = 60_000;
const minLifetimeMs = 300_000;
const maxWaitMs = 1_000;
/** `addConsumer` makes the visibility timeout six function timeouts. */
const timeoutsPerRetry = 6;
/** The limit of Lambda Managed Instances. It bounds a context that has no deadline. */
const maxFunctionTimeoutMs = 90 * 60_000;
/** SQS hides a message no longer than this. */
const maxDelayMs = 12 * 3_600_000;

/** A context lasts as long as its function's instance. */
const reportedAt = new WeakMap<ConnectionContext, number>();

export function createFailureReporter(
  context: ConnectionContext,
  lambdaContext: unknown,
): ReportFailure {
  const timeoutMs = Math.min(getRemainingMs(lambdaContext), maxFunctionTimeoutMs);
  return async (records, error, delayMs) => {
    const retryInMs = Math.min(delayMs ?? timeoutsPerRetry * timeoutMs, maxDelayMs);
    const record = records.find(
      ({ transport, sourceArn }) =>
        transport.receiveCount > 1 && isConsumerQueue(context.addresses.own, sourceArn),
    );
    const now = Date.now();
    const isDue = now >= (reportedAt.get(context) ?? 0) + reportIntervalMs;
    if (!record || !isDue) return;
    reportedAt.set(context, now);
    const { functionName = "", logGroupName = "" } = (lambdaContext ?? {}) as Partial<Context>;
    try {
      const written = context.writeFailureReport?.(record.sourceArn, {
        functionName,
        logGroup: logGroupName,
        ...identifyRecord(record),
        error: describeHandlerError(error),
        failedAt: now,
        retryDelay: delayMs === undefined ? "visibility-timeout" : retryInMs,
        expiresAt: now + Math.max(minLifetimeMs, retryInMs + timeoutMs + reportIntervalMs),
      });
      const waitMs = Math.min(maxWaitMs, Math.max(0, getRemainingMs(lambdaContext) / 4));
      if (written !== undefined) await withDeadline(written, waitMs, undefined);
    } catch (cause) {
      const text =
        `${handlerMarker} "spanmq status": ` +
        adviseIfDenied(
          cause,
          `check that the function may update ${context.addresses.own.auditTable} (addConsumer allows it)`,
        );
      context.onProblem(new SpanMqError(text, { code: "STORE_UNAVAILABLE", cause }));
    }
  };
}
