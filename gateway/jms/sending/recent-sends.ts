import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";

/** The broker normally moves a message from its ingress queue to the destination in this time. */
const routingMs = 2_000;

/** Knows which destinations may still be waiting for a message that this gateway sent. */
export class RecentSends {
  /** Oldest first. */
  readonly #routedAt = new Map<string, number>();

  add(key: string): void {
    const now = Date.now();
    this.#routedAt.delete(key);
    this.#routedAt.set(key, now + routingMs);
    for (const [oldest, routedAt] of this.#routedAt) {
      if (routedAt > now) break;
      this.#routedAt.delete(oldest);
    }
  }

  /** @param since Ignores the messages that were sent before this time. */
  getRemainingMs(destination: Destination, since = 0): number {
    const routedAt = this.#routedAt.get(toDestinationKey(destination)) ?? 0;
    return routedAt - routingMs < since ? 0 : Math.max(0, routedAt - Date.now());
  }
}
