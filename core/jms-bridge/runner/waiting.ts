import type { BridgeHost } from "./ports.ts";

/** Lets tasks wait for a condition. Call `notify` after changing the state that it tests. */
export class Monitor {
  readonly #host: BridgeHost;
  readonly #checks = new Set<() => void>();

  constructor(host: BridgeHost) {
    this.#host = host;
  }

  notify(): void {
    for (const check of this.#checks) check();
  }

  /** Resolves when the condition has become true, or after `timeoutMs`. */
  async waitUntil(condition: () => boolean, timeoutMs?: number): Promise<void> {
    if (condition()) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancelTimer =
      timeoutMs === undefined ? undefined : this.#host.schedule(timeoutMs, resolve);
    function check(): void {
      if (condition()) resolve();
    }
    this.#checks.add(check);
    await promise;
    this.#checks.delete(check);
    cancelTimer?.();
  }
}

/** Puts a time limit on calls into providers, and ends them all when their connections close. */
export class CallGuard {
  readonly #host: BridgeHost;
  readonly #pending = new Set<(error: Error) => void>();
  #isAbandoned = false;

  constructor(host: BridgeHost) {
    this.#host = host;
  }

  /**
   * @param shouldExtend Checked at each timeout. While it returns true, the call may continue. Once
   * it returns false, the call gets one more `timeoutMs`.
   */
  async run<T>(
    call: () => Promise<T>,
    timeoutMs: number,
    shouldExtend?: () => boolean,
  ): Promise<T> {
    if (this.#isAbandoned) throw createAbandonedError();
    const host = this.#host;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    let cancelTimer = host.schedule(timeoutMs, onTimeout);
    let wasExtended = false;

    function onTimeout(): void {
      const isExtended = shouldExtend?.() ?? false;
      if (isExtended || wasExtended) cancelTimer = host.schedule(timeoutMs, onTimeout);
      else reject(new Error(`no response within ${timeoutMs} ms`));
      wasExtended = isExtended;
    }

    this.#pending.add(reject);
    try {
      Promise.resolve(call()).then(resolve, reject);
      return await promise;
    } finally {
      cancelTimer();
      this.#pending.delete(reject);
    }
  }

  abandonAll(): void {
    this.#isAbandoned = true;
    for (const reject of this.#pending) reject(createAbandonedError());
  }
}

function createAbandonedError(): Error {
  return new Error("the bridge disconnected before the response arrived");
}
