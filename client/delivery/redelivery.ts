import { countWireBytes } from "../../aws/transport/codec.ts";
import { findVisibilitySeconds } from "../../core/config/redelivery.ts";
import {
  freeReceives,
  getBackOffSeconds,
  getStretchedDelaySeconds,
  isNearReceiveLimit,
  maxReceiveLimit,
} from "../../core/delivery/back-off.ts";
import { splitComposite } from "../../core/destination/composite.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { isTemporary } from "../../core/destination/temporary.ts";
import type { ConsumerReport } from "../../core/message/formats/dead-letter.ts";
import type { Message, TransportRecord } from "../../core/message/message.ts";
import { keepsDeadLetter } from "../../core/policy/dead-letters.ts";
import { resolvePolicy } from "../../core/policy/policy.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { adviseIfDenied } from "../errors/denial.ts";
import { isStoreFailure, SpanMqError, UnrecoverableError } from "../errors/errors.ts";
import { describeHandlerError, listStackLines } from "../handling/describe-error.ts";
import { BatchFailure, type Outcome } from "../handling/outcome.ts";
import { reportExhausted, reportExpired } from "./reports.ts";

export interface Delivery {
  readonly context: ConnectionContext;
  readonly spec: ConsumerSpec;
  readonly record: TransportRecord;
  readonly message: Message;
}

/** Thrown by the gateway's handler when a JMS client has applied its own redelivery limit. */
export class RedeliveryLimitError extends UnrecoverableError {
  override name = "RedeliveryLimitError";
}

interface RedrivePolicy {
  readonly maxReceiveCount: number;
  readonly deadLetterTargetArn?: string | undefined;
}

export type RedrivePolicyReader = () => Promise<RedrivePolicy | undefined>;

/** Above this size, a stack could take the dead letter past the size limit of SNS or SQS. */
const maxBytesWithStack = 200 * 1_024;

/**
 * Returns a quick retry if S3 or DynamoDB caused the failure, so that the message does not wait for
 * a long visibility timeout after the repair. Returns undefined for any other cause, or if the
 * queue may have too few receives for that. Never rejects.
 */
export async function findStoreRetry(
  delivery: Delivery,
  cause: unknown,
  readRedrivePolicy: RedrivePolicyReader | undefined,
): Promise<Outcome | undefined> {
  if (!readRedrivePolicy || !isStoreFailure(cause)) return undefined;
  return findQuickRetry(delivery, readRedrivePolicy);
}

/** Returns a broker's own back-off, unless the queue may have too few receives. Never rejects. */
export async function findQuickRetry(
  delivery: Delivery,
  readRedrivePolicy: RedrivePolicyReader,
): Promise<Outcome | undefined> {
  const policy = await readRedrivePolicy().catch(() => ({ maxReceiveCount: 0 }));
  if (hasLowLimit(delivery.context, policy)) return undefined;
  const seconds = getBackOffSeconds(delivery.record.receiveCount);
  return saveReceives(delivery, { later: 1_000 * seconds }, async () => policy);
}

/**
 * Lengthens a delay if the queue's receives would otherwise run out within hours, and SQS would then
 * dead-letter a healthy message. Never rejects.
 */
export async function saveReceives<T extends Outcome>(
  { context, record: { receiveCount } }: Pick<Delivery, "context" | "record">,
  outcome: T,
  readRedrivePolicy: RedrivePolicyReader | undefined,
): Promise<T | { readonly later: number }> {
  if (typeof outcome === "string" || receiveCount <= freeReceives) return outcome;
  const policy = await readRedrivePolicy?.().catch(() => ({ maxReceiveCount: maxReceiveLimit }));
  if (!policy) return outcome;
  const limit = policy.maxReceiveCount;
  const isLowered = limit < maxReceiveLimit && isBackstop(context, policy);
  const seconds = Math.max(
    isLowered ? getStretchedDelaySeconds(receiveCount, limit) : 0,
    isNearReceiveLimit(receiveCount) ? getBackOffSeconds(receiveCount) : 0,
  );
  return { later: Math.max(outcome.later, 1_000 * seconds) };
}

/** Whether a queue has the redrive policy that SpanMQ adds for messages that reach no other limit. */
export function isBackstop(
  { addresses: { own } }: ConnectionContext,
  { deadLetterTargetArn = "" }: RedrivePolicy,
): boolean {
  return [own.deadLettersQueue, own.deadLettersFifoQueue]
    .map(own.queueArn)
    .includes(deadLetterTargetArn);
}

/** Whether a queue's receive limit is meant to count failures, and leaves no room for other receives. */
export function hasLowLimit(
  context: ConnectionContext,
  policy: RedrivePolicy | undefined,
): boolean {
  return !!policy && policy.maxReceiveCount < maxReceiveLimit && !isBackstop(context, policy);
}

/** Dead-letters a message whose handler threw on the last permitted delivery. Never rejects. */
export function deadLetterFailed(
  delivery: Delivery,
  count: number,
  cause: unknown,
): Promise<Outcome> {
  const consequence = `has reached its redelivery limit and ${describeDisposal(delivery)}`;
  reportHandlerFailure(delivery, cause, consequence);
  return deadLetter(delivery, {
    failure: `delivery ${count} failed with ${describeFailure(delivery, cause)}`,
  });
}

/** Dead-letters a message that was postponed on the last receive that SQS permits. Never rejects. */
export function deadLetterPostponed(delivery: Delivery): Promise<Outcome> {
  const { context, spec, record, message } = delivery;
  const failure = `delivery ${record.receiveCount} was postponed, and SQS counts every receive`;
  const text = `message ${message.id} of ${spec.destination} ${describeDisposal(delivery)}`;
  context.onProblem(new SpanMqError(`${text}: ${failure}`, { code: "HANDLER_FAILED" }));
  return deadLetter(delivery, { failure });
}

/** Dead-letters a message that no redelivery can help, whatever its policy. Never rejects. */
export async function deadLetterUnrecoverable(delivery: Delivery, cause: Error): Promise<Outcome> {
  const failure = describeFailure(delivery, cause);
  const isAtLimit = cause instanceof RedeliveryLimitError;
  const verdict = isAtLimit ? "has reached its redelivery limit" : "is unrecoverable";
  reportHandlerFailure(delivery, cause, `${verdict} and ${describeDisposal(delivery)}`);
  return deadLetter(delivery, isAtLimit ? { failure } : { failure, unrecoverable: true });
}

/**
 * Returns the policy's visibility timeout for a consumer's private or subscription queue. The parts
 * of a composite share that queue, so the longest timeout applies.
 */
export function getClientQueueVisibilitySeconds(
  { config }: ConnectionContext,
  { destination }: ConsumerSpec,
): number | undefined {
  const timeouts = splitComposite(toDestination(destination)).flatMap(
    (part) => findVisibilitySeconds(config, part) ?? [],
  );
  return timeouts.length > 0 ? Math.max(...timeouts) : undefined;
}

/** Reports a message to the broker, and returns whether it may be deleted. Never rejects. */
export async function deadLetter(
  { context, spec, record, message }: Delivery,
  failure: Pick<ConsumerReport, "failure" | "unrecoverable">,
): Promise<Outcome> {
  try {
    await reportExhausted(context, spec, record, message, failure);
    return "acknowledge";
  } catch (cause) {
    const text =
      `message ${message.id} of ${spec.destination} could not be dead-lettered and stays in ` +
      `its queue: sending it to ${context.addresses.own.ingressQueue} failed`;
    context.onProblem(new SpanMqError(text, { code: "ACKNOWLEDGE_FAILED", cause }));
    return "retry";
  }
}

/** Hands an expired message to its broker, and returns whether it may be deleted. Never rejects. */
export async function deadLetterExpired({
  context,
  spec,
  record,
  message,
}: Delivery): Promise<Outcome> {
  const { addresses, onProblem } = context;
  try {
    await reportExpired(context, spec, record, message);
    return "acknowledge";
  } catch (cause) {
    const text =
      `expired message ${message.id} of ${spec.destination} could not be dead-lettered: ` +
      adviseIfDenied(
        cause,
        `check that the client may send to ${addresses.own.ingressQueue} (grantConsume allows it)`,
      );
    onProblem(new SpanMqError(text, { code: "ACKNOWLEDGE_FAILED", cause }));
    return "retry";
  }
}

/** The broker stores the lines after the first in a property of their own. */
export function describeFailure({ record }: Delivery, cause: unknown): string {
  const stack = countWireBytes(record) > maxBytesWithStack ? [] : listStackLines(cause);
  return [describeHandlerError(cause), ...stack].join("\n");
}

export function describeDisposal({ context, message }: Delivery): string {
  const { destination } = message;
  const policies = isTemporary(destination) ? [] : (context.config.destinationPolicies ?? []);
  return keepsDeadLetter(resolvePolicy(policies, destination).deadLetterStrategy, message)
    ? "will be dead-lettered"
    : "will be dropped by its dead-letter strategy";
}

export function reportRedelivery(delivery: Delivery, cause: unknown): void {
  if (cause instanceof BatchFailure) cause.reportOnce(delivery.context.onProblem);
  else reportHandlerFailure(delivery, cause, "will be redelivered");
}

function reportHandlerFailure(
  { context, spec, message }: Delivery,
  cause: unknown,
  consequence: string,
): void {
  const text = `the handler of ${spec.destination} failed on message ${message.id}`;
  context.onProblem(
    new SpanMqError(`${text}, which ${consequence}`, { code: "HANDLER_FAILED", cause }),
  );
}
