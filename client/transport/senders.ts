import {
  PublishBatchCommand,
  type PublishBatchRequestEntry,
  PublishCommand,
  type SNSClient,
} from "@aws-sdk/client-sns";
import {
  SendMessageBatchCommand,
  type SendMessageBatchRequestEntry,
  SendMessageCommand,
  type SQSClient,
} from "@aws-sdk/client-sqs";
import { classifySendError } from "../../aws/errors.ts";
import { TaskSet } from "../async/tasks.ts";
import { runUntraced } from "../tracing/opentelemetry.ts";
import { createBatcher, withEntryIds } from "./batcher.ts";
import type { Linger } from "./linger.ts";

/** Sends one message, batched with concurrent ones. */
type Sender<E> = (entry: E, bytes: number, linger?: Linger) => Promise<Accepted>;
type QueueEntry = Omit<SendMessageBatchRequestEntry, "Id">;
export type QueueSender = Sender<QueueEntry>;
export type TopicSender = Sender<Omit<PublishBatchRequestEntry, "Id">>;

export interface Accepted {
  readonly Id?: string | undefined;
  readonly SequenceNumber?: string | undefined;
}

interface Target<E> {
  readonly isFifo: boolean;
  sendOne(entry: E): Promise<Accepted>;
  sendMany(entries: (E & { Id: string })[]): Promise<{ Successful?: Accepted[] | undefined }>;
}

export function createQueueSender(sqs: SQSClient, QueueUrl: string): QueueSender {
  return createSender(toQueueTarget(sqs, QueueUrl));
}

/**
 * After one call has failed, this sender makes no other. Its waiting messages reject at once.
 * `beforeCall` can prevent a single call by rejecting.
 */
export function createFailFastSender(
  sqs: SQSClient,
  QueueUrl: string,
  beforeCall: () => Promise<void>,
): QueueSender {
  const { isFifo, sendOne, sendMany } = toQueueTarget(sqs, QueueUrl);
  let failure: { readonly error: unknown } | undefined;
  async function unlessFailed<T>(call: () => Promise<T>): Promise<T> {
    await beforeCall();
    if (failure) throw failure.error;
    return call().catch((error: unknown) => {
      failure ??= { error };
      throw error;
    });
  }
  return createSender<QueueEntry>({
    isFifo,
    sendOne: (entry) => unlessFailed(() => sendOne(entry)),
    sendMany: (entries) => unlessFailed(() => sendMany(entries)),
  });
}

function toQueueTarget(sqs: SQSClient, QueueUrl: string): Target<QueueEntry> {
  return {
    isFifo: QueueUrl.endsWith(".fifo"),
    sendOne: (entry) => sqs.send(new SendMessageCommand({ QueueUrl, ...entry })),
    sendMany: (Entries) => sqs.send(new SendMessageBatchCommand({ QueueUrl, Entries })),
  };
}

export function createTopicSender(sns: SNSClient, TopicArn: string): TopicSender {
  return createSender({
    isFifo: TopicArn.endsWith(".fifo"),
    sendOne: (entry) => sns.send(new PublishCommand({ TopicArn, ...entry })),
    sendMany: (entries) =>
      sns.send(new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries: entries })),
  });
}

/**
 * A FIFO group has one message in flight at a time. If a batch held two and only the first
 * failed, its retry would arrive after the second.
 */
function createSender<E extends { MessageGroupId?: string | undefined }>(
  target: Target<E>,
): Sender<E> {
  // An instrumented SDK would replace each message's trace context with that of the call.
  const add = createBatcher<E, Accepted>((entries) =>
    runUntraced(() => sendEntries(target, entries)),
  );
  const addToBatch: Sender<E> = (entry, bytes, linger) =>
    add(entry, bytes, readInvocationTraceId(), linger);
  if (!target.isFifo) return addToBatch;
  const sends = new TaskSet();
  return (entry, bytes, linger) =>
    sends.run(() => addToBatch(entry, bytes, linger), entry.MessageGroupId);
}

/**
 * Where Lambda runs several invocations in one process, the SDK gives a call the X-Ray header of
 * the invocation that starts it. SQS and SNS apply that header to every message of the call.
 */
function readInvocationTraceId(): string | undefined {
  const { awslambda } = globalThis as {
    awslambda?: { InvokeStore?: { getXRayTraceId?(): string | undefined } };
  };
  return awslambda?.InvokeStore?.getXRayTraceId?.();
}

/** An entry that fails in the batch is sent alone, so it gets the SDK's retries and errors. */
async function sendEntries<E>(
  target: Target<E>,
  entries: readonly E[],
): Promise<PromiseSettledResult<Accepted>[]> {
  const accepted = entries.length > 1 ? await tryBatch(target, entries) : [];
  return Promise.allSettled(
    entries.map(
      async (entry, index) =>
        accepted.find(({ Id }) => Id === String(index)) ?? target.sendOne(entry),
    ),
  );
}

/** Returns the accepted entries, or none if the service rejected the batch for its content. */
async function tryBatch<E>(target: Target<E>, entries: readonly E[]): Promise<readonly Accepted[]> {
  try {
    const { Successful = [] } = await target.sendMany(withEntryIds(entries));
    return Successful;
  } catch (error) {
    const outcome = classifySendError(error);
    // A rejected call accepted nothing. One oversized or invalid ("other") entry can cause
    // that, so the caller sends each entry alone.
    if (outcome.status === "rejected" && ["too-large", "other"].includes(outcome.cause)) return [];
    throw error;
  }
}
