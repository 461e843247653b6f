import type { Message, SQSClient } from "@aws-sdk/client-sqs";
import { isAccessDenied, isNotFoundError } from "../../aws/errors.ts";
import { receiveMessages } from "../../aws/sqs/messages.ts";
import { changeVisibility } from "../../aws/sqs/visibility.ts";
import { createSharedController, onAbort, sleep } from "../async/waiting.ts";
import { SpanMqError } from "../errors/errors.ts";
import type { PollMonitor } from "../worker/poll-monitor.ts";

const activeWaitSeconds = 1;
const idleWaitSeconds = 20;
const idleAfterMs = 30_000;
/** Time allowed for a poll's response to arrive during shutdown, on top of its wait time. */
const responseGraceMs = 2_000;
const failureRetryMs = 2_000;
const missingQueueRetryMs = 500;
/** For a queue that the broker does not create yet, such as that of a wildcard without a match. */
const unneededQueueRetryMs = 5_000;
/** Many consumers without a queue poll less often, so that they make about 100 calls a second. */
const missingQueuePaceMs = 10;
const waitingByClient = new WeakMap<SQSClient, { count: number }>();
const queueCreationTimeoutMs = 60_000;
/** A queue that becomes needed just before a check still has the rest of the timeout to appear. */
const needCheckMs = queueCreationTimeoutMs / 2;

interface ReceiveRequest {
  readonly maxMessages: number;
  /** Overrides the queue's visibility timeout. */
  readonly visibilitySeconds?: number | undefined;
}

export interface ReceiverOptions {
  readonly receiveSqs: SQSClient;
  readonly url: string;
  readonly waitTimeSeconds?: number | undefined;
  /** IAM checks the queue's tag, so it denies polls until the queue and its tag are in effect. */
  readonly isTagged?: boolean | undefined;
  /** Aborts when the consumer starts to close. */
  readonly signal: AbortSignal;
  /** Aborts when no poll may keep the process alive any longer. @default signal */
  readonly disconnected?: AbortSignal | undefined;
  readonly onProblem: (problem: Error) => void;
  readonly monitor?: PollMonitor | undefined;
  /** Receives the end of a long poll that finishes in the background. It never rejects. */
  readonly onBackgroundPoll?: (finished: Promise<void>) => void;
  /** Awaited after each poll that finds no queue. Never rejects. */
  readonly onNotFound?: () => Promise<void>;
  /** Whether the broker need not or cannot create the queue yet. Never rejects. */
  readonly isUnneeded?: () => Promise<boolean>;
  /** Called once each time the queue has been missing for a minute. */
  readonly onMissing: () => void;
}

/**
 * Returns a function that polls a queue once. After a failure it waits and returns no messages.
 *
 * SQS keeps serving a poll that the client aborts, and hides any message it hands to that poll.
 * An active queue therefore gets brief polls, which shutdown lets finish. The long poll of an idle
 * queue finishes in the background, and returns what it receives. Only a disconnect aborts it.
 *
 * @param hasPrefetched Whether shutdown would return messages, which an aborted poll would hide.
 */
export function createReceiver(
  options: ReceiverOptions,
  hasPrefetched: () => boolean = () => false,
): (wanted: ReceiveRequest) => Promise<Message[]> {
  const { receiveSqs, url, waitTimeSeconds, signal, onProblem, onMissing } = options;
  // Shutdown gives all active polls the same deadline, and polls that share a signal cost less.
  const activePolls = createSharedController();
  let idleMs = 0;
  let needCheckedAt = 0;
  let missingRetryMs = missingQueueRetryMs;
  let deniedSince: number | undefined;
  let missing: { readonly since: number; isReported: boolean } | undefined;

  async function receive(wanted: ReceiveRequest): Promise<Message[]> {
    options.monitor?.noteStart();
    try {
      const startedAt = Date.now();
      const isIdle = waitTimeSeconds === undefined && idleMs >= idleAfterMs;
      const messages = await (isIdle
        ? pollIdleQueue(wanted)
        : requestMessages(wanted, waitTimeSeconds ?? activeWaitSeconds, activePolls));
      options.monitor?.noteSuccess();
      missing = undefined;
      deniedSince = undefined;
      missingRetryMs = missingQueueRetryMs;
      // The time that the process spent frozen does not make a queue idle.
      idleMs += Math.min(Date.now() - startedAt, activeWaitSeconds * 1_000);
      if (messages.length > 0 || hasPrefetched()) idleMs = 0;
      return messages;
    } catch (error) {
      // A brief poll shows the recovery sooner.
      idleMs = 0;
      if (!signal.aborted) await backOff(error);
      return [];
    } finally {
      options.monitor?.noteEnd();
    }
  }

  async function pollIdleQueue(wanted: ReceiveRequest): Promise<Message[]> {
    const request = new AbortController();
    const stopped = Promise.withResolvers<undefined>();
    const poll = requestMessages(wanted, idleWaitSeconds, request).finally(
      onAbort(options.disconnected ?? signal, () => request.abort()),
    );
    const removeListener = onAbort(signal, () => stopped.resolve(undefined));
    const messages = await Promise.race([poll, stopped.promise]).finally(removeListener);
    if (messages) return messages;
    // After a failure, the messages reappear when their visibility timeout ends.
    const finished = poll.then(returnMessages).catch(() => {});
    options.onBackgroundPoll?.(finished);
    return [];
  }

  function returnMessages(messages: readonly Message[]): Promise<void> {
    const changes = messages.map(({ ReceiptHandle: receiptHandle = "" }) => ({
      receiptHandle,
      seconds: 0,
    }));
    return changeVisibility(receiveSqs, url, changes);
  }

  async function requestMessages(
    { maxMessages, visibilitySeconds }: ReceiveRequest,
    waitSeconds: number,
    request: AbortController,
  ): Promise<Message[]> {
    let abortTimer: NodeJS.Timeout | undefined;
    const removeListener = onAbort(signal, () => {
      abortTimer = setTimeout(() => request.abort(), waitSeconds * 1_000 + responseGraceMs);
    });
    try {
      return await receiveMessages(receiveSqs, url, {
        maxMessages,
        waitSeconds,
        ...(visibilitySeconds !== undefined && { visibilitySeconds }),
        abortSignal: request.signal,
      });
    } finally {
      removeListener();
      clearTimeout(abortTimer);
    }
  }

  async function backOff(cause: unknown): Promise<void> {
    await extendCreationTimeout();
    if (options.isTagged && isAccessDenied(cause)) {
      deniedSince ??= Date.now();
      if (Date.now() - deniedSince < queueCreationTimeoutMs) return waitForQueue();
    }
    if (!isNotFoundError(cause)) {
      const text = `polling ${url} failed and will be retried`;
      const problem = new SpanMqError(text, { code: "RECEIVE_FAILED", cause });
      options.monitor?.noteFailure(problem);
      onProblem(problem);
      return sleep(failureRetryMs, signal);
    }
    await options.onNotFound?.();
    // The broker creates queues on first use, so a new consumer's queue may not exist yet.
    missing ??= { since: Date.now(), isReported: false };
    if (!missing.isReported && Date.now() - missing.since >= queueCreationTimeoutMs) {
      missing.isReported = true;
      onMissing();
    }
    return waitForQueue();
  }

  async function waitForQueue(): Promise<void> {
    // Such consumers can stay for good, so they must not slow down those whose queue is coming.
    if (missingRetryMs === unneededQueueRetryMs) return sleep(missingRetryMs, signal);
    const waiting = waitingByClient.get(receiveSqs) ?? { count: 0 };
    waitingByClient.set(receiveSqs, waiting);
    waiting.count += 1;
    const pacedMs = Math.min(waiting.count * missingQueuePaceMs, unneededQueueRetryMs);
    await sleep(Math.max(missingRetryMs, pacedMs), signal);
    waiting.count -= 1;
  }

  async function extendCreationTimeout(): Promise<void> {
    const since = deniedSince ?? missing?.since;
    if (since === undefined || Date.now() - Math.max(since, needCheckedAt) < needCheckMs) return;
    needCheckedAt = Date.now();
    const isUnneeded = await options.isUnneeded?.();
    missingRetryMs = isUnneeded ? unneededQueueRetryMs : missingQueueRetryMs;
    if (!isUnneeded) return;
    options.monitor?.noteSuccess();
    deniedSince = undefined;
    missing = undefined;
  }

  return receive;
}
