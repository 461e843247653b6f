import { invalidArgument, SpanMqError } from "../errors/errors.ts";

/** Sends that share a signal share one listener, because Node can warn above ten listeners. */
const waitersBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Applies the `signal` option of `send` and `publish`. An aborted signal prevents the send. A
 * later abort ends only the wait, because the request may also carry other callers' messages.
 */
export async function sendUnlessAborted<T>(
  send: () => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (!signal) return send();
  if (typeof signal.addEventListener !== "function")
    throw invalidArgument("the signal option must be an AbortSignal, such as controller.signal");
  if (signal.aborted) throw abortedError(signal, "the message was not sent");
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const removeWaiter = addWaiter(signal, () =>
    reject(abortedError(signal, "the message may have been sent, so a retry can duplicate it")),
  );
  try {
    return await Promise.race([send(), aborted]);
  } finally {
    removeWaiter();
  }
}

/** Calls `waiter` when the signal aborts. Returns a function to remove it. */
function addWaiter(signal: AbortSignal, waiter: () => void): () => void {
  const waiters = waitersBySignal.get(signal) ?? new Set();
  waitersBySignal.set(signal, waiters);
  if (waiters.size === 0) signal.addEventListener("abort", notifyWaiters);
  waiters.add(waiter);
  return () => {
    waiters.delete(waiter);
    if (waiters.size === 0) signal.removeEventListener("abort", notifyWaiters);
  };
}

function notifyWaiters(this: AbortSignal): void {
  for (const waiter of waitersBySignal.get(this) ?? []) waiter();
}

function abortedError(signal: AbortSignal, outcome: string): SpanMqError {
  return new SpanMqError(`the signal aborted: ${outcome}`, {
    code: "ABORTED",
    cause: signal.reason,
  });
}
