/** A long poll returns a waiting message at once, so a queue that is silent this long is empty. */
const emptyAfterMs = 500;
/**
 * Readers renew their credit right after a drain. A gap this short does not restart the silence,
 * because the poll is still open.
 */
const maxCreditGapMs = 100;

/** Measures how long a prefetcher has asked for messages without getting one. */
export class Silence {
  #since = Date.now();
  #receivedAt = 0;
  #noCreditSince: number | undefined = 0;

  /** From this time, the queue counts as empty unless a message arrives. */
  get emptyAt(): number {
    return this.#since + emptyAfterMs;
  }

  /** When the last message arrived. */
  get receivedAt(): number {
    return this.#receivedAt;
  }

  noteMessage(): void {
    this.#receivedAt = Date.now();
    this.#since = this.#receivedAt;
  }

  noteCredit(hasCredit: boolean): void {
    const now = Date.now();
    if (!hasCredit) {
      this.#noCreditSince ??= now;
      return;
    }
    if (now - (this.#noCreditSince ?? now) > maxCreditGapMs) this.#since = now;
    this.#noCreditSince = undefined;
  }
}
