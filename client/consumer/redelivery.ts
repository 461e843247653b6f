import type { DeliveryCount } from "../../aws/dynamodb/delivery-counts.ts";
import { countWireBytes } from "../../aws/transport/codec.ts";
import { findVisibilitySeconds, getDeliveryLimit } from "../../core/config/redelivery.ts";
import { getBackOffSeconds, maxReceiveLimit } from "../../core/delivery/back-off.ts";
import { getDeduplicationId } from "../../core/delivery/claim-keys.ts";
import { splitComposite } from "../../core/destination/composite.ts";
import { toDestination, toDestinationKey } from "../../core/destination/destination.ts";
import { getDurableId } from "../../core/destination/durable-queue.ts";
import { isTemporary } from "../../core/destination/temporary.ts";
import type { ConsumerReport } from "../../core/message/formats/dead-letter.ts";
import type { Message, TransportRecord } from "../../core/message/message.ts";
import { keepsDeadLetter } from "../../core/policy/dead-letters.ts";
import { resolvePolicy } from "../../core/policy/policy.ts";
import { getRedeliveryDelayMs } from "../../core/policy/redelivery.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import type { ConnectionContext } from "../broker/context.ts";
import {
  isStoreFailure,
  isUnrecoverable,
  SpanMqError,
  UnrecoverableError,
} from "../errors/errors.ts";
import { describeHandlerError, listStackLines } from "../handling/describe-error.ts";
import { BatchFailure, type Outcome } from "../handling/outcome.ts";
import { getDeliveryCounter } from "./delivery-counter.ts";
import { reportExhausted } from "./expired.ts";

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

type RedrivePolicyReader = () => Promise<{ readonly maxReceiveCount: number } | undefined>;

/** A message that entered its SQS queue this long after its send may come from a dead consumer. */
const rerouteThresholdMs = 60_000;
const maxStoreRetrySeconds = 60;
/** Above this size, a stack could take the dead letter past the size limit of SNS or SQS. */
const maxBytesWithStack = 200 * 1_024;

/**
 * Runs a handler and applies the destination's redelivery policy to its result. Never rejects.
 *
 * A first delivery is counted only if it does not succeed, so a healthy message costs no write. Any
 * later one is counted before the handler runs, which also stops a message that kills the process.
 * It is refunded if the handler postpones the message, or if the store of `once` is unavailable.
 *
 * Crash window: a crash during the first delivery is not counted, and allows one more delivery.
 */
export async function deliverWithPolicy(
  delivery: Delivery,
  handle: (deliveryCount: number) => Promise<Outcome>,
  readRedrivePolicy?: RedrivePolicyReader,
): Promise<Outcome> {
  const { context, record, message } = delivery;
  const policies = context.config.destinationPolicies ?? [];
  const { redeliveryPolicy } = resolvePolicy(policies, message.destination);
  if (!redeliveryPolicy) {
    return handle(record.receiveCount).catch(async (cause: unknown) => {
      if (isUnrecoverable(cause, message.id)) return deadLetterUnrecoverable(delivery, cause);
      if (isStoreFailure(cause)) context.onProblem(cause);
      else reportRedelivery(delivery, cause);
      return (await findStoreRetry(record, cause, readRedrivePolicy)) ?? "retry";
    });
  }

  const limit = getDeliveryLimit(policies, message.destination);
  const isFirst = isFirstDelivery(delivery);
  const countsBefore = isFirst ? undefined : await countDelivery(delivery);
  if (countsBefore && getAttempts(countsBefore) > limit)
    return deadLetter(delivery, { failure: `delivery ${limit} was not acknowledged` });
  try {
    const outcome = await handle(countsBefore?.deliveries ?? record.receiveCount);
    if (typeof outcome === "object") await countPostponement(delivery);
    return outcome;
  } catch (cause) {
    if (isUnrecoverable(cause, message.id)) return deadLetterUnrecoverable(delivery, cause);
    if (isStoreFailure(cause)) {
      context.onProblem(cause);
      await countPostponement(delivery);
      const seconds = Math.min(2 ** record.receiveCount, maxStoreRetrySeconds);
      return { later: seconds * 1_000 };
    }
    const counts = isFirst ? await countDelivery(delivery) : countsBefore;
    const failures = counts ? getAttempts(counts) : record.receiveCount;
    if (counts && failures >= limit) return deadLetterFailed(delivery, failures, cause);
    reportRedelivery(delivery, cause);
    return { later: getRedeliveryDelayMs(redeliveryPolicy, failures, Math.random()) };
  }
}

/**
 * Returns a quick retry if S3 or DynamoDB caused the failure, so that the message does not wait for
 * a long visibility timeout after the repair. Returns undefined for any other cause, or if the
 * queue may have too few receives for that. Never rejects.
 */
export async function findStoreRetry(
  record: TransportRecord,
  cause: unknown,
  readRedrivePolicy: RedrivePolicyReader | undefined,
): Promise<Outcome | undefined> {
  if (!readRedrivePolicy || !isStoreFailure(cause)) return undefined;
  const policy = await readRedrivePolicy().catch(() => ({ maxReceiveCount: 0 }));
  if (policy && policy.maxReceiveCount < maxReceiveLimit) return undefined;
  return { later: 1_000 * getBackOffSeconds(record.receiveCount) };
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

/**
 * Dead-letters a message that no redelivery can help, whatever its redelivery policy. Never rejects.
 *
 * A broker of version 0.1 would take the report for a redrive and deliver the message again at
 * once, on a topic to every subscriber. The message therefore stays in its queue there.
 */
export async function deadLetterUnrecoverable(delivery: Delivery, cause: Error): Promise<Outcome> {
  const { broker, headerEncoding } = delivery.context.config;
  const isVersion01 = headerEncoding === undefined;
  if (isVersion01) {
    const remedy = `upgrade broker ${broker} from version 0.1 to dead-letter it`;
    reportHandlerFailure(delivery, cause, `is unrecoverable but will be redelivered: ${remedy}`);
    return "retry";
  }
  const failure = describeFailure(delivery, cause);
  const isAtLimit = cause instanceof RedeliveryLimitError;
  const verdict = isAtLimit ? "has reached its redelivery limit" : "is unrecoverable";
  reportHandlerFailure(delivery, cause, `${verdict} and ${describeDisposal(delivery)}`);
  return deadLetter(delivery, isAtLimit ? { failure } : { failure, unrecoverable: true });
}

/** Refunds a delivery that succeeded, but that SQS will repeat because the delete failed. */
export async function refundUndeleted(delivery: Delivery): Promise<void> {
  const { context, message } = delivery;
  const policy = resolvePolicy(context.config.destinationPolicies ?? [], message.destination);
  if (policy.redeliveryPolicy && !isFirstDelivery(delivery)) await countPostponement(delivery);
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

function isFirstDelivery({ record, message }: Delivery): boolean {
  return record.receiveCount === 1 && record.sentAt - message.timestamp < rerouteThresholdMs;
}

function getAttempts({ deliveries, postponements }: DeliveryCount): number {
  return deliveries - postponements;
}

/** Returns the new counts, or `undefined` if they cannot be stored. */
function countDelivery(delivery: Delivery): Promise<DeliveryCount | undefined> {
  const counter = getDeliveryCounter(delivery.context);
  const amounts = { deliveries: 1, postponements: 0 };
  return counter.add(getCountKey(delivery), delivery.message.id, amounts);
}

/** Keeps a delivery from counting towards the limit. A first delivery has not been counted yet. */
async function countPostponement(delivery: Delivery): Promise<void> {
  const counter = getDeliveryCounter(delivery.context);
  const [key, id] = [getCountKey(delivery), delivery.message.id];
  if (isFirstDelivery(delivery)) await counter.add(key, id, { deliveries: 1, postponements: 1 });
  else await counter.refund(key, id);
}

/** A queue's consumers share one count. Each subscription to a topic has its own. */
function getCountKey({ context, spec, message }: Delivery): string {
  const parts = [toDestinationKey(message.destination), getDeduplicationId(message)];
  if (message.destination.kind === "topic")
    parts.push(spec.durable ? getDurableId(spec.durable) : `${context.id}/${spec.id}`);
  return JSON.stringify(parts);
}

async function deadLetter(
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

/** The broker stores the lines after the first in a property of their own. */
function describeFailure({ record }: Delivery, cause: unknown): string {
  const stack = countWireBytes(record) > maxBytesWithStack ? [] : listStackLines(cause);
  return [describeHandlerError(cause), ...stack].join("\n");
}

function describeDisposal({ context, message }: Delivery): string {
  const { destination } = message;
  const policies = isTemporary(destination) ? [] : (context.config.destinationPolicies ?? []);
  return keepsDeadLetter(resolvePolicy(policies, destination).deadLetterStrategy, message)
    ? "will be dead-lettered"
    : "will be dropped by its dead-letter strategy";
}

function reportRedelivery(delivery: Delivery, cause: unknown): void {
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
