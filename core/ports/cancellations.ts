import type { Destination } from "../destination/destination.ts";

/** A marker that keeps the scheduled messages with one id from being delivered. */
export interface Cancellation {
  readonly id: string;
  /** One destination or a pattern, but no composite. Absent for all destinations. */
  readonly destination?: Destination | undefined;
  /** When the message was cancelled, by the caller's clock. */
  readonly at: number;
}

/** A broker's markers, which expire after the longest delay. Reads are strongly consistent. */
export interface CancellationStore {
  /** Keeps the later of two markers for the same id and destination. */
  write(cancellation: Cancellation): Promise<void>;
  /** Returns the markers that may apply to a message. Concurrent reads share one call. */
  read(destination: Destination, id: string): Promise<readonly Cancellation[]>;
}

export type CancellationReader = Pick<CancellationStore, "read">;
