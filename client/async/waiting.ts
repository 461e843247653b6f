import { setMaxListeners } from "node:events";

export type Signals = readonly (AbortSignal | undefined)[];

/**
 * Repeats `check` until its result is truthy, and returns that result. The check enforces its own
 * deadline. If a signal aborts, rejects with its reason before the next check.
 *
 * @param intervalMs The pause between checks, or a function of the time since the first.
 */
export async function waitUntil<T>(
  check: (elapsedMs: number) => Promise<T | false>,
  signals: Signals = [],
  intervalMs: number | ((elapsedMs: number) => number) = 500,
): Promise<T> {
  const startedAt = Date.now();
  for (;;) {
    for (const signal of signals) signal?.throwIfAborted();
    const result = await check(Date.now() - startedAt);
    if (result) return result;
    await sleep(typeof intervalMs === "number" ? intervalMs : intervalMs(Date.now() - startedAt));
  }
}

/** Resolves after the delay, or as soon as the signal aborts. Keeps the process alive. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const timer = setTimeout(finish, delayMs);
    const removeListener = onAbort(signal, finish);
    function finish(): void {
      clearTimeout(timer);
      removeListener();
      resolve();
    }
  });
}

/** Returns the promise's value, or `fallback` after the timeout. The work itself continues. */
export async function withDeadline<T, F>(
  promise: Promise<T>,
  timeoutMs: number,
  fallback: F,
): Promise<T | F> {
  const finished = new AbortController();
  try {
    return await Promise.race([promise, sleep(timeoutMs, finished.signal).then(() => fallback)]);
  } finally {
    finished.abort("finished");
  }
}

/** Like `withDeadline` or the given variant of it, but throws an error after the timeout. */
export async function rejectAfter<T>(
  promise: Promise<T>,
  timeoutMs: number,
  createError: () => Error,
  race = withDeadline,
): Promise<T> {
  const answer = await race(
    promise.then((value) => ({ value })),
    timeoutMs,
    undefined,
  );
  if (answer) return answer.value;
  throw createError();
}

/** Calls `listener` when the signal aborts, or now if it has. Returns a function to remove it. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  else signal?.addEventListener("abort", listener, { once: true });
  return () => signal?.removeEventListener("abort", listener);
}

/** Creates a controller whose signal takes any number of listeners without a leak warning. */
export function createSharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
