import pLimit from "p-limit";
import { maxBatchEntries } from "../../aws/shared/batches.ts";
import { type Linger, LingerTimer } from "./linger.ts";

const maxConcurrentBatches = 32;
/** Fits a topic's size limit, and an SQS request even if JSON escaping expands every byte. */
const maxBatchBytes = 240 * 1_024;

/** Sends a batch and returns one result per entry, in the same order. */
type SendBatch<E, R> = (entries: readonly E[]) => Promise<readonly PromiseSettledResult<R>[]>;

interface Batch<E, R> {
  readonly entries: E[];
  readonly key: string | undefined;
  bytes: number;
  readonly timer: LingerTimer | undefined;
  readonly results: Promise<readonly PromiseSettledResult<R>[]>;
}

/**
 * Returns a function that adds one entry to a batch and resolves with that entry's result.
 *
 * A batch accepts entries until its call starts. That call waits only while the batch has room and
 * all its entries linger, or while the maximum number of calls is in flight.
 * Entries with different keys never share a batch.
 */
export function createBatcher<E, R>(
  sendBatch: SendBatch<E, R>,
): (entry: E, bytes?: number, key?: string, linger?: Linger) => Promise<R> {
  const limit = pLimit(maxConcurrentBatches);
  let open: Batch<E, R> | undefined;

  async function add(entry: E, bytes = 0, key?: string, linger?: Linger): Promise<R> {
    if (
      !open ||
      open.key !== key ||
      open.entries.length === maxBatchEntries ||
      open.bytes + bytes > maxBatchBytes
    ) {
      open?.timer?.end();
      open = scheduleBatch(key, linger && new LingerTimer(linger.flush));
    }
    const index = open.entries.push(entry) - 1;
    open.bytes += bytes;
    const hasRoom = open.entries.length < maxBatchEntries && open.bytes < maxBatchBytes;
    if (linger && hasRoom) open.timer?.endBy(linger.endsAt);
    else open.timer?.end();
    const result = (await open.results)[index];
    if (result?.status !== "fulfilled") throw result?.reason;
    return result.value;
  }

  function scheduleBatch(key: string | undefined, timer: LingerTimer | undefined): Batch<E, R> {
    const entries: E[] = [];
    function send(): ReturnType<SendBatch<E, R>> {
      if (open?.entries === entries) open = undefined;
      return sendBatch(entries);
    }
    // p-limit never starts a task synchronously, so the caller can still add to `entries`.
    const results = timer ? timer.ended.then(() => limit(send)) : limit(send);
    return { entries, key, bytes: 0, timer, results };
  }

  return add;
}

/** Gives each entry its index as the `Id` that SQS and SNS batch calls require. */
export function withEntryIds<E>(entries: readonly E[]): (E & { Id: string })[] {
  return entries.map((entry, index) => ({ ...entry, Id: String(index) }));
}
