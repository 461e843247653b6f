import { type CommitOutbox, sleep, sweep } from "../../../client/internal.ts";

/** The time between sweeps, and the age at which a commit is overdue. */
const intervalMs = 20_000;
/**
 * The back-off for each commit whose sends were refused. A missing grant can leave any number of
 * commits pending, and each sweep retries them all.
 */
const intervalPerRefusalMs = 100;
const maxIntervalMs = 3_600_000;

/**
 * Sends the outputs that any gateway left in the table. A sweep reports those that it cannot send.
 */
export class Sweeper {
  /** The number of commits that the last sweep left unsent. */
  overdueCount = 0;
  readonly #outbox: CommitOutbox;
  readonly #stopping = new AbortController();
  #running: Promise<void> | undefined;

  constructor(outbox: CommitOutbox) {
    this.#outbox = outbox;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const result = await sweep(this.#outbox, { minAgeMs: intervalMs, signal }).catch(
        this.#outbox.host.context.onProblem,
      );
      this.overdueCount = result?.unsent ?? this.overdueCount;
      const backOffMs = Math.min((result?.refused ?? 0) * intervalPerRefusalMs, maxIntervalMs);
      await sleep(Math.max(intervalMs, backOffMs), signal);
    }
  }
}
