import { mapConcurrently } from "../../batches.ts";
import { type DestinationKey, toDestination } from "../../destination/destination.ts";
import { isPattern } from "../../destination/filter.ts";
import type { BrokerRecord } from "../../model/records.ts";
import type { ControlPorts, EventEffects } from "../control-ports.ts";
import { type ReconcileResult, reconcileDestination } from "./reconcile/reconciler.ts";
import { withSharedCalls } from "./shared-calls.ts";

/** A few wildcards are reconciled in the order of their events. */
const maxWildcardsInOrder = 4;
/** One with a new subscription takes over 250 ms, so this keeps within SNS's 100 calls a second. */
const wildcardConcurrency = 25;

/** Reconciles each destination at most once for a batch of events, all of which are applied. */
export class BatchReconciler {
  readonly #ports: ControlPorts;
  readonly #sharedPorts: ControlPorts;
  readonly #broker: BrokerRecord;
  readonly #now: number;
  readonly #wildcards: readonly { key: DestinationKey; effects: EventEffects }[];
  readonly #results = new Map<string, Promise<ReconcileResult>>();

  constructor(
    ports: ControlPorts,
    broker: BrokerRecord,
    events: readonly EventEffects[],
    now: number,
  ) {
    this.#ports = ports;
    this.#sharedPorts = withSharedCalls(ports);
    this.#broker = broker;
    this.#now = now;
    this.#wildcards = events
      .filter(({ isUrgent, refused }) => !isUrgent && refused === undefined)
      .flatMap((effects) => effects.destinations.map((key) => ({ key, effects })))
      .filter(({ key }) => isPattern(toDestination(key)));
  }

  /**
   * At the first event with a wildcard, reconciles all the batch's wildcards together. They list the
   * same rows, and write the demand's root. After a failure, it starts no more of them.
   */
  async reconcileWildcardsWith(event: EventEffects): Promise<void> {
    const wildcards = this.#wildcards;
    if (wildcards.length <= maxWildcardsInOrder || wildcards[0]?.effects !== event) return;
    await mapConcurrently(wildcards, wildcardConcurrency, ({ key, effects }) =>
      this.reconcile(key, effects, true),
    );
  }

  /** After half of the function's time, a resumable event starts only its first destination. */
  reconcile(
    key: DestinationKey,
    { destinations, createRequested = false, isResumable, isUrgent }: EventEffects,
    sharesCalls = isUrgent,
  ): Promise<ReconcileResult> {
    const cacheKey = `${createRequested}|${key}`;
    const known = this.#results.get(cacheKey);
    if (known !== undefined) return known;
    const isLate = this.#ports.clock() - this.#now > this.#ports.handlerTimeoutMs / 2;
    if (isResumable && key !== destinations[0] && isLate) return Promise.resolve({ isDone: false });
    const ports = sharesCalls ? this.#sharedPorts : this.#ports;
    const result = reconcileDestination(ports, this.#broker, key, createRequested, this.#now);
    this.#results.set(cacheKey, result);
    return result;
  }
}
