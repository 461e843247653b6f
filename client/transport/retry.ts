import { classifyLastAttempt } from "../../aws/errors.ts";
import { mapConcurrently } from "../../core/batches.ts";
import { sleep } from "../async/waiting.ts";
import { SpanMqError } from "../errors/errors.ts";

export const retryForMs = 30_000;
const firstDelayMs = 100;
const maxDelayMs = 2_000;
/** DynamoDB reports throttling and contention under these names too. */
const busyTable = /^(ProvisionedThroughputExceeded|Transaction(Canceled|InProgress))/;

/**
 * Repeats a call while AWS throttles it, fails or does not answer. After `retryForMs`, it rejects
 * with the last error, although an earlier attempt may have taken effect.
 */
export async function retryWhileAwsFails<T>(call: () => Promise<T>): Promise<T> {
  const startedAt = Date.now();
  for (let retryCount = 0; ; retryCount++) {
    try {
      return await call();
    } catch (error) {
      if (!isTransient(error)) throw error;
      await sleep(getRetryDelayMs(retryCount));
      if (Date.now() - startedAt >= retryForMs) throw error;
    }
  }
}

/**
 * Like `mapConcurrently`, but repeats the unfinished items while AWS fails. It rejects only after
 * `retryForMs` in which no item has finished, so throttled work takes as long as it needs.
 */
export async function mapWhileAwsFails<T, R>(
  items: readonly T[],
  concurrency: number,
  map: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  const unfinished = new Map(items.entries());
  async function makeProgress(): Promise<void> {
    const { size } = unfinished;
    try {
      await mapConcurrently([...unfinished], concurrency, async ([index, item]) => {
        results[index] = await map(item);
        unfinished.delete(index);
      });
    } catch (error) {
      if (unfinished.size === size) throw error;
    }
  }
  while (unfinished.size > 0) await retryWhileAwsFails(makeProgress);
  return results;
}

/** Returns the backoff after this many retries, with jitter. */
export function getRetryDelayMs(retryCount: number): number {
  return Math.min(firstDelayMs * 2 ** retryCount, maxDelayMs) * (0.5 + Math.random() / 2);
}

/** Whether the same call could succeed later. */
export function isTransient(error: unknown): boolean {
  if (error instanceof SpanMqError)
    return error.code !== "TRANSACTION_REFUSED" && !!error.cause && isTransient(error.cause);
  if (busyTable.test((error as Error).name)) return true;
  const result = classifyLastAttempt(error);
  return result.status !== "rejected" || ["throttled", "unreached"].includes(result.cause);
}
