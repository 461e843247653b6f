import { toDestination, toDestinationKey } from "../../../core/destination/destination.ts";
import type { WireDestination } from "../codec/commands.ts";

/** How long the temporary destinations of a lost `failover:` client wait for it to reconnect. */
export const keepTemporariesMs = 60_000;
/** A consumer can hold 10,000 requests, each with its own temporary queue. */
const maxReplyAddresses = 20_000;

export type TemporaryWatcher = (destination: WireDestination, exists: boolean) => void;

interface Temporary {
  readonly destination: WireDestination;
  readonly address: string;
  removalTimer?: NodeJS.Timeout;
}

/**
 * The most recent reply addresses that belong to other gateways or to SpanMQ clients. The gateway
 * never learns of their deletion, so it forgets the oldest.
 */
export class ReplyAddresses {
  /** Oldest first. */
  readonly #addresses = new Set<string>();
  readonly #watchers = new Set<TemporaryWatcher>();

  add(address: string): void {
    const isKnown = this.#addresses.delete(address);
    this.#addresses.add(address);
    if (!isKnown) this.#notify(this.#watchers, address, true);
    if (this.#addresses.size <= maxReplyAddresses) return;
    const [oldest = ""] = this.#addresses;
    this.#addresses.delete(oldest);
    this.#notify(this.#watchers, oldest, false);
  }

  /** Reports each known address, and then each change. Returns a function that stops this. */
  watch(watcher: TemporaryWatcher): () => void {
    for (const address of this.#addresses) this.#notify([watcher], address, true);
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  #notify(watchers: Iterable<TemporaryWatcher>, address: string, exists: boolean): void {
    const { kind: type, name } = toDestination(address);
    for (const watcher of watchers) watcher({ type, name }, exists);
  }
}

/**
 * A client chooses the name of its temporary destination, but only SpanMQ's address can be routed.
 * All OpenWire connections of a gateway share this map between the two.
 */
export class TemporaryNames {
  /** The reply addresses from elsewhere that any connection has received. */
  readonly replies = new ReplyAddresses();
  readonly #byName = new Map<string, Temporary>();
  readonly #byAddress = new Map<string, Temporary>();
  readonly #watchers = new Set<TemporaryWatcher>();

  findAddress(destination: WireDestination): string | undefined {
    return this.#byName.get(toKey(destination))?.address;
  }

  findName(address: string): WireDestination | undefined {
    return this.#byAddress.get(address)?.destination;
  }

  /** Replaces any earlier address of the name, and cancels `removeLater`. */
  add(destination: WireDestination, address: string): void {
    const earlier = this.#byName.get(toKey(destination));
    if (earlier) this.#forget(earlier);
    const temporary = { destination, address };
    this.#byName.set(toKey(destination), temporary);
    this.#byAddress.set(address, temporary);
    for (const watcher of this.#watchers) watcher(destination, true);
  }

  remove(address: string): void {
    const temporary = this.#byAddress.get(address);
    if (!temporary) return;
    this.#forget(temporary);
    for (const watcher of this.#watchers) watcher(temporary.destination, false);
  }

  removeLater(address: string): void {
    const temporary = this.#byAddress.get(address);
    if (temporary)
      temporary.removalTimer = setTimeout(() => this.remove(address), keepTemporariesMs).unref();
  }

  /** Tells the watcher what exists now, and then of each change. Returns its removal. */
  watch(watcher: TemporaryWatcher): () => void {
    for (const { destination } of this.#byName.values()) watcher(destination, true);
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  #forget({ destination, address, removalTimer }: Temporary): void {
    clearTimeout(removalTimer);
    this.#byName.delete(toKey(destination));
    this.#byAddress.delete(address);
  }
}

function toKey({ type, name }: WireDestination): string {
  return toDestinationKey({ kind: type, name });
}
