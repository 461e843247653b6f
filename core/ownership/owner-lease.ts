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
