import { maxBatchEntries } from "../../aws/shared/batches.ts";
import { withResolvers } from "../../core/with-resolvers.ts";
import type { Verdict } from "../consumer/outcome.ts";
import { returnToQueue } from "./runner.ts";

/** No SQS message is larger. */
const maxMessageBytes = 1_024 * 1_024;

export interface BatchLimits {
  readonly maxMessages: number;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
  readonly concurrency: number;
}

interface Entry<Item> {
  readonly item: Item;
  readonly dueAt: number;
  /** The first entry of a batch gets the batch to run. Each other entry gets its verdict. */
  readonly resolve: (turn: Entry<Item>[] | Verdict) => void;
}

/**
 * Gathers messages into batches. To the poll loop, each message has a handler of its own, which
 * ends with its batch. Heartbeats, redelivery and receipts therefore need no rules for batches.
 */
export class BatchCollector<Item> {
  readonly limits: BatchLimits;
  readonly #runBatch: (items: Item[]) => Promise<Verdict[]>;
  readonly #pending: Entry<Item>[] = [];
  /** The messages that wait for memory. */
  readonly #blocked: { readonly bytes: number; readonly resolve: () => void }[] = [];
  #reservedBytes = 0;
  #reservedCount = 0;
  #runningCount = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  /** @param runBatch Never rejects. */
  constructor(limits: BatchLimits, runBatch: (items: Item[]) => Promise<Verdict[]>) {
    this.limits = limits;
    this.#runBatch = runBatch;
  }

  /** Returns how many messages to request. Their sizes are unknown, so one receive may not fit. */
  getRoom(): number {
    if (this.#blocked.length > 0) return 0;
    const freeBytes = this.limits.maxBytes - this.#reservedBytes;
    return Math.max(maxBatchEntries, Math.floor(freeBytes / maxMessageBytes));
  }

  /** Runs a message's delivery, which includes the download of a large body, once the body fits. */
  async reserve<T>(bytes: number, deliver: () => Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => {
      this.#blocked.push({ bytes, resolve });
      this.#advance();
    });
    try {
      return await deliver();
    } finally {
      this.#reservedBytes -= bytes;
      this.#reservedCount -= 1;
      this.#advance();
    }
  }

  /** A batch runs within its first message's call, so `close()` and tracing see it as a handler. */
  async add(item: Item): Promise<Verdict> {
    if (this.#isStopped) return returnToQueue;
    const { promise, resolve } = withResolvers<Entry<Item>[] | Verdict>();
    this.#pending.push({ item, dueAt: Date.now() + this.limits.maxWaitMs, resolve });
    this.#advance();
    const turn = await promise;
    if (!Array.isArray(turn)) return turn;
    const verdicts = await this.#runBatch(turn.map((entry) => entry.item));
    for (const [index, verdict] of verdicts.entries()) turn[index]?.resolve(verdict);
    this.#runningCount -= 1;
    this.#advance();
    return verdicts[0] as Verdict;
  }

  /** Returns the messages whose batch has not started. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    for (const { resolve } of this.#pending.splice(0)) resolve(returnToQueue);
  }

  #advance(): void {
    const { maxMessages, maxBytes, concurrency } = this.limits;
    for (let [next] = this.#blocked; next; [next] = this.#blocked) {
      if (this.#reservedCount > 0 && this.#reservedBytes + next.bytes > maxBytes) break;
      this.#reservedBytes += next.bytes;
      this.#reservedCount += 1;
      this.#blocked.shift()?.resolve();
    }
    const [first] = this.#pending;
    if (!first || this.#runningCount >= concurrency) return;
    const fillsMemory = this.#blocked.length > 0 && this.#pending.length >= this.#reservedCount;
    if (fillsMemory || this.#pending.length >= maxMessages) this.#startBatch();
    else
      this.#timer ??= setTimeout(() => this.#startBatch(), Math.max(0, first.dueAt - Date.now()));
  }

  #startBatch(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#runningCount += 1;
    const batch = this.#pending.splice(0, this.limits.maxMessages);
    batch[0]?.resolve(batch);
    this.#advance();
  }
}
