/** What follows when a consumer fails on a message. Keys and defaults follow ActiveMQ's. */
export interface RedeliveryPolicy {
  /** Deliveries after the first, before the message is dead-lettered. -1 means no limit. */
  readonly maximumRedeliveries: number;
  /** Milliseconds before the first redelivery. */
  readonly initialRedeliveryDelay: number;
  /** Milliseconds before later redeliveries without back-off. Defaults to the initial delay. */
  readonly redeliveryDelay?: number;
  readonly useExponentialBackOff: boolean;
  readonly backOffMultiplier: number;
  /** The longest delay in milliseconds. -1 means SQS's limit. */
  readonly maximumRedeliveryDelay: number;
  /** Varies each delay at random by up to `collisionAvoidancePercent`. */
  readonly useCollisionAvoidance: boolean;
  readonly collisionAvoidancePercent: number;
  /** A gateway also retries a message that its client has given up, as `redeliveryPlugin` does. */
  readonly retryRejected?: boolean;
}

/** SQS hides a message for at most 12 hours. */
export const maxRedeliveryDelayMs = 12 * 3_600_000;
/** A back-off cannot grow from an initial delay of 0, so it continues from this delay. */
const fallbackDelayMs = 1_000;

/**
 * Returns how long to wait after a message's latest failure.
 *
 * @param random A number from 0 to 1, for collision avoidance.
 */
export function getRedeliveryDelayMs(
  policy: RedeliveryPolicy,
  failures: number,
  random: number,
): number {
  const { maximumRedeliveryDelay, useCollisionAvoidance, collisionAvoidancePercent } = policy;
  const limitMs = maximumRedeliveryDelay < 0 ? maxRedeliveryDelayMs : maximumRedeliveryDelay;
  const delayMs = Math.min(getUncappedDelayMs(policy, failures), limitMs);
  const variation = useCollisionAvoidance ? collisionAvoidancePercent / 100 : 0;
  return Math.round(delayMs * (1 + variation * (2 * random - 1)));
}

function getUncappedDelayMs(policy: RedeliveryPolicy, failures: number): number {
  const { initialRedeliveryDelay: initialMs, redeliveryDelay, backOffMultiplier } = policy;
  if (failures <= 1) return initialMs;
  if (!policy.useExponentialBackOff) return redeliveryDelay ?? initialMs;
  if (initialMs > 0) return initialMs * backOffMultiplier ** (failures - 1);
  return (redeliveryDelay || fallbackDelayMs) * backOffMultiplier ** (failures - 2);
}
