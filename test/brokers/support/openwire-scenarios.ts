import { expect } from "vitest";

const failure = (type: string, text: string) => expect.stringMatching(`^${type}: .*${text}`);

/** What each scenario observes on ActiveMQ and on the gateway. `a#2` is a second delivery of `a`. */
export const sameResults: Record<string, unknown[]> = {
  clientAcknowledge: ["a#1", "a#2", "none"],
  recover: ["a#1", "a#2", "none"],
  individualAcknowledge: ["a#2", "a#2", "none"],
  smallPrefetch: ["a#1", "b#1", "c#1"],
  prefetchedIsNotRedelivered: ["a#1"],
  prefetchZero: ["none", "none", "a#1", "a#1"],
  optimizeAcknowledge: ["a#1", "b#1", "none"],
  transaction: ["in#1", "in#2", "committed#1", "none", "none"],
  batchJob: [20_100, "none", "none"],
  rollbacksThenClose: ["a#1", "a#2", "a#3", "a#2"],
  redeliveryPolicy: ["poison#1", "poison#2", "poison#3", "dead letter poison", 0],
  deadLetterCause: [expect.stringContaining("IllegalArgumentException: no such customer")],
  browseInTransaction: ["sent#1"],
  closeBesideBusyConsumer: ["newer#1", "a#1", "b#1"],
  lazySubscriberThrows: [30],
  durableSubscriberReorders: ["first#1", "urgent#1", true, "first", "skipped", "urgent"],
  lazyDurableSubscriberThrows: [true, "0", "1", "2", "3", "4", "5"],
  connectionForEachMessage: [6],
  poisonAlternates: [3],
  delay: ["a#1", true],
  expiry: ["kept#1", "none"],
  copiedDuplicateId: ["a#1", "a#1", "a#1", "a#1"],
  producerWindow: ["a#1", "b#1", "c#1", "d#1", "e#1"],
  selector: ["size 2#1", "none"],
  wildcard: ["a#1", "topic://.gold"],
  composite: ["a#1", "a#1", "a#1"],
  exclusiveConsumer: ["a#1", "b#1", "c#1", "d#1", "none"],
  exclusiveOpenedSecond: ["a#1", "b#1", "c#1", "d#1", "none", "later#1"],
  consumerPriority: ["a#1", "b#1", "c#1", "d#1", "none"],
  messageGroup: [10, 1, "none"],
  retroactiveConsumer: ["ok"],
  browsePrefetched: ["a", "b", "a", "b"],
  noLocal: ["other#1", "none"],
  durableSubscription: ["while offline#1", "JMSException", "ok", "InvalidDestinationException"],
  browser: ["a", "b", true],
  requestReply: ["reply#1", true, "reply#1", true],
  deletedTemporaryQueue: ["ok", false],
  temporaryAdvisories: [
    "Advisory +TempQueue",
    "Advisory -TempQueue",
    "Advisory +TempTopic",
    "Advisory -TempTopic",
  ],
  replyInParts: [300],
  temporaryRedelivery: ["a#1", "a#2", "b#1"],
  deleteConsumedTemporary: ["ok", "ok", 0],
  duplicateClientId: ["InvalidClientIDException"],
  longClientId: ["InvalidClientIDException", "ok", "a#1", "ok"],
  pooledClientId: ["a#1", "b#1", "c#1"],
  messageEquality: ["a#1", "a#2", "b#1", true, true, false, "none"],
  idleConnection: ["ok"],
  version10: ["a#1", "ok"],
  reconnectListener: ["a#1"],
  reconnectUnacknowledged: ["a#1", "a#2", "none"],
  reconnectInTransaction: ["a#1", "b#1", "none"],
  reconnectDurable: ["a#1"],
};

interface Difference {
  /** The words with which docs/guides/openwire.md describes it. */
  readonly documentedAs: string;
  readonly activeMq: unknown[];
  readonly gateway: unknown[];
  readonly activeMqSettings?: object;
}

export const differences: Record<string, Difference> = {
  largeAsyncSend: {
    documentedAs: "below 1 MiB",
    activeMq: ["ok"],
    gateway: [
      failure("TransactionRolledBackException", "below 1 MiB"),
      failure("JMSException", "below 1 MiB"),
      "none",
    ],
  },
  nestedMap: {
    documentedAs: "Nested maps",
    activeMq: ["ok"],
    gateway: [failure("MessageFormatException", "no nested maps")],
  },
  version9: {
    documentedAs: "versions 10 to 12",
    activeMq: ["a#1", "ok"],
    gateway: [failure("JMSException", "does not support OpenWire version 9")],
  },
  xaTransaction: {
    documentedAs: "XA",
    activeMq: ["ok"],
    gateway: [failure("XAException", "does not support XA transactions")],
  },
  blobMessage: {
    documentedAs: "Blob messages",
    activeMq: ["ok"],
    gateway: [failure("JMSException", "does not support blob messages")],
  },
  duplicateId: {
    documentedAs: "_AMQ_DUPL_ID",
    activeMq: ["a#1", "a#1"],
    gateway: ["a#1", "none"],
  },
  reconnectPendingReply: {
    documentedAs: "pending reply",
    activeMq: ["none"],
    activeMqSettings: { waitMs: 2_000 },
    gateway: ["reply#1", "later#1"],
  },
};
