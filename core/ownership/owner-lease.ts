import type { BrokerId } from "../ids.ts";

/** An exclusive consumer of a FIFO queue that has a home. */
export interface Contender {
  /** Unique for each call of `consume`. */
  readonly consumer: string;
  /** The broker that its application connected to. */
  readonly broker: BrokerId;
  readonly host: string;
  readonly priority: number;
}

/**
 * Names the one consumer that polls a queue at its home. SQS keeps the order even if two consumers
 * overlap, so the lease can rely on the consumers' own clocks.
 */
export interface OwnerLease extends Contender {
  /** The lease is free from this time. A crashed owner leaves its row behind. */
  readonly until: number;
}

/** The floor leaves time for several attempts to renew. */
const minLeaseMs = 10_000;
const maxLeaseMs = 60_000;

/** A crashed owner's lease ends about when the messages that it held become visible again. */
export function getLeaseMs(visibilitySeconds: number): number {
  return Math.min(Math.max(visibilitySeconds * 1_000, minLeaseMs), maxLeaseMs);
}

export function isLeaseLive(lease: OwnerLease | undefined, now: number): lease is OwnerLease {
  return lease !== undefined && now < lease.until;
}

/**
 * Decides what an exclusive consumer does with the stored lease. It takes one that is free, expired
 * or held with a lower priority, and renews its own after a third of `leaseMs`.
 */
export function decideLease(
  stored: OwnerLease | undefined,
  { consumer, priority }: Contender,
  leaseMs: number,
  now: number,
): "write" | "keep" | "stand-by" {
  if (!isLeaseLive(stored, now)) return "write";
  if (stored.consumer !== consumer) return stored.priority < priority ? "write" : "stand-by";
  return stored.until - now > (2 * leaseMs) / 3 ? "keep" : "write";
}
