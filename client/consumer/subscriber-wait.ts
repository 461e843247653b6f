import { readFeedingTime } from "../../core/broker/destinations/readiness.ts";
import { viewPropagationMs } from "../../core/config/timing.ts";
import { includesTopic, splitComposite } from "../../core/destination/composite.ts";
import { type Destination, toDestination } from "../../core/destination/destination.ts";
import { compileFilter, type DestinationFilter } from "../../core/destination/filter.ts";
import { buildClientPresence } from "../../core/presence/consumers.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import { onAbort, waitUntil, withDeadline } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import type { Announcer } from "./announcer.ts";
import { readProcessedNumber } from "./ready.ts";

const maxWaitMs = 5_000;
const pollIntervalMs = 100;
const periodMs = 60_000;

interface UnseenSubscriber {
  readonly spec: ConsumerSpec;
  readonly matches: DestinationFilter;
  readonly addedAt: number;
}

/**
 * Waits until the broker routes events to a connection's new subscribers. Callers share their
 * waits, which never reject. An outage must not keep a process from starting, so after one wait has
 * failed, none follows for a minute.
 */
export class SubscriberWait {
  readonly #context: ConnectionContext;
  readonly #announcer: Announcer;
  readonly #closing: AbortSignal;
  /** By consumer id. */
  readonly #unseen = new Map<string, UnseenSubscriber>();
  #nextOwnWaitAt = 0;
  #pausedUntil = 0;
  /** Reads for the subscribers that were unseen when it began. */
  #running: Promise<void> | undefined;

  constructor(context: ConnectionContext, announcer: Announcer, closing: AbortSignal) {
    this.#context = context;
    this.#announcer = announcer;
    this.#closing = closing;
  }

  /**
   * Notes an announced subscriber. Another connection may publish next, so this shares a running
   * wait, or starts one once a minute. More would slow a series down, so `publish` starts those.
   */
  async add(spec: ConsumerSpec, signal: AbortSignal | undefined): Promise<void> {
    const now = Date.now();
    const destination = toDestination(spec.destination);
    if (!includesTopic(destination) || now < this.#pausedUntil) return;
    this.#unseen.set(spec.id, { spec, matches: compileFilter(destination), addedAt: now });
    if (!this.#running) {
      if (now < this.#nextOwnWaitAt) return;
      this.#nextOwnWaitAt = now + periodMs;
    }
    const aborted = Promise.withResolvers<void>();
    const removeListener = onAbort(signal, () => aborted.resolve());
    await Promise.race([this.#join(spec.id), aborted.promise]);
    removeListener();
  }

  remove({ id }: ConsumerSpec): void {
    this.#unseen.delete(id);
  }

  /** Returns a function to call if all the consumers prove ready. Newer ones then stay unseen. */
  prepareClear(): () => void {
    const ids = [...this.#unseen.keys()];
    return () => {
      for (const id of ids) this.#unseen.delete(id);
    };
  }

  /** Returns a wait if an unseen subscriber should get a message to this destination. */
  findWait(parseDestination: () => Destination): Promise<void> | undefined {
    if (this.#unseen.size === 0) return undefined;
    const parts = splitComposite(parseDestination());
    const staleAt = Date.now() - periodMs;
    let newestId: string | undefined;
    for (const [id, { matches, addedAt }] of this.#unseen) {
      if (addedAt <= staleAt) this.#unseen.delete(id);
      else if (parts.some(matches)) newestId = id;
    }
    return newestId === undefined ? undefined : this.#join(newestId);
  }

  /** A subscriber that is newer than the running wait needs the next one too. */
  #join(id: string): Promise<void> {
    const waitUntilSeen = async (): Promise<void> => {
      while (this.#unseen.has(id)) {
        this.#running ??= this.#waitForUnseen();
        await this.#running;
      }
    };
    return withDeadline(waitUntilSeen(), maxWaitMs, undefined);
  }

  async #waitForUnseen(): Promise<void> {
    const specs = [...this.#unseen.values()].map(({ spec }) => spec);
    const finished = new AbortController();
    const routed = this.#waitUntilRouted(specs, finished.signal).then(() => true);
    const isRouted = await withDeadline(routed, maxWaitMs, false).catch(() => false);
    finished.abort();
    this.#running = undefined;
    for (const spec of specs) this.remove(spec);
    if (isRouted) return;
    this.#unseen.clear();
    this.#pausedUntil = Date.now() + periodMs;
  }

  /** Leaves out `subscriptionGrace`, which is usually longer than the whole wait. */
  async #waitUntilRouted(consumers: ConsumerSpec[], finished: AbortSignal): Promise<void> {
    const { id: connection, stateStore } = this.#context;
    this.#announcer.sendMerged();
    const { count } = this.#announcer;
    const check = async (): Promise<boolean> => (await readProcessedNumber(this.#context)) >= count;
    await waitUntil(check, [this.#closing, finished], pollIntervalMs);
    const presences = buildClientPresence({ connection, consumers }, 0);
    const feedingAt = await readFeedingTime(stateStore, presences);
    const routedAt = Math.min(feedingAt, Date.now() + viewPropagationMs);
    await waitUntil(async () => Date.now() >= routedAt, [this.#closing, finished], pollIntervalMs);
  }
}
