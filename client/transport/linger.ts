import { onAbort } from "../async/waiting.ts";

export const maxLingerMs = 10_000;

/**
 * How long one message may wait for others to share its call.
 *
 * The time runs from the application's call. A message therefore does not linger again after it has
 * waited for its FIFO group, or when it falls back to another queue or broker.
 */
export interface Linger {
  /** A value of `performance.now()`, or 0 if the message does not wait. */
  readonly endsAt: number;
  /** Aborts when the connection starts to close, or moves to another broker. */
  readonly flush: AbortSignal;
  /** Asked just before each call with the message. If false, it rejects with `withdrawn`. */
  readonly maySend?: () => boolean;
}

/** No call has carried the message, so another broker can take it without a duplicate. */
export const withdrawn = new Error("the connection moved while the message waited for its call");

/** A message uses at most a tenth of its time to live, so that it does not leave expired. */
export function startLinger(
  lingerMs: number | undefined,
  timeToLive: number | undefined,
  flush: AbortSignal,
): Linger | undefined {
  if (!lingerMs || flush.aborted) return undefined;
  const waitMs = timeToLive ? Math.min(lingerMs, Number(timeToLive) / 10) : lingerMs;
  return { endsAt: performance.now() + waitMs, flush };
}

/** Holds back one batch, until the earliest end of its messages' linger times. */
export class LingerTimer {
  readonly #done = Promise.withResolvers<void>();
  readonly ended: Promise<void> = this.#done.promise;
  #endsAt = Number.POSITIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  constructor(flush: AbortSignal) {
    const removeListener = onAbort(flush, () => this.end());
    void this.ended.then(removeListener);
  }

  /** Brings the end forward to `endsAt`. The timer keeps the process alive. */
  endBy(endsAt: number): void {
    if (endsAt >= this.#endsAt) return;
    this.#endsAt = endsAt;
    clearTimeout(this.#timer);
    const remainingMs = endsAt - performance.now();
    if (remainingMs > 0) this.#timer = setTimeout(this.#done.resolve, remainingMs);
    else this.#done.resolve();
  }

  end(): void {
    this.endBy(Number.NEGATIVE_INFINITY);
  }
}
