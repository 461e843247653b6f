import { withDeadline } from "../async/waiting.ts";

/** A failing table must not stop sends or deliveries, so they wait only this long for it. */
const readTimeoutMs = 1_000;

interface RefresherOptions<Value> {
  read(): Promise<Value>;
  /** Receives each value, unless a later read has finished first. */
  apply(value: Value): void;
  /** Receives the first failure of each outage. */
  onFailure(cause: unknown): void;
  /** How long a caller waits for a read. @default 1000 */
  readonly timeoutMs?: number;
}

/** Reads a value again when a caller needs it and it has aged. It has no timer. */
export class Refresher<Value> {
  readonly #options: RefresherOptions<Value>;
  #checkedAt: number;
  #startedCount = 0;
  #appliedNumber = 0;
  #reading: Promise<void> | undefined;
  #isFailing = false;

  /** @param readAt When the caller read its first value. `-Infinity` if it has none. */
  constructor(options: RefresherOptions<Value>, readAt: number) {
    this.#options = options;
    this.#checkedAt = readAt;
  }

  /**
   * Returns a promise to wait for if the value is at least `maxAgeMs` old. A background read starts
   * at half that age, so a frequent caller never waits. Never rejects: after a failure, the last
   * known value applies.
   */
  refresh(maxAgeMs: number): Promise<void> | undefined {
    // A clock that was set back must not prolong the value's use.
    const ageMs = Math.abs(Date.now() - this.#checkedAt);
    if (ageMs < maxAgeMs / 2) return undefined;
    this.#reading ??= this.#check();
    return ageMs < maxAgeMs ? undefined : this.#reading;
  }

  /**
   * Reads again if the wait took far too long. Lambda may have frozen the process during the first
   * read, whose answer is then out of date.
   */
  async #check(): Promise<void> {
    const startedAt = Date.now();
    const { timeoutMs = readTimeoutMs } = this.#options;
    await withDeadline(this.#read(), timeoutMs, undefined);
    if (Date.now() - startedAt > 2 * timeoutMs)
      await withDeadline(this.#read(), timeoutMs, undefined);
    this.#checkedAt = Date.now();
    this.#reading = undefined;
  }

  async #read(): Promise<void> {
    this.#startedCount += 1;
    const number = this.#startedCount;
    try {
      const value = await this.#options.read();
      this.#isFailing = false;
      // A read that passed its deadline can finish after a later one.
      if (number < this.#appliedNumber) return;
      this.#appliedNumber = number;
      this.#options.apply(value);
    } catch (cause) {
      if (!this.#isFailing) this.#options.onFailure(cause);
      this.#isFailing = true;
    }
  }
}
