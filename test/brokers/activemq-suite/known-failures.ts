import type { TestResult } from "./run-tests.ts";

export interface KnownDifference {
  /**
   * Words from the one line of docs/reference/differences.md, docs/guides/openwire.md or
   * docs/design/decisions/gateway.md that explains these failures.
   */
  readonly documentedAs: string;
  /** Matches their errors, so that a listed test that fails in another way is a regression. */
  readonly symptom: RegExp;
  /** These tests fail in every run. */
  readonly fails?: readonly string[];
  /** These tests pass in some runs. */
  readonly varies?: readonly string[];
  /** The runner causes these failures, so they occur against a real broker too. */
  readonly affectsActiveMq?: boolean;
}

/** A whole run must pass this many tests, however those below vary. */
export const minPassedCount = 315;

/** Any other failure through the gateway is a regression. */
export const knownDifferences: readonly KnownDifference[] = [
  {
    documentedAs: "Can deliver them in another order",
    // These tests compare the order only after they have counted every message.
    symptom: /ComparisonFailure: Message: \d+ expected:<Text for message/,
    varies: [
      "JmsDurableQueueWildcardSendReceiveTest#testSendReceive",
      "JmsDurableTopicSendReceiveTest#testSendReceive",
      "JmsDurableTopicSendReceiveTest#testSendWhileClosed",
      "JmsDurableTopicWildcardSendReceiveTest#testSendReceive",
      "JmsQueueCompositeSendReceiveTest#testSendReceive",
      "JmsQueueSendReceiveTest#testSendReceive",
      "JmsQueueSendReceiveTwoConnectionsTest#testSendReceive",
      "JmsQueueSendReceiveUsingTwoSessionsTest#testSendReceive",
      "JmsQueueTopicCompositeSendReceiveTest#testSendReceive",
      "JmsQueueWildcardSendReceiveTest#testSendReceive",
      "JmsTopicCompositeSendReceiveTest#testSendReceive",
      "JmsTopicSendReceiveSubscriberTest#testSendReceive",
      "JmsTopicSendReceiveTest#testSendReceive",
      "JmsTopicSendReceiveWithTwoConnectionsTest#testSendReceive",
      "JmsTopicWildcardSendReceiveTest#testSendReceive",
      "test.JmsTopicSendReceiveWithTwoConnectionsAndByteSelectorTest#testSendReceive",
      "usecases.CompositeConsumeTest#testSendReceive",
      "usecases.PublishOnDurableTopicConsumedMessageTest#testSendReceive",
      "usecases.PublishOnQueueConsumedMessageInTransactionTest#testSendReceive",
      "usecases.PublishOnQueueConsumedMessageTest#testSendReceive",
      // Despite its name, this test uses a standard queue.
      "usecases.PublishOnTemporaryQueueConsumedMessageTest#testSendReceive",
      "usecases.PublishOnTopicConsumedMessageTest#testSendReceive",
    ],
  },
  {
    documentedAs: "Can deliver them in another order",
    symptom: /ComparisonFailure: .*expected:<Msg\[\d\]> but was:<Msg\[\d\]>/,
    // Each of these sends several messages, and expects them in that order.
    varies: [
      "ZeroPrefetchConsumerTest#testIdleConsumer",
      "ZeroPrefetchConsumerTest#testIdleConsumerTranscated",
      "ZeroPrefetchConsumerTest#testManyMessageConsumer",
      "ZeroPrefetchConsumerTest#testManyMessageConsumerNoTransaction",
      "ZeroPrefetchConsumerTest#testManyMessageConsumerWithSend",
      "ZeroPrefetchConsumerTest#testManyMessageConsumerWithSendNoTransaction",
      "ZeroPrefetchConsumerTest#testManyMessageConsumerWithTxSendPrioritySupport",
      "ZeroPrefetchConsumerTest#testRecvRecvCommit",
      "ZeroPrefetchConsumerTest#testRecvRecvCommitTranscated",
      "ZeroPrefetchConsumerTest#testTwoConsumers",
    ],
  },
  {
    documentedAs: "Can deliver them in another order",
    // This line checks the first delivery. The lines after it check the redelivery.
    symptom: /expected:<\[1st\]> but was:<\[2nd\]> \[RedeliveryPolicyTest.java:1091,/,
    varies: ["RedeliveryPolicyTest#testRedeliveryRollbackWithDelayNonBlocking"],
  },
  {
    documentedAs: "Can deliver them in another order",
    // Index 0 is the first delivery. The later indexes are redeliveries.
    symptom: /got first redelivered: 0 expected:<\[1\]> but was:<\[2\]>/,
    varies: ["MessageListenerRedeliveryTest#testQueueSessionListenerExceptionRetry"],
  },
  {
    documentedAs: "Can deliver them in another order",
    // The test rolls back its third delivery, so the first two show the queue's own order.
    symptom: /but was:<\[(?!Hello 1, Hello 2,).*TransactionRollbackOrderTest.java:152/,
    varies: ["usecases.TransactionRollbackOrderTest#testTransaction"],
  },
  {
    documentedAs: "Can deliver them in another order",
    symptom: /newAppId is \d+ expected \d+/,
    varies: ["usecases.PriorityRedeliveryOrderTest#testMessageDeliveryOrderAfterPrefetch"],
  },
  {
    documentedAs: "Can deliver them in another order",
    // A browser lists the messages by their timestamps, and the consumer gets another order.
    symptom: /ComparisonFailure: .*JmsQueueBrowserTest.java:407/,
    varies: ["JmsQueueBrowserTest#testQueueBrowserWith2Consumers"],
  },
  {
    documentedAs: "Can deliver them in another order",
    // The third message can reach the queue while a closing consumer still holds the second. SQS
    // then returns the third first.
    symptom: /but was:<ActiveMQTextMessage.*JmsQueueBrowserTest.java:111\b/,
    varies: ["JmsQueueBrowserTest#testReceiveBrowseReceive"],
  },
  {
    documentedAs: "Can deliver them in another order",
    // A message that arrives after the one that closes its group opens the group again.
    symptom: /not all message groups closed for consumer/,
    varies: ["usecases.MessageGroupCloseTest#testNewConsumer"],
  },
  {
    documentedAs: "Makes several AWS calls for each message",
    // It sends and receives 10,000 messages, one at a time.
    symptom: /^unfinished after 300 seconds \[QueueConsumerPriorityTest.java:8[78]\]/,
    varies: ["QueueConsumerPriorityTest#testQueueConsumerPriority"],
  },
  {
    documentedAs: "Refuses the browser",
    symptom: /is too long to browse/,
    fails: ["JmsQueueBrowserTest#testLargeNumberOfMessages"],
  },
  {
    documentedAs: "misses a message that expires meanwhile",
    symptom: /expected:<(1|50)> but was:<0>/,
    fails: [
      "JmsQueueBrowserExpirationTest#testBrowsingExpiration",
      "JmsQueueBrowserExpirationTest#testDoNotReceiveExpiredMessage",
    ],
  },
  {
    documentedAs: "Delivers the same body uncompressed",
    symptom: /MessageCompressionTest.java:(155|172)|CompressedMessageTest.java:138/,
    fails: [
      "command.MessageCompressionTest#testBytesMessageCompression",
      "command.MessageCompressionTest#testTextMessageCompression",
      "usecases.ConsumeUncompressedCompressedMessageTest#testReceiveAndResendWithCompressionOff",
    ],
  },
  {
    documentedAs: "`DestinationSource` throws an exception",
    symptom: /does not support DestinationSource/,
    fails: ["RemoveDestinationTest#testRemoveQueue"],
  },
  {
    documentedAs: "Two tests of redelivery delays can fail on ActiveMQ too",
    // They expect a short receive to end before a redelivery, and the runner can lengthen it.
    symptom: /Expected: <null> but was: .*text = 1st/s,
    varies: [
      "RedeliveryPolicyTest#testExponentialRedeliveryPolicyDelaysDeliveryOnRollback",
      "RedeliveryPolicyTest#testNormalRedeliveryPolicyDelaysDeliveryOnRollback",
    ],
    affectsActiveMq: true,
  },
];

/** Returns the documented difference that explains a failure. */
export function findDifference({ name, error }: TestResult): KnownDifference | undefined {
  if (error === undefined) return undefined;
  return knownDifferences.find(
    (difference) => listTests(difference).includes(name) && difference.symptom.test(error),
  );
}

export function listTests({ fails = [], varies = [] }: KnownDifference): string[] {
  return [...fails, ...varies];
}
