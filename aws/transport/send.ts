import {
  PublishBatchCommand,
  type PublishBatchRequestEntry,
  type SNSClient,
} from "@aws-sdk/client-sns";
import {
  type BatchResultErrorEntry,
  SendMessageBatchCommand,
  type SendMessageBatchRequestEntry,
  type SQSClient,
} from "@aws-sdk/client-sqs";
import { toBatches } from "../../core/batches.ts";
import type { WireMessage } from "../../core/message/message.ts";
import { isValidTraceHeader } from "../../core/message/wire/transport-fields.ts";
import type { FifoOrdering, SendResult } from "../../core/ports/send.ts";
import { classifyFailedEntry, classifySendError } from "../errors.ts";
import { maxBatchEntries, maxPayloadBytes } from "./batches.ts";
import { countWireBytes, toGroupField, toQueueFields, toTopicFields } from "./codec.ts";

export interface OutgoingMessage {
  readonly wire: WireMessage;
  /** The group for SQS fair queues, unless the message has its own. Ignored if it is invalid. */
  readonly group?: string;
  /**
   * Set for a FIFO queue or topic. Send at most one message per group in a call: otherwise later
   * messages could overtake one that fails.
   */
  readonly order?: FifoOrdering;
  /** SQS delivery delay, from 0 to 900. */
  readonly delaySeconds?: number;
}

interface Entry extends OutgoingMessage {
  readonly id: string;
}
interface BatchResponse {
  readonly Successful?: readonly { readonly Id?: string | undefined }[] | undefined;
  readonly Failed?: readonly BatchResultErrorEntry[] | undefined;
}
export interface SendOptions {
  /**
   * How many times to resend an entry that failed on the server side. The SDK retries only whole
   * calls. A resent entry may be delivered twice.
   *
   * @default 0
   */
  readonly entryRetries?: number;
}
type BatchCall = (entries: readonly Entry[]) => Promise<BatchResponse>;

/**
 * Sends messages to an SQS queue in concurrent batches. Returns one result per message, in order:
 * accepted, rejected or in doubt. A failed send does not throw.
 */
export function sendToQueue(
  sqs: SQSClient,
  url: string,
  messages: readonly OutgoingMessage[],
  { entryRetries = 0 }: SendOptions = {},
): Promise<readonly SendResult[]> {
  const call: BatchCall = (entries) =>
    sqs.send(new SendMessageBatchCommand({ QueueUrl: url, Entries: entries.map(toQueueEntry) }));
  return sendAll(messages, (entries) => callWithEntryRetries(call, entries, entryRetries));
}

/**
 * Publishes messages to an SNS topic, with the same results as `sendToQueue`. SNS takes one trace
 * header per call, so each sampled trace gets its own calls. Unsampled traces share a batch.
 */
export function publishToTopic(
  sns: SNSClient,
  arn: string,
  messages: readonly OutgoingMessage[],
): Promise<readonly SendResult[]> {
  return sendInGroups(messages, getSampledTraceHeader, (traceHeader, group) =>
    sendAll(group, (entries) => publishBatch(sns, arn, entries, traceHeader)),
  );
}

/** Sends each group of messages concurrently, and returns the results in the original order. */
export async function sendInGroups<T, Key>(
  messages: readonly T[],
  getKey: (message: T) => Key,
  sendGroup: (key: Key, group: readonly T[]) => Promise<readonly SendResult[]>,
): Promise<readonly SendResult[]> {
  const results: SendResult[] = [];
  const groups = Map.groupBy([...messages.entries()], ([, message]) => getKey(message));
  const sends = [...groups].map(async ([key, members]) => {
    const group = members.map(([, message]) => message);
    const groupResults = await sendGroup(key, group);
    for (const [index, [position]] of members.entries()) {
      results[position] = groupResults[index] ?? { status: "unknown", why: "no response" };
    }
  });
  await Promise.all(sends);
  return results;
}

function getSampledTraceHeader({ wire: { traceHeader } }: OutgoingMessage): string | undefined {
  return isValidTraceHeader(traceHeader) && !traceHeader.includes("Sampled=0")
    ? traceHeader
    : undefined;
}

function publishBatch(
  sns: SNSClient,
  arn: string,
  entries: readonly Entry[],
  traceHeader: string | undefined,
): Promise<BatchResponse> {
  const command = new PublishBatchCommand({
    TopicArn: arn,
    PublishBatchRequestEntries: entries.map(toTopicEntry),
  });
  if (traceHeader === undefined) return sns.send(command);
  command.middlewareStack.add(
    (next) => (args) => {
      (args.request as { headers: Record<string, string> }).headers["X-Amzn-Trace-Id"] =
        traceHeader;
      return next(args);
    },
    { step: "build" },
  );
  // Without options, the client reuses the middleware of its first call, and so that call's header.
  return sns.send(command, {});
}

async function callWithEntryRetries(
  call: BatchCall,
  entries: readonly Entry[],
  retriesLeft: number,
): Promise<BatchResponse> {
  const { Successful = [], Failed = [] } = await call(entries);
  const retryable = entries.filter(({ id }) =>
    Failed.some(({ Id, SenderFault }) => Id === id && !SenderFault),
  );
  if (retriesLeft === 0 || retryable.length === 0) return { Successful, Failed };
  // A thrown error would fail the whole batch, although the first call has accepted part of it.
  const retried = await callWithEntryRetries(call, retryable, retriesLeft - 1).catch(
    (error: Error): BatchResponse => ({
      Failed: retryable.map(({ id }) => ({
        Id: id,
        Code: "RetryFailed",
        Message: String(error),
        SenderFault: false,
      })),
    }),
  );
  const permanentFailures = Failed.filter(({ SenderFault }) => SenderFault);
  return {
    Successful: [...Successful, ...(retried.Successful ?? [])],
    Failed: [...permanentFailures, ...(retried.Failed ?? [])],
  };
}

async function sendAll(
  messages: readonly OutgoingMessage[],
  call: BatchCall,
): Promise<readonly SendResult[]> {
  const batches = toBatches(messages, {
    maxItems: maxBatchEntries,
    maxWeight: maxPayloadBytes,
    weigh: ({ wire }) => countWireBytes(wire),
  });
  return (await Promise.all(batches.map((batch) => sendBatch(batch, call)))).flat();
}

async function sendBatch(
  batch: readonly OutgoingMessage[],
  call: BatchCall,
): Promise<readonly SendResult[]> {
  // Only a batch of one message can exceed the limit.
  const bytes = batch.length === 1 && batch[0] ? countWireBytes(batch[0].wire) : 0;
  if (bytes > maxPayloadBytes) {
    const why = `${bytes} bytes exceeds the SQS and SNS limit of ${maxPayloadBytes}`;
    return batch.map(() => ({ status: "rejected", cause: "too-large", why }));
  }
  const entries = batch.map((message, index) => ({ id: String(index), ...message }));
  try {
    const response = await call(entries);
    return entries.map(({ id }) => getEntryResult(response, id));
  } catch (error) {
    const result = classifySendError(error);
    // One invalid message can fail the whole call, and so can a topic's lower size limit. A
    // rejected call stored nothing, and has one message per FIFO group, so splitting it is safe.
    const maySplit = result.status === "rejected" && ["too-large", "other"].includes(result.cause);
    if (maySplit && batch.length > 1) return sendOneByOne(batch, call);
    return batch.map(() => result);
  }
}

function getEntryResult({ Successful = [], Failed = [] }: BatchResponse, id: string): SendResult {
  const failure = Failed.find(({ Id }) => Id === id);
  if (failure) return classifyFailedEntry(failure.Code, failure.Message, failure.SenderFault);
  if (Successful.some(({ Id }) => Id === id)) return { status: "accepted" };
  return { status: "unknown", why: "the batch response does not list this entry" };
}

async function sendOneByOne(
  batch: readonly OutgoingMessage[],
  call: BatchCall,
): Promise<readonly SendResult[]> {
  return (await Promise.all(batch.map((message) => sendBatch([message], call)))).flat();
}

function toQueueEntry({
  id,
  wire,
  group,
  order,
  delaySeconds,
}: Entry): SendMessageBatchRequestEntry {
  const entry: SendMessageBatchRequestEntry = {
    Id: id,
    ...toGroupField(group),
    ...toQueueFields(wire),
  };
  if (delaySeconds !== undefined) entry.DelaySeconds = delaySeconds;
  return order ? { ...entry, ...toFifoFields(order) } : entry;
}

function toTopicEntry({ id, wire, order }: Entry): PublishBatchRequestEntry {
  return {
    Id: id,
    ...toTopicFields(wire),
    ...(order && toFifoFields(order)),
  };
}

function toFifoFields({ group, deduplicationId }: FifoOrdering) {
  return { MessageGroupId: group, MessageDeduplicationId: deduplicationId };
}
