import type { TransferHistory } from "./history.ts";
import type { RunnerContext } from "./ports.ts";
import { maxSharedFailures } from "./settings.ts";
import type { Transfer } from "./transfer.ts";

/** What a `maxBatchTime` of -1 means, as in a deployed bridge. Artemis would wait indefinitely. */
const defaultBatchTimeMs = 300_000;

/** Gathers messages and decides when they form a batch. */
export class Batcher {
  readonly #context: RunnerContext;
  readonly #history: TransferHistory;
  readonly #onDue: () => void;
  readonly #gathered: Transfer[] = [];
  #cancelTimer: (() => void) | undefined;

  /** @param onDue Called when `maxBatchTime` may have passed. */
  constructor(context: RunnerContext, history: TransferHistory, onDue: () => void) {
    this.#context = context;
    this.#history = history;
    this.#onDue = onDue;
  }

  add(transfer: Transfer): void {
    this.#gathered.push(transfer);
  }

  /**
   * Removes and returns the next batch, which is empty if none is due.
   *
   * @param canGrow False if no more messages can arrive until these have been sent.
   * @param inFlight The oldest message of the unfinished batches.
   */
  take(canGrow: boolean, inFlight: Transfer | undefined): readonly Transfer[] {
    const [first] = this.#gathered;
    if (!first) return [];
    if (inFlight && (this.#travelsAlone(inFlight) || this.#travelsAlone(first))) return [];
    return this.#gathered.splice(0, this.#chooseSize(first, canGrow));
  }

  cancelTimer(): void {
    this.#cancelTimer?.();
  }

  #chooseSize(first: Transfer, canGrow: boolean): number {
    const { maxBatchSize } = this.#context.settings;
    if (this.#travelsAlone(first)) return 1;
    // The messages of a failed batch have waited once, so they do not wait for others again.
    const failures = this.#history.countFailures(first);
    const isDue =
      failures > 0 || !canGrow || this.#gathered.length >= maxBatchSize || this.#checkTime(first);
    if (!isDue) return 0;
    const end = this.#gathered
      .slice(0, maxBatchSize)
      .findIndex((transfer) => this.#history.countFailures(transfer) !== failures);
    return end < 0 ? maxBatchSize : end;
  }

  /** Returns true if the message has waited for `maxBatchTime`. Otherwise starts the timer. */
  #checkTime({ receivedAt }: Transfer): boolean {
    const { host, settings } = this.#context;
    const batchTimeMs = settings.maxBatchTime === -1 ? defaultBatchTimeMs : settings.maxBatchTime;
    const waitMs = receivedAt + batchTimeMs - host.now();
    if (waitMs <= 0) return true;
    this.#cancelTimer ??= host.schedule(waitMs, () => {
      this.#cancelTimer = undefined;
      this.#onDue();
    });
    return false;
  }

  #travelsAlone(transfer: Transfer): boolean {
    return this.#history.countFailures(transfer) >= maxSharedFailures;
  }
}
