import { FreezeDetector, withCallDeadline } from "../async/freezes.ts";
import { onAbort } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { SpanMqError } from "../errors/errors.ts";
import { FailoverError } from "./errors.ts";
import { BrokerSession } from "./session.ts";

interface CandidateOptions {
  readonly openContext: () => Promise<ConnectionContext>;
  readonly healthCheckTimeoutMs: number;
  readonly onProblem: (problem: Error) => void;
  /** Aborts when the connection has no more work for any broker. */
  readonly stopped: AbortSignal;
}

/** One broker of the failover list, and what is known about its health. */
export class Candidate {
  readonly broker: string;
  /** Undefined until the broker has been reached. */
  session: BrokerSession | undefined;
  /** When the current run of successful health checks began. */
  healthySince: number | undefined;
  /** Why the broker is unavailable. Undefined if it is healthy or unchecked. */
  failure: unknown;
  readonly #options: CandidateOptions;
  #runningCheck: Promise<BrokerSession | undefined> | undefined;

  constructor(broker: string, options: CandidateOptions) {
    this.broker = broker;
    this.#options = options;
  }

  async open(): Promise<BrokerSession> {
    if (this.session) return this.session;
    const context = await this.#options.openContext();
    this.#options.stopped.throwIfAborted();
    this.session ??= new BrokerSession(this.broker, context);
    return this.session;
  }

  /** Returns the session if the broker is healthy. Concurrent calls share one check. */
  check(): Promise<BrokerSession | undefined> {
    this.#runningCheck ??= this.#runCheck().finally(() => {
      this.#runningCheck = undefined;
    });
    return this.#runningCheck;
  }

  /** Reports the first failure of each outage. */
  recordFailure(cause: unknown): void {
    const isNew = this.failure === undefined;
    this.failure = cause;
    this.healthySince = undefined;
    if (!isNew || this.#options.stopped.aborted) return;
    const text =
      `broker ${this.broker} is unavailable, and any messages it holds may wait until it ` +
      `recovers: ${cause}`;
    this.#options.onProblem(
      new FailoverError(text, { code: "BROKER_UNAVAILABLE", broker: this.broker, cause }),
    );
  }

  /** A broker gets a second attempt if it was healthy, or if a freeze may have broken the first. */
  async #runCheck(): Promise<BrokerSession | undefined> {
    const freezes = new FreezeDetector();
    try {
      await this.#attemptCheck().catch((error: unknown) => {
        if (this.healthySince === undefined && !freezes.hasFrozen) throw error;
        return this.#attemptCheck();
      });
      this.failure = undefined;
      this.healthySince ??= Date.now();
      return this.session;
    } catch (cause) {
      this.recordFailure(cause);
      return undefined;
    } finally {
      freezes.stop();
    }
  }

  async #attemptCheck(): Promise<void> {
    const { healthCheckTimeoutMs, stopped } = this.#options;
    stopped.throwIfAborted();
    const attempt = new AbortController();
    const stop = Promise.withResolvers<never>();
    const removeListener = onAbort(stopped, () => stop.reject(stopped.reason));
    try {
      const check = this.open().then((session) => session.checkHealth(attempt.signal));
      const answered = Promise.race([check, stop.promise]).then(() => true);
      if (await withCallDeadline(answered, healthCheckTimeoutMs, false)) return;
      const text = `no answer to a health check within ${healthCheckTimeoutMs / 1_000} s`;
      throw new SpanMqError(text, { code: "TIMEOUT" });
    } finally {
      attempt.abort();
      removeListener();
    }
  }
}
