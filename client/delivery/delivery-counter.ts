import type { DeliveryCount } from "../../aws/dynamodb/delivery-counts.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { adviseIfDenied } from "../errors/denial.ts";
import { SpanMqError } from "../errors/errors.ts";

const refundRetryMs = 5_000;
/** Bounds the memory of a client that may never update the table. */
const maxOwedRefunds = 10_000;

const counters = new WeakMap<ConnectionContext, DeliveryCounter>();

/** Returns the counter that a connection's consumers share. */
export function getDeliveryCounter(context: ConnectionContext): DeliveryCounter {
  const counter = counters.get(context) ?? new DeliveryCounter(context);
  counters.set(context, counter);
  return counter;
}

export type JoinWrite = <T>(write: Promise<T>) => Promise<T>;

/**
 * Makes the writes that start together finish together, in their first order. DynamoDB answers in
 * any order, which would shuffle the messages that are received or returned together.
 */
export function createWriteJoiner(): JoinWrite {
  const writes: Promise<unknown>[] = [];
  let settled: Promise<unknown> | undefined;
  return async (write) => {
    if (writes.push(write) === 1)
      settled = Promise.resolve().then(() => Promise.allSettled(writes.splice(0)));
    await settled;
    return write;
  };
}

/**
 * Writes delivery counts. A refund takes back a failure that was counted in advance. If the table
 * does not accept it, it is owed: it joins the message's next write, and is retried in the
 * background.
 *
 * Crash window: owed refunds are lost with the process, so those deliveries count as crashes.
 */
class DeliveryCounter {
  readonly #context: ConnectionContext;
  readonly #owedRefunds = new Map<string, number>();
  #retryTimer: NodeJS.Timeout | undefined;

  constructor(context: ConnectionContext) {
    this.#context = context;
  }

  /** Returns `undefined` if the table fails. The message is then never dead-lettered on a guess. */
  async add(
    key: string,
    messageId: string,
    amounts: DeliveryCount,
  ): Promise<DeliveryCount | undefined> {
    const { addresses, onProblem } = this.#context;
    try {
      return await this.#write(key, amounts);
    } catch (cause) {
      const refunds = amounts.postponements - amounts.deliveries;
      if (refunds > 0) this.#owe(key, refunds);
      const text =
        `could not count a delivery of message ${messageId}: ` +
        adviseIfDenied(
          cause,
          `check that the consumer may update ${addresses.own.auditTable} (grantConsume and addConsumer allow it)`,
        );
      onProblem(new SpanMqError(text, { code: "STORE_UNAVAILABLE", cause }));
      return undefined;
    }
  }

  async #write(key: string, change: DeliveryCount): Promise<DeliveryCount> {
    const owed = this.#owedRefunds.get(key) ?? 0;
    this.#owedRefunds.delete(key);
    try {
      const amounts = { ...change, postponements: change.postponements + owed };
      return await this.#context.deliveryCounts.add(key, amounts);
    } catch (error) {
      if (owed > 0) this.#owe(key, owed);
      throw error;
    }
  }

  #owe(key: string, refunds: number): void {
    if (this.#owedRefunds.size >= maxOwedRefunds && !this.#owedRefunds.has(key)) return;
    this.#owedRefunds.set(key, (this.#owedRefunds.get(key) ?? 0) + refunds);
    this.#retryTimer ??= setTimeout(() => void this.#retryRefunds(), refundRetryMs).unref();
  }

  /** Stops at the first failure, which schedules the next attempt and was reported before. */
  async #retryRefunds(): Promise<void> {
    this.#retryTimer = undefined;
    for (const key of [...this.#owedRefunds.keys()]) {
      const totals = await this.#write(key, { deliveries: 0, postponements: 0 }).catch(() => {});
      if (!totals) return;
    }
  }
}
