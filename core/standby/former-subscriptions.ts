import type { CompositeRule } from "../destination/virtual.ts";

/** The part of a broker's record that says how deployments have changed its subscriptions. */
export interface SubscriptionChanges {
  /** Only subscriptions with a `sync` standby. Absent if there are none. */
  readonly formerSubscriptions?: readonly FormerSubscription[];
  /** When each one was added or changed, by its queue's key. It lacks those that 0.13 deployed. */
  readonly adoptedAt?: Readonly<Record<string, number>>;
}

export interface FormerSubscription {
  readonly rule: CompositeRule;
  /** When a deployment replaced the rule. */
  readonly endedAt: number;
}
