import { TaskSet } from "../async/tasks.ts";
import { onAbort, withDeadline } from "../async/waiting.ts";

/** A crash ends the handlers of every connection, and of every copy of this package. */
export const gateKey: unique symbol = Symbol.for("spanmq.handlerGate");

/** Bounds each wait, because a handler may hang, run for hours, or wait for another's reply. */
export const maxGateWaitMs = 30_000;

export function getHandlerGate(): HandlerGate {
  const holder = globalThis as { [gateKey]?: HandlerGate };
  holder[gateKey] ??= new HandlerGate();
  return holder[gateKey];
}

/**
 * Lets a message that may kill the process run alone. Its turn waits for the running handlers, and
 * holds back new ones. Both waits are bounded, so a slow handler can still share a crash, which
 * does not count against its message. Turns never overlap, because their crashes do count.
 */
export class HandlerGate {
  /** The ordinary deliveries that have arrived since the last turn began. */
  #shared = new TaskSet();
  readonly #turns = new TaskSet();
  /** Set while ordinary deliveries have to wait. */
  #reopened: Promise<void> | undefined;

  runShared<T>(deliver: () => Promise<T>, stopping: AbortSignal): Promise<T> {
    const reopened = this.#reopened;
    if (reopened === undefined) return this.#shared.run(deliver);
    return this.#shared.run(() => waitFor(reopened, stopping, 2 * maxGateWaitMs).then(deliver));
  }

  /**
   * Returns `undefined` without running the delivery if earlier turns take too long. A turn ends
   * early when its message is no longer hidden, because another consumer may have it then.
   */
  async runAlone<T>(
    deliver: () => Promise<T>,
    stopping: AbortSignal,
    message: { readonly isHidden: boolean },
  ): Promise<T | undefined> {
    const started = Promise.withResolvers<void>();
    const ended = Promise.withResolvers<void>();
    void this.#turns.run(async () => {
      started.resolve();
      let hasEnded: boolean;
      do hasEnded = await waitFor(ended.promise);
      while (!hasEnded && message.isHidden);
    }, "turn");
    try {
      if (!(await waitFor(started.promise, stopping))) return undefined;
      return await this.#holdOthers(deliver, stopping);
    } finally {
      ended.resolve();
    }
  }

  async #holdOthers<T>(deliver: () => Promise<T>, stopping: AbortSignal): Promise<T> {
    const reopened = Promise.withResolvers<void>();
    const running = this.#shared;
    this.#reopened = reopened.promise;
    this.#shared = new TaskSet();
    await waitFor(running.drain(), stopping);
    const result = deliver();
    await waitFor(Promise.allSettled([result]));
    this.#reopened = undefined;
    reopened.resolve();
    return result;
  }
}

/** Returns whether the event came before the timeout, and before the signal aborted. */
async function waitFor(
  event: Promise<unknown>,
  signal?: AbortSignal,
  timeoutMs = maxGateWaitMs,
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const removeListener = onAbort(signal, () => resolve(false));
  void event.then(() => resolve(true));
  return withDeadline(promise, timeoutMs, false).finally(removeListener);
}
