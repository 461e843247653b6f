import { setTimeout as sleep } from "node:timers/promises";
import { inspect, isDeepStrictEqual } from "node:util";
import { checkInteger, invalidArgument, SpanMqError } from "../../client/internal.ts";
import type { PromoteRequest, RecoveryResult } from "../types/standby.ts";

export type WaitOptions = Pick<PromoteRequest, "timeoutMs" | "signal" | "onProgress">;

export interface Reading {
  readonly progress: RecoveryResult;
  /** What the operation is waiting for. Absent once it is complete. */
  readonly waitingFor?: string;
  /** The wait has a fixed length, so it does not count towards the timeout. */
  readonly isSettling?: true;
  /** A promotion has finished with its queues. The timeout restarts once for its subscriptions. */
  readonly hasRouted?: true;
}

export const defaultTimeoutMs = 180_000;
const pollIntervalMs = 500;

/** Call this before the operation starts, because a later error would not stop it. */
export function checkWaitOptions({ timeoutMs, signal }: WaitOptions): void {
  checkInteger("timeoutMs", timeoutMs, 1);
  if (signal?.aborted) throw new SpanMqError("the signal was aborted", { code: "ABORTED" });
}

/** Polls an operation that the brokers run. The timeout restarts whenever it makes progress. */
export async function waitForRecovery(
  read: () => Promise<Reading>,
  { timeoutMs = defaultTimeoutMs, signal, onProgress }: WaitOptions,
): Promise<RecoveryResult> {
  let previous: RecoveryResult | undefined;
  let deadline = Date.now() + timeoutMs;
  let hadRouted = false;
  for (;;) {
    const { progress, waitingFor, isSettling, hasRouted = false } = await read();
    if (waitingFor === undefined) return progress;
    const current = { ...progress, waitingFor };
    if (!isDeepStrictEqual(current, previous)) onProgress?.(current);
    const hasProgressed =
      previous && (progress.sent > previous.sent || progress.total > previous.total);
    if (hasProgressed || isSettling || hasRouted !== hadRouted) deadline = Date.now() + timeoutMs;
    hadRouted = hasRouted;
    previous = current;
    const advice = 'The operation continues. Follow it with "spanmq status", or run it again.';
    if (signal?.aborted)
      throw new SpanMqError(`stopped waiting for ${waitingFor}. ${advice}`, { code: "ABORTED" });
    if (!isSettling && Date.now() >= deadline) {
      const cause = progress.error === undefined ? "" : ` (${progress.error})`;
      throw new SpanMqError(`waited ${timeoutMs / 1_000} s for ${waitingFor}${cause}. ${advice}`, {
        code: "TIMEOUT",
      });
    }
    await sleep(pollIntervalMs);
  }
}

/** A smaller number is a date before 2001, so the caller meant a duration or seconds. */
const earliestTimeMs = 1e12;

/** Converts a `Date` or a time in epoch milliseconds. */
export function toTime(name: string, value: Date | number): number {
  const time = value instanceof Date ? value.getTime() : value;
  if (Number.isSafeInteger(time) && time >= earliestTimeMs) return time;
  throw invalidArgument(
    `${name} ${inspect(value)} must be a Date or milliseconds since the epoch, ` +
      "such as Date.now() - 3_600_000",
  );
}
