import type { Typed } from "rhea";
import { checkSendDestination } from "../../../client/internal.ts";
import { hasLargeMessages } from "../../../core/config/large-messages.ts";
import type { Destination } from "../../../core/destination/destination.ts";
import { describeFailure } from "../../../core/error-text.ts";
import { fromAmqpMessage } from "../../messages/from-amqp.ts";
import { checkExists } from "../addresses.ts";
import type { Broker } from "../broker.ts";
import { Refusal, toAmqpError } from "../errors.ts";
import type { Link, Transfer } from "../link.ts";
import { acceptedState, rejectedState, transactionalState } from "../performatives.ts";
import type { ConnectionScope, LinkHandler } from "../scope.ts";
import type { Outgoing } from "./outbox.ts";

/** Fills the client library's 32 concurrent batches of ten, with room for the next ones. */
const creditWindow = 500;
/** One flow frame returns this much credit. */
const creditStep = 50;
/** The limit of SQS. The client library applies the exact one, after the costly conversion. */
const maxInlineBytes = 1_024 * 1_024;

/**
 * Serves a link on which the client sends. A message is settled when AWS has accepted it, or when
 * its transaction holds it.
 *
 * @param destination Absent for an anonymous producer, whose messages name their destination.
 */
export function serveProducer(
  scope: ConnectionScope,
  link: Link,
  destination: Destination | undefined,
  fail: (error: unknown) => void,
): LinkHandler {
  const { broker, outbox, transactions } = scope;
  let finishedCount = 0;

  async function send(transfer: Transfer): Promise<void> {
    const result = await outbox.send(toOutgoing(scope, transfer, destination));
    if (result.status === "rejected") throw result.error;
    if (result.status === "accepted") transfer.settle(acceptedState());
  }

  async function sendInTransaction(transfer: Transfer, transactionId: string): Promise<void> {
    transactions.addSend(transactionId, () => toOutgoing(scope, transfer, destination));
    transfer.settle(transactionalState(transactionId, acceptedState()));
  }

  function reject({ transactionId, isSettled, settle }: Transfer, error: unknown): void {
    broker.counters.rejectedCount += 1;
    const state: Typed = rejectedState(toAmqpError(error));
    if (transactionId !== undefined) settle(transactionalState(transactionId, state));
    else if (!isSettled) settle(state);
    else {
      // The client waits for no outcome, so only closing the link can tell it.
      const text = `a presettled message was not sent: ${describeFailure(error)}`;
      broker.context.onProblem(new Error(text, { cause: error }));
      fail(error);
    }
  }

  async function handle(transfer: Transfer): Promise<void> {
    const { bytes, transactionId } = transfer;
    const isAborted = bytes.length === 0 && transfer.isSettled;
    try {
      if (isAborted) return;
      if (transactionId === undefined) await send(transfer);
      else await sendInTransaction(transfer, transactionId);
    } catch (error) {
      reject(transfer, error);
    } finally {
      finishedCount += 1;
      if (finishedCount % creditStep === 0) link.grantCredit(creditStep);
    }
  }

  if (destination) checkDestination(scope, destination);
  link.onTransfer((transfer) => void handle(transfer));
  link.announceSizeLimit(getSizeLimit(broker));
  link.accept();
  link.grantCredit(creditWindow);
  return { end() {} };
}

function toOutgoing(
  scope: ConnectionScope,
  { bytes }: Transfer,
  target: Destination | undefined,
): Outgoing {
  const { broker, rights } = scope;
  checkSize(broker, bytes);
  const { to, body, options, otherAnnotations } = fromAmqpMessage(bytes, broker.addresses);
  broker.checkSchedule({ properties: otherAnnotations });
  const destination = target ?? to;
  if (!destination)
    throw new Refusal(
      "amqp:not-found",
      'a message on a link without a target needs a "to" address',
    );
  if (target) broker.temporaries.checkNotDeleted(target);
  else checkDestination(scope, destination);
  rights.checkReplyTo(options.replyTo);
  broker.topicNames.add(destination);
  if (!scope.isQpidJms) broker.topicNames.checkSend(destination);
  return { destination, body, options, encodedBytes: bytes.length };
}

function getSizeLimit({ context, limits: { maxMessageBytes } }: Broker): number {
  return hasLargeMessages(context.config)
    ? maxMessageBytes
    : Math.min(maxMessageBytes, maxInlineBytes);
}

function checkSize(broker: Broker, { length }: Buffer): void {
  if (length <= getSizeLimit(broker)) return;
  const text =
    `the message has ${length} bytes, and the limit for a queue or topic is below 1 MiB: ` +
    'for larger bodies, set "largeMessages": true on the broker and restart the gateway';
  throw new Refusal("amqp:link:message-size-exceeded", text);
}

function checkDestination({ broker, rights }: ConnectionScope, destination: Destination): void {
  const { context, temporaries } = broker;
  rights.check("send", destination);
  checkSendDestination(destination);
  checkExists(context.config, destination);
  broker.checkName(destination, "send");
  temporaries.checkNotDeleted(destination);
}
