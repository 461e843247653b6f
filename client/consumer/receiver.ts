import type { Message, SQSClient } from "@aws-sdk/client-sqs";
import { isAccessDenied, isNotFoundError } from "../../aws/shared/errors.ts";
import { receiveMessages } from "../../aws/sqs/messages.ts";
import { SpanMqError } from "../shared/errors.ts";
import { createSharedController, onAbort, sleep } from "../shared/waiting.ts";

const activeWaitSeconds = 1;
const idleWaitSeconds = 20;
const idleAfterMs = 30_000;
/** Time allowed for a poll's response to arrive during shutdown, on top of its wait time. */
const responseGraceMs = 2_000;
const failureRetryMs = 2_000;
const missingQueueRetryMs = 500;
const queueCreationTimeoutMs = 60_000;
/** A queue that becomes needed just before a check still has the rest of the timeout to appear. */
const needCheckMs = queueCreationTimeoutMs / 2;

export interface ReceiverOptions {
  readonly receiveSqs: SQSClient;
  readonly url: string;
  /** Overrides the queue's visibility timeout. */
  readonly visibilitySeconds?: number | undefined;
  readonly waitTimeSeconds?: number | undefined;
  /** IAM checks the queue's tag, so it denies polls until the queue and its tag are in effect. */
  readonly isTagged?: boolean | undefined;
  /** Aborts when the consumer starts to close. */
  readonly signal: AbortSignal;
  readonly onProblem: (problem: Error) => void;
  /** Awaited after each poll that finds no queue. Never rejects. */
  readonly onNotFound?: () => Promise<void>;
  /** Whether the broker has no reason to create the queue yet. Never rejects. */
  readonly isUnneeded?: () => Promise<boolean>;
  /** Called once each time the queue has been missing for a minute. */
  readonly onMissing: () => void;
}

/**
 * Returns a function that polls a queue once. After a failure it pauses and returns no messages.
 *
 * SQS keeps serving a poll that the client aborts, and hides any message it hands to that poll.
 * An active queue therefore gets brief polls, which shutdown lets finish. Only the long poll of
 * an idle queue is aborted.
 *
 * @param hasPrefetched Whether shutdown would return messages, which an aborted poll would hide.
 */
export function createReceiver(
  options: ReceiverOptions,
  hasPrefetched: () => boolean = () => false,
): (maxMessages: number) => Promise<Message[]> {
  const { receiveSqs, url, waitTimeSeconds, visibilitySeconds, signal, onProblem, onMissing } =
    options;
  // Shutdown gives all active polls the same deadline, and polls that share a signal cost less.
  const activePolls = createSharedController();
  let lastActiveAt = Date.now();
  let needCheckedAt = 0;
  let deniedSince: number | undefined;
  let missing: { readonly since: number; isReported: boolean } | undefined;

  async function receive(maxMessages: number): Promise<Message[]> {
    try {
      const messages = await requestMessages(maxMessages);
      missing = undefined;
      deniedSince = undefined;
      if (messages.length > 0 || hasPrefetched()) lastActiveAt = Date.now();
      return messages;
    } catch (error) {
      if (!signal.aborted) await backOff(error);
      return [];
    }
  }

  async function requestMessages(maxMessages: number): Promise<Message[]> {
    const isIdle = waitTimeSeconds === undefined && Date.now() - lastActiveAt >= idleAfterMs;
    const waitSeconds = isIdle ? idleWaitSeconds : (waitTimeSeconds ?? activeWaitSeconds);
    const request = isIdle ? new AbortController() : activePolls;
    let abortTimer: NodeJS.Timeout | undefined;
    const removeListener = onAbort(signal, () => {
      abortTimer = setTimeout(
        () => request.abort(),
        isIdle ? 0 : waitSeconds * 1_000 + responseGraceMs,
      );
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
      if (Date.now() - deniedSince < queueCreationTimeoutMs)
        return sleep(missingQueueRetryMs, signal);
    }
    if (!isNotFoundError(cause)) {
      onProblem(
        new SpanMqError(`polling ${url} failed and will be retried`, {
          code: "RECEIVE_FAILED",
          cause,
        }),
      );
      return sleep(failureRetryMs, signal);
    }
    await options.onNotFound?.();
    // The broker creates queues on first use, so a new consumer's queue may not exist yet.
    missing ??= { since: Date.now(), isReported: false };
    if (!missing.isReported && Date.now() - missing.since >= queueCreationTimeoutMs) {
      missing.isReported = true;
      onMissing();
    }
    return sleep(missingQueueRetryMs, signal);
  }

  async function extendCreationTimeout(): Promise<void> {
    const since = deniedSince ?? missing?.since;
    if (since === undefined || Date.now() - Math.max(since, needCheckedAt) < needCheckMs) return;
    needCheckedAt = Date.now();
    if (!(await options.isUnneeded?.())) return;
    deniedSince = undefined;
    missing = undefined;
  }

  return receive;
}
