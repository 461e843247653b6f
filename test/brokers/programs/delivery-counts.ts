import { type Consumer, type Ledger, mayRepeat, type Subscription, wasCut } from "./ledger.ts";
import { isTopic } from "./program.ts";

/** Returns the highest JMSXDeliveryCount that the events before the index explain. */
type CountLimit = (
  ledger: Ledger,
  message: string,
  subscription: Subscription,
  index: number,
) => number;

/** A message that no application saw uses none of its deliveries. */
export function* findHighCounts(ledger: Ledger, getLimit: CountLimit): Iterable<string> {
  for (const { message, index, consumer, count } of ledger.deliveries) {
    const maxCount = getLimit(ledger, message, consumer.subscription, index);
    if (count > maxCount)
      yield `${message} had the count ${count} (event ${index}), but at most ${maxCount} is explained`;
  }
}

/** Only a message that has used up its deliveries is dead-lettered. */
export function* findEarlyDeadLetters(ledger: Ledger, getLimit: CountLimit): Iterable<string> {
  for (const { message, index } of ledger.deadLetters) {
    const destination = ledger.sends.find((sent) => sent.message === message)?.destination;
    const isExplained = [...ledger.subscriptions.values()].some(
      (subscription) =>
        subscription.destination === destination &&
        mayDeadLetter(ledger, message, subscription, getLimit),
    );
    if (!isExplained) yield `${message} was dead-lettered (event ${index}) with deliveries left`;
  }
}

export function mayDeadLetter(
  ledger: Ledger,
  message: string,
  subscription: Subscription,
  getLimit: CountLimit,
): boolean {
  const nextCount = getLimit(ledger, message, subscription, Number.POSITIVE_INFINITY);
  return nextCount > ledger.program.maxRedeliveries + 1;
}

/**
 * Each earlier delivery that may have failed counts. So does each cut of a consumer's connection,
 * because the broker cannot know what that application saw. Another gateway's prefetches and
 * browses add one in all.
 */
export function getMaxCount(
  ledger: Ledger,
  message: string,
  subscription: Subscription,
  index: number,
): number {
  const failures = ledger
    .listDeliveries(message, subscription)
    .filter((delivery) => delivery.index < index && mayRepeat(delivery, index));
  const connections = new Set(subscription.consumers.map(({ session }) => session.connection));
  const cuts = [...connections].flatMap(({ cutIndexes }) =>
    cutIndexes.filter((cut) => cut < index),
  );
  return (ledger.program.gatewayCount > 1 ? 2 : 1) + failures.length + cuts.length;
}

/**
 * ActiveMQ counts more than that:
 * - a clean close, if the consumer uses AMQP or a durable subscription;
 * - the close of a consumer that had received the message, or left another unacknowledged;
 * - a cut once for each of the connection's consumers, because it removes them in turn.
 *
 * After a reconnection, activemq-client can also dead-letter its redelivery as a duplicate.
 */
export function getActiveMqMaxCount(
  ledger: Ledger,
  message: string,
  subscription: Subscription,
  index: number,
): number {
  const deliveries = ledger.listDeliveries(message, subscription);
  const mayBeDuplicate = deliveries.some(
    ({ session: { connection } }) => connection.step.usesFailover && wasCut(connection, index),
  );
  if (mayBeDuplicate && ledger.program.client === "activemq-client")
    return Number.POSITIVE_INFINITY;
  const isCounted = (consumer: Consumer): boolean =>
    ledger.program.client === "qpid-jms" ||
    isTopic(subscription.destination) ||
    ledger.deliveries.some(
      (delivery) =>
        delivery.consumer === consumer &&
        (delivery.message === message || delivery.outcome !== "confirmed"),
    );
  const closes = subscription.consumers.filter(
    (consumer) => (consumer.closeIndex ?? index) < index && isCounted(consumer),
  );
  const connections = subscription.consumers.map(({ session }) => session.connection);
  const repeatedCuts = connections
    .filter((connection, position) => connections.indexOf(connection) < position)
    .flatMap(({ cutIndexes }) => cutIndexes.filter((cut) => cut < index));
  return getMaxCount(ledger, message, subscription, index) + closes.length + repeatedCuts.length;
}
