import type { LentSource } from "./kept-source.ts";
import type { RunnerContext } from "./ports.ts";
import type { Session } from "./session.ts";
import { getMaxInFlight } from "./settings.ts";
import type { Transfer } from "./transfer.ts";

/** The first receive is small, because the size of the messages is not known yet. */
const firstReceiveLimit = 10;

/** The messages that a session holds, from receiving to acknowledging. It bounds their memory. */
export class HeldMessages {
  readonly #context: RunnerContext;
  readonly #session: Session;
  readonly #source: LentSource;
  readonly #transfers = new Set<Transfer>();
  readonly #byKey = new Map<string, Transfer>();
  #bytes = 0;
  /** The size of the largest recent message. It decays with each smaller one. */
  #expectedBytes: number | undefined;

  constructor(context: RunnerContext, session: Session, source: LentSource) {
    this.#context = context;
    this.#session = session;
    this.#source = source;
  }

  get count(): number {
    return this.#transfers.size;
  }

  get freeBytes(): number {
    return this.#context.settings.maxInFlightBytes - this.#bytes;
  }

  /** How many more messages the bridge may receive now. */
  get capacity(): number {
    const { settings } = this.#context;
    const byBytes =
      this.#expectedBytes === undefined
        ? firstReceiveLimit
        : Math.ceil(this.freeBytes / this.#expectedBytes);
    return Math.max(0, Math.min(getMaxInFlight(settings) - this.#transfers.size, byBytes));
  }

  /** Returns the messages in the order in which they were received. */
  list(): readonly Transfer[] {
    return [...this.#transfers];
  }

  /** Returns false for a duplicate of a held message. Both are acknowledged together. */
  add(transfer: Transfer): boolean {
    const { key, bytes, deliveries } = transfer;
    const original = key === undefined ? undefined : this.#byKey.get(key);
    if (original) {
      original.deliveries.push(...deliveries);
      return false;
    }
    if (key !== undefined) this.#byKey.set(key, transfer);
    this.#transfers.add(transfer);
    this.#bytes += bytes;
    this.#expectedBytes = Math.max(1, bytes, (this.#expectedBytes ?? 0) * 0.9);
    return true;
  }

  /** Removes messages from the source, including duplicates that arrive meanwhile. */
  async acknowledge(transfers: readonly Transfer[]): Promise<void> {
    for (;;) {
      const deliveries = transfers.flatMap((transfer) => transfer.deliveries.splice(0));
      if (deliveries.length === 0) return;
      await this.#session.call("source", () => this.#source.acknowledge(deliveries));
    }
  }

  /** Acknowledges messages that need no more work, and frees their capacity. */
  async complete(transfers: readonly Transfer[]): Promise<void> {
    // From here on, a new duplicate is a transfer of its own.
    for (const transfer of transfers) this.#forgetKey(transfer);
    try {
      await this.acknowledge(transfers);
      if (transfers.length > 0) this.#context.health.lastProgressAt = this.#context.host.now();
    } finally {
      this.drop(transfers);
    }
  }

  /** Frees the capacity of messages without acknowledging them. */
  drop(transfers: readonly Transfer[]): void {
    for (const transfer of transfers) {
      this.#forgetKey(transfer);
      if (this.#transfers.delete(transfer)) this.#bytes -= transfer.bytes;
    }
    this.#session.monitor.notify();
  }

  #forgetKey(transfer: Transfer): void {
    const { key } = transfer;
    if (key !== undefined && this.#byKey.get(key) === transfer) this.#byKey.delete(key);
  }
}

/** Counts messages that AT_MOST_ONCE removed from the source and may not have delivered. */
export function reportLoss({ counters, emit }: RunnerContext, count: number, detail: string): void {
  if (count === 0) return;
  counters.lostCount += count;
  emit({ event: "lost", count, detail });
}
