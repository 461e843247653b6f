import { maxBatchEntries } from "../../aws/transport/batches.ts";
import { returnToQueue, type Verdict } from "../handling/outcome.ts";
import type { SpanMqMessage } from "../message/received.ts";

/** No SQS message is larger. */
const maxMessageBytes = 1_024 * 1_024;

export interface BatchLimits {
  readonly maxMessages: number;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
  readonly concurrency: number;
}

/** A message's place in a message group that this consumer owns. */
export interface GroupPlace {
  readonly key: string;
  /** Called when the message has joined the collector, so that the group's next one can follow. */
  readonly onCollected: () => void;
}

interface Entry {
  readonly received: SpanMqMessage;
  readonly validated: SpanMqMessage;
  readonly group: string | undefined;
  readonly dueAt: number;
  readonly isIsolated: boolean;
  /** The first entry of a batch gets the batch to run. Each other entry gets its verdict. */
  readonly resolve: (turn: Entry[] | Verdict) => void;
}

/** `originals` maps each validated message to the received one. Never rejects. */
type BatchRunner = (
  originals: ReadonlyMap<SpanMqMessage, SpanMqMessage>,
  onVerdict: (validated: SpanMqMessage, verdict: Verdict) => void,
) => Promise<Verdict[]>;

/**
 * Gathers messages into batches. To the poll loop, each message has a handler of its own, which
 * ends with its batch. Heartbeats, redelivery and receipts therefore need no rules for batches.
 */
export class BatchCollector {
  /** By received message. A batch can have many messages of a group, but only one batch at a time. */
  readonly groupPlaces = new WeakMap<object, GroupPlace>();
  /** The received messages that each need a batch of their own. */
  readonly isolated = new WeakSet<object>();
  readonly #limits: BatchLimits;
  readonly #runBatch: BatchRunner;
  #pending: Entry[] = [];
  readonly #runningGroups = new Set<string | undefined>();
  /** The messages that wait for memory. */
  readonly #blocked: { readonly bytes: number; readonly resolve: () => void }[] = [];
  #reservedBytes = 0;
  #reservedCount = 0;
  #runningCount = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(limits: BatchLimits, runBatch: BatchRunner) {
    this.#limits = limits;
    this.#runBatch = runBatch;
  }

  /** Returns how many messages to request. Their sizes are unknown, so one receive may not fit. */
  getRoom(): number {
    if (this.#blocked.length > 0) return 0;
    const freeBytes = this.#limits.maxBytes - this.#reservedBytes;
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
  async add(received: SpanMqMessage, validated: SpanMqMessage): Promise<Verdict> {
    if (this.#isStopped) return returnToQueue;
    const { promise, resolve } = Promise.withResolvers<Entry[] | Verdict>();
    const place = this.groupPlaces.get(received);
    const dueAt = Date.now() + this.#limits.maxWaitMs;
    const isIsolated = this.isolated.has(received);
    this.#pending.push({ received, validated, group: place?.key, dueAt, isIsolated, resolve });
    place?.onCollected();
    this.#advance();
    const turn = await promise;
    if (!Array.isArray(turn)) return turn;
    const resolvers = new Map(turn.map((entry) => [entry.validated, entry.resolve]));
    const verdicts = await this.#runBatch(
      new Map(turn.map((entry) => [entry.validated, entry.received])),
      (message, verdict) => resolvers.get(message)?.(verdict),
    );
    for (const { group } of turn) this.#runningGroups.delete(group);
    // The messages of those groups may be due earlier than the one that set the timer.
    this.#clearTimer();
    this.#runningCount -= 1;
    this.#advance();
    return verdicts[0] as Verdict;
  }

  /** Returns the messages whose batch has not started. */
  stop(): void {
    this.#isStopped = true;
    this.#clearTimer();
    for (const { resolve } of this.#pending.splice(0)) resolve(returnToQueue);
  }

  #advance(): void {
    const { maxMessages, maxBytes, concurrency } = this.#limits;
    for (let [next] = this.#blocked; next; [next] = this.#blocked) {
      if (this.#reservedCount > 0 && this.#reservedBytes + next.bytes > maxBytes) break;
      this.#reservedBytes += next.bytes;
      this.#reservedCount += 1;
      this.#blocked.shift()?.resolve();
    }
    if (this.#runningCount >= concurrency) return;
    const ready = this.#listReady();
    const [first] = ready;
    if (!first) return;
    const fillsMemory = this.#blocked.length > 0 && this.#pending.length >= this.#reservedCount;
    const isComplete = ready.length >= maxMessages || ready.some(({ isIsolated }) => isIsolated);
    if (fillsMemory || isComplete) this.#startBatch();
    else
      this.#timer ??= setTimeout(() => this.#startBatch(), Math.max(0, first.dueAt - Date.now()));
  }

  #listReady(): readonly Entry[] {
    if (this.#runningGroups.size === 0) return this.#pending;
    return this.#pending.filter(({ group }) => !this.#runningGroups.has(group));
  }

  #startBatch(): void {
    this.#clearTimer();
    this.#runningCount += 1;
    const batch = this.#listReady().slice(0, this.#limits.maxMessages);
    const isolatedIndex = batch.findIndex(({ isIsolated }) => isIsolated);
    if (isolatedIndex >= 0) batch.splice(Math.max(1, isolatedIndex));
    const started = new Set(batch);
    this.#pending = this.#pending.filter((entry) => !started.has(entry));
    for (const { group } of batch) if (group !== undefined) this.#runningGroups.add(group);
    batch[0]?.resolve(batch);
    this.#advance();
  }

  #clearTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
