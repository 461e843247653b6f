import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import type { WireMessage } from "../codec/commands.ts";

/** How long a copy waits for its original, which travels through another queue or subscription. */
const waitMs = 10_000;
const maxWaitingBytes = 32 * 1024 * 1024;
/** The record has two generations, so it covers at least this many originals. */
const generationSize = 50_000;

/** A message of a virtual destination. */
export interface Original {
  readonly source: Destination;
  /** Its copies have the same id and times. */
  readonly id: string;
  readonly timestamp: number;
  readonly expiration: number;
}

/** A message from ActiveMQ. */
export interface Transfer extends Omit<Original, "source"> {
  readonly message: WireMessage;
  readonly destination: Destination;
  /** The destination from which it may have been copied. */
  readonly source: Destination | undefined;
}

export interface Crossing {
  readonly crossedAt: number;
  /** The queues that need ActiveMQ's copy, because a sink takes SpanMQ's. */
  readonly copiedQueues: readonly Destination[];
}

interface Waiter {
  readonly result: Promise<boolean>;
  finish(hasCrossed: boolean): void;
}

/** Records the originals that have crossed from ActiveMQ, and lets copies wait for them. */
export class Crossings {
  #recent = new Map<string, Crossing>();
  #older = new Map<string, Crossing>();
  readonly #waiters = new Map<string, Waiter>();
  #waitingBytes = 0;
  /** By source, the last original that crossed, and when. */
  readonly #latest = new Map<string, { timestamp: number; crossedAt: number }>();
  /** By source. An original that was sent before this time has had a full wait to cross. */
  readonly #overdueBefore = new Map<string, number>();

  /** Call it only when SpanMQ has accepted the original. */
  add(original: Original, copiedQueues: readonly Destination[] = []): void {
    if (this.#recent.size >= generationSize)
      [this.#older, this.#recent] = [this.#recent, new Map()];
    const key = toKey(original);
    this.#recent.set(key, { crossedAt: Date.now(), copiedQueues });
    const { source, timestamp } = original;
    this.#latest.set(toDestinationKey(source), { timestamp, crossedAt: Date.now() });
    this.#waiters.get(key)?.finish(true);
  }

  find(original: Original): Crossing | undefined {
    const key = toKey(original);
    return this.#recent.get(key) ?? this.#older.get(key);
  }

  forget(): void {
    this.#recent.clear();
    this.#older.clear();
  }

  /**
   * Resolves with true when the original crosses, or with false when the wait ends. An overdue
   * original gets no wait, so a backlog of copies waits only once, whatever the prefetch.
   *
   * @param bytes The size of the copy that the caller holds meanwhile.
   */
  async waitFor(original: Original, bytes: number): Promise<boolean> {
    const overdueBefore = this.#overdueBefore.get(toDestinationKey(original.source)) ?? 0;
    if ((original.timestamp || Date.now()) < overdueBefore || this.#waitingBytes >= maxWaitingBytes)
      return false;
    this.#waitingBytes += bytes;
    const hasCrossed = await (this.#waiters.get(toKey(original)) ?? this.#wait(original)).result;
    this.#waitingBytes -= bytes;
    return hasCrossed;
  }

  endWaits(): void {
    for (const waiter of this.#waiters.values()) waiter.finish(false);
  }

  #wait(original: Original): Waiter {
    const [key, source] = [toKey(original), toDestinationKey(original.source)];
    const startedAt = Date.now();
    // A copy keeps half of its remaining time to live.
    const deadline = (startedAt + (original.expiration || Number.POSITIVE_INFINITY)) / 2;
    const { promise: result, resolve } = Promise.withResolvers<boolean>();
    let timer: NodeJS.Timeout;
    const finish = (hasCrossed: boolean): void => {
      clearTimeout(timer);
      this.#waiters.delete(key);
      resolve(hasCrossed);
    };
    const schedule = (): void => {
      timer = setTimeout(check, Math.max(0, Math.min(waitMs, deadline - Date.now())));
    };
    const check = (): void => {
      if (Date.now() >= deadline) finish(false);
      else if (this.#isCatchingUp(source, startedAt)) schedule();
      else {
        this.#overdueBefore.set(source, startedAt);
        finish(false);
      }
    };
    schedule();
    const waiter = { result, finish };
    this.#waiters.set(key, waiter);
    return waiter;
  }

  /** Whether originals that were sent before `time` are still crossing. */
  #isCatchingUp(source: string, time: number): boolean {
    const latest = this.#latest.get(source);
    // A producer can turn timestamps off.
    return (
      !!latest &&
      latest.timestamp > 0 &&
      latest.timestamp <= time &&
      latest.crossedAt > Date.now() - waitMs
    );
  }
}

/** The timestamp tells apart two messages that reuse a deduplication id. */
function toKey({ source, id, timestamp }: Original): string {
  return [toDestinationKey(source), id, timestamp].join(" ");
}
