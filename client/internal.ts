/** The parts of the client that `admin`, `bridge` and `gateway` build on. The package does not export them. */

export { inSubscription, ReceiptBuffer } from "../core/standby/client/receipts.ts";
export { connect } from "./connect.ts";
export { createConnection } from "./connection.ts";
export { closeAbandonedConnection } from "./consumer/abandoned.ts";
export { browseQueue } from "./consumer/browse.ts";
export { decodeRecord, listSources } from "./consumer/consumer.ts";
export { removeDurable, toDurableKey, toSubscriptionKey } from "./consumer/durable.ts";
export { type FlowControl, flowControlOption } from "./consumer/flow-control.ts";
export { InFlightMessage } from "./consumer/in-flight.ts";
export { getDecodedMessage, type ReceivedMessage, toReceivedMessage } from "./consumer/message.ts";
export type { Outcome } from "./consumer/outcome.ts";
export { waitUntilReady } from "./consumer/ready.ts";
export { createReceiver } from "./consumer/receiver.ts";
export { type Delivery, deadLetterUnrecoverable } from "./consumer/redelivery.ts";
export { ConsumerRegistry } from "./consumer/registry.ts";
export { type Relay, relayOption } from "./consumer/relay.ts";
export { deliverRelayed } from "./consumer/relayed.ts";
export { createSourceQueue, type SourceQueue } from "./consumer/source-queue.ts";
export { Candidate } from "./failover/candidate.ts";
export { homeCheckIntervalMs } from "./home/consumer.ts";
export { checkHomeConsumer } from "./home/refusals.ts";
export { downloadBody } from "./large/download.ts";
export { createLazyBodyStore } from "./large/store.ts";
export { uploadBody } from "./large/upload.ts";
export { openContext } from "./open-context.ts";
export { checkMessageId, waitUntilAfter } from "./producer/cancel.ts";
export { checkMessage } from "./producer/check.ts";
export {
  checkSendDestination,
  chooseSendMethod,
  type GatewaySendOptions,
  gatewayFields,
  isFifoDestination,
  type PropertyInput,
  parseDestinationOrTemporary,
  parseDestinationOrThrow,
  toProducerMessage,
} from "./producer/message.ts";
export { checkSize, undeclaredError } from "./producer/producer.ts";
export { resolveAwsSetup } from "./shared/aws-config.ts";
export { findBroker } from "./shared/broker-lookup.ts";
export { createScheduleChecker } from "./shared/broker-properties.ts";
export { type ConnectionContext, createConnectionId } from "./shared/context.ts";
export {
  guardProblemListener,
  invalidArgument,
  printProblem,
  requireOptions,
  SpanMqError,
} from "./shared/errors.ts";
export { createTypoChecker } from "./shared/mistyped-destinations.ts";
export type { AwsOptions, BrokerOptions } from "./shared/options.ts";
export { createDestinationChecker } from "./shared/suspicious-destinations.ts";
export { TaskSet } from "./shared/tasks.ts";
export { checkInteger, checkSelector } from "./shared/validation.ts";
export { createSharedController, sleep, waitUntil, withDeadline } from "./shared/waiting.ts";
export { createPartnerOpener } from "./standby/partner-markers.ts";
export { createReceiptJournal } from "./standby/receipt-journal.ts";
export { continueUnprotected } from "./standby/send-option.ts";
export { runOutsideTrace } from "./tracing/outside-trace.ts";
