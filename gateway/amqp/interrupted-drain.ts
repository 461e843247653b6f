import type { Link } from "./link.ts";

/** Qpid JMS repeats a drain right after it has restored its links. */
const maxWaitMs = 1_000;

/**
 * Withholds messages from a restored link until Qpid JMS has repeated its interrupted drain.
 *
 * Before a rollback, Qpid JMS drains each link and discards the messages that it has prefetched.
 * After a reconnection, it repeats an unanswered drain, but then never releases what it discards.
 * Those messages would stay unsettled until the consumer closes. ActiveMQ answers a drain at once,
 * but the gateway waits for SQS, so a lost connection often interrupts one.
 */
export class InterruptedDrain {
  readonly #link: Link;
  readonly #linkNames: Map<string, true>;
  readonly #onEnd: () => void;
  #isAwaited: boolean;
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param linkNames The gateway's links that ended during a drain. A restored link keeps its name.
   * @param onEnd Called when the link may get messages although no drain has come.
   */
  constructor(link: Link, linkNames: Map<string, true>, onEnd: () => void) {
    this.#link = link;
    this.#linkNames = linkNames;
    this.#onEnd = onEnd;
    this.#isAwaited = linkNames.has(link.name);
  }

  /** While this is true, the link must get no message. */
  get isAwaited(): boolean {
    return this.#isAwaited;
  }

  /** Answers the repeated drain. Call it whenever the link's credit may have changed. */
  noteFlow(): void {
    if (!this.#isAwaited || this.#link.credit === 0) return;
    if (this.#link.isDraining) {
      this.#link.finishDrain();
      this.#stopWaiting();
      return;
    }
    this.#timer ??= setTimeout(() => {
      this.#stopWaiting();
      this.#onEnd();
    }, maxWaitMs);
  }

  /** @param mayRollBack The link's client may restore it, and then continue a rollback. */
  end(mayRollBack: boolean): void {
    clearTimeout(this.#timer);
    if (mayRollBack && this.#link.hasUnansweredDrain) this.#linkNames.set(this.#link.name, true);
  }

  #stopWaiting(): void {
    clearTimeout(this.#timer);
    this.#isAwaited = false;
    this.#linkNames.delete(this.#link.name);
  }
}
