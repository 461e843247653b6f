import { type Commit, type CommitOutbox, sleep } from "../../../client/internal.ts";

/** The row that shows whether a gateway can use its table. It is no commit's key or marker. */
export const probeKey = "gateway|start";
const probeIntervalMs = 1_000;

/**
 * Reads the markers of inputs. After a failed read, every read fails at once until a probe in the
 * background succeeds, so that deliveries do not wait for a table that hangs.
 */
export class MarkerReader {
  readonly #outbox: CommitOutbox;
  readonly #stopping = new AbortController();
  #outage: Error | undefined;

  constructor(outbox: CommitOutbox) {
    this.#outbox = outbox;
  }

  /** Only a redelivery pays for the second read, of a large commit's early marker. */
  async read(key: string, isRedelivered: boolean): Promise<Commit | undefined> {
    if (this.#outage) throw this.#outage;
    try {
      const { store } = this.#outbox;
      const marker = await store.read(key);
      return marker || !isRedelivered ? marker : await store.resolveEarlyMarker?.(key);
    } catch (error) {
      if (!this.#outage) void this.#waitForTable(error as Error);
      throw error;
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #waitForTable(failure: Error): Promise<void> {
    const { store, host } = this.#outbox;
    const { signal } = this.#stopping;
    this.#outage = failure;
    host.context.onProblem(failure);
    while (this.#outage) {
      await sleep(probeIntervalMs, signal);
      if (signal.aborted) return;
      this.#outage = await store.read(probeKey).then(
        () => undefined,
        (error: Error) => error,
      );
    }
  }
}
