// Settings whose name SpanMQ shares with ActiveMQ or Artemis, but whose meaning differs.

interface Difference {
  /** Whether this value behaves differently. */
  applies(value: unknown): boolean;
  readonly reason: string;
  /** Set if SpanMQ's meaning would do harm, so that the network file must not get the setting. */
  readonly isLeftOut?: true;
}

const isTrue = (value: unknown): boolean => value === true;
const isPositive = (value: unknown): boolean => Number(value) > 0;

const differences: Readonly<Record<string, Difference>> = {
  enableAudit: {
    applies: (value) => value === false,
    isLeftOut: true,
    reason:
      "deduplication stays on. ActiveMQ needs this flag for replayWhenNoConsumers, but " +
      "SpanMQ does not, and false would let any retry duplicate a message",
  },
  prefetchSize: {
    applies: isPositive,
    reason:
      "it limits the link's share of one batch, not its unacknowledged messages, so a slow " +
      "remote consumer does not hold the link back",
  },
  strictOrderDispatch: {
    applies: isTrue,
    reason: "a link always has room, and the consumers of one SQS queue still share its messages",
  },
  allConsumersExclusiveByDefault: {
    applies: isTrue,
    reason: "only a FIFO queue with a home also keeps the order of its messages",
  },
  rateLimit: {
    applies: isPositive,
    reason: "a topic's excess messages wait, where ActiveMQ drops them",
  },
  dynamicOnly: {
    applies: isTrue,
    reason:
      "it only turns off syncDurableSubs, and a durable subscription that was active attracts " +
      "messages until you delete it",
  },
  gcInactiveDestinations: {
    applies: isTrue,
    reason: "declared and dead-letter destinations are never removed",
  },
  inactiveTimeoutBeforeGC: {
    applies: (value) => Number(value) < 60_000,
    reason: "a destination is kept for at least a minute",
  },
  rebalanceClusterClients: {
    applies: isTrue,
    reason: "only SpanMQ's own client reads it, and no gateway rebalances JMS clients",
  },
  maxBatchTime: {
    applies: isPositive,
    reason: "it counts from a batch's first message, not its last, and is rounded up to seconds",
  },
};

export function findDifference(key: string, value: unknown): Difference | undefined {
  const difference = Object.hasOwn(differences, key) ? differences[key] : undefined;
  return difference?.applies(value) ? difference : undefined;
}
