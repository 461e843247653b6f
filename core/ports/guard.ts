import type { Destination } from "../destination/destination.ts";

/** Makes it safe to delete an inactive destination. Every method is idempotent. */
export interface DestinationGuard {
  /** `user-owned`: the broker did not create the resource, or a user has granted access to it. */
  inspect(destination: Destination): Promise<"open" | "blocked" | "missing" | "user-owned">;
  /** Makes a queue reject every send within a minute. Ignores a topic, which stores nothing. */
  blockSends(destination: Destination): Promise<void>;
  allowSends(destination: Destination): Promise<void>;
}
