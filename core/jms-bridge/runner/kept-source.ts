import type {
  DeadLetterCause,
  SourceConnection,
  SourceContext,
  SourceDelivery,
  SourceProvider,
} from "./provider.ts";

/** What a session uses of its source. */
export type LentSource = Omit<SourceConnection, "close">;

/**
 * A source connection that can outlast a session. While another end is down, it keeps the
 * unacknowledged messages and offers them to each new session, in their original order.
 *
 * Returning them to the source instead would use one of their deliveries per retry. RabbitMQ
 * discards a message at its delivery limit, and SQS moves it to the dead-letter queue.
 */
export class KeptSource {
  readonly #connection: SourceConnection;
  readonly #link: Link;
  readonly #unacknowledged = new Set<SourceDelivery>();
  /** The unacknowledged messages that the current session has not received yet. */
  #offered: SourceDelivery[] = [];
  #receiving: Promise<void> | undefined;
  #settlingCount = 0;
  #isClosed = false;

  static async connect(provider: SourceProvider, context: SourceContext): Promise<KeptSource> {
    const link: Link = { isBroken: false, onFailure: context.reportFailure };
    function reportFailure(error: unknown): void {
      link.isBroken = true;
      link.onFailure(error);
    }
    return new KeptSource(await provider.connect({ ...context, reportFailure }), link);
  }

  private constructor(connection: SourceConnection, link: Link) {
    this.#connection = connection;
    this.#link = link;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** False if the connection is broken, or if the outcome of an acknowledgement is unknown. */
  get isReusable(): boolean {
    return !this.#isClosed && !this.#link.isBroken && this.#settlingCount === 0;
  }

  /** After `close`, these are the messages that returned to the source. */
  get unacknowledged(): ReadonlySet<SourceDelivery> {
    return this.#unacknowledged;
  }

  /** Hands the connection to a session. The previous session receives nothing more. */
  lend(onFailure: (error: unknown) => void): LentSource {
    const offered = [...this.#unacknowledged];
    this.#offered = offered;
    this.#link.onFailure = onFailure;
    return {
      blocksUntilAcknowledged: this.#connection.blocksUntilAcknowledged ?? false,
      receive: async (maxMessages, maxBytes) => {
        if (offered.length === 0) await this.#receive(maxMessages, maxBytes);
        return offered.splice(0, maxMessages);
      },
      acknowledge: (deliveries) => this.#acknowledge(deliveries),
      deadLetter: (delivery, cause) => this.#deadLetter(delivery, cause),
    };
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#connection.close();
  }

  /** Calls must not overlap, so a session shares the one that its predecessor left pending. */
  #receive(maxMessages: number, maxBytes: number | undefined): Promise<void> {
    this.#receiving ??= this.#watch(async () => {
      for (const delivery of await this.#connection.receive(maxMessages, maxBytes)) {
        this.#unacknowledged.add(delivery);
        this.#offered.push(delivery);
      }
    }).finally(() => {
      this.#receiving = undefined;
    });
    return this.#receiving;
  }

  async #acknowledge(deliveries: readonly SourceDelivery[]): Promise<void> {
    await this.#settle(() => this.#connection.acknowledge(deliveries));
    for (const delivery of deliveries) this.#unacknowledged.delete(delivery);
  }

  async #deadLetter(delivery: SourceDelivery, cause: DeadLetterCause): Promise<boolean> {
    if (!this.#connection.deadLetter) return false;
    const result = await this.#settle(async () => this.#connection.deadLetter?.(delivery, cause));
    if (result === false) return false;
    this.#unacknowledged.delete(delivery);
    return true;
  }

  async #settle<T>(call: () => Promise<T>): Promise<T> {
    this.#settlingCount += 1;
    try {
      return await this.#watch(call);
    } finally {
      this.#settlingCount -= 1;
    }
  }

  async #watch<T>(call: () => Promise<T>): Promise<T> {
    try {
      return await call();
    } catch (error) {
      this.#link.isBroken = true;
      throw error;
    }
  }
}

/** The state that the provider can change while it is still connecting. */
interface Link {
  isBroken: boolean;
  onFailure(error: unknown): void;
}
