import { findRepeatedInputs, inferOutcome } from "./atomicity.ts";
import {
  findEarlyDeadLetters,
  findHighCounts,
  getActiveMqMaxCount,
  getMaxCount,
  mayDeadLetter,
} from "./delivery-counts.ts";
import {
  type Consumer,
  dropsFailures,
  isLasting,
  isPromised,
  type Ledger,
  mayRepeat,
  type Sent,
  type Session,
  type Subscription,
  type Work,
  wasCut,
} from "./ledger.ts";
import { findReorderings } from "./order.ts";
import { type HistoryEvent, isTopic } from "./program.ts";

/** Returns a sentence for each violation. ActiveMQ must pass every rule in `jmsRules`. */
export type Rule = (ledger: Ledger) => Iterable<string>;

export interface Violation {
  readonly rule: string;
  readonly text: string;
}

export const jmsRules: Readonly<Record<string, Rule>> = {
  loss: findLosses,
  stall: findStalls,
  "rolled-back send": findRolledBackSends,
  repeat: findRepeats,
  atomicity: findRepeatedInputs,
  "delivery count": (ledger) => findHighCounts(ledger, getActiveMqMaxCount),
  "dead letter": (ledger) => findEarlyDeadLetters(ledger, getActiveMqMaxCount),
  error: findErrors,
};

/** The gateway also promises FIFO order, and that a close fails only what the application received. */
export const gatewayRules: Readonly<Record<string, Rule>> = {
  ...jmsRules,
  // ActiveMQ can reorder the messages that a closing Qpid JMS consumer had prefetched.
  order: findReorderings,
  "unseen message": (ledger) => [
    ...findHighCounts(ledger, getMaxCount),
    ...findEarlyDeadLetters(ledger, getMaxCount),
  ],
};

export function findViolations(ledger: Ledger, rules: typeof jmsRules): Violation[] {
  return Object.entries(rules).flatMap(([rule, find]) =>
    [...find(ledger)].map((text) => ({ rule, text })),
  );
}

/** Lists the confirmed sends that the subscription had not finished with before the index. */
export function listOwed(
  ledger: Ledger,
  subscription: Subscription,
  beforeIndex = Number.POSITIVE_INFINITY,
): string[] {
  const judge = createJudge(ledger, subscription, beforeIndex);
  return ledger.sends
    .filter((sent) => isPromised({ ...sent, outcome: judge(sent) }) && isFor(sent, subscription))
    .map(({ message }) => message)
    .filter((message) => !isFinished(ledger, message, subscription, beforeIndex));
}

/** Only the final readers can show what became of a commit in doubt, and only in what lasts. */
function createJudge(
  ledger: Ledger,
  subscription: Subscription,
  beforeIndex: number,
): (work: Work) => Work["outcome"] {
  const canInfer = ledger.drainIndex < beforeIndex && isLasting(subscription);
  return (work) => (canInfer ? inferOutcome(ledger, work) : work.outcome);
}

function isFinished(
  ledger: Ledger,
  message: string,
  subscription: Subscription,
  beforeIndex: number,
): boolean {
  const outcomes = ledger
    .listDeliveries(message, subscription)
    .filter(({ index }) => index < beforeIndex)
    .map(createJudge(ledger, subscription, beforeIndex));
  if (outcomes.includes("confirmed") || outcomes.includes("in-doubt")) return true;
  // ActiveMQ drops an ordinary subscriber's message at the limit, without a dead letter.
  if (!isLasting(subscription) && outcomes.length > ledger.program.maxRedeliveries) return true;
  return (
    ledger.deadLetters.some((letter) => letter.message === message && letter.index < beforeIndex) &&
    // A topic's dead letter does not say whose copy it was.
    (!isTopic(subscription.destination) ||
      mayDeadLetter(ledger, message, subscription, getActiveMqMaxCount))
  );
}

/** Whether a consumer is still open when the program's steps end, and must get every message. */
export function isServed(ledger: Ledger, subscription: Subscription): boolean {
  return subscription.consumers.some((consumer) => {
    const { step, session, closeIndex = Number.POSITIVE_INFINITY } = consumer;
    if (hasStalledItself(ledger, consumer)) return false;
    const { connection } = session;
    const survivesCuts = connection.step.usesFailover && isLasting(subscription);
    const isOriginal = ledger.history.indexOf(step) < ledger.drainIndex;
    return isOriginal && closeIndex >= ledger.drainIndex && (survivesCuts || !wasCut(connection));
  });
}

/** Dropped messages can fill the half of the prefetch window that the next acknowledgement needs. */
function hasStalledItself(ledger: Ledger, consumer: Consumer): boolean {
  if (!dropsFailures(ledger.program, consumer)) return false;
  const dropped = ledger.deliveries.filter(
    (delivery) => delivery.consumer === consumer && delivery.outcome === "in-doubt",
  );
  return dropped.length > consumer.session.connection.step.prefetch / 2;
}

/** A confirmed send is consumed or dead-lettered in the end. */
function* findLosses(ledger: Ledger): Iterable<string> {
  for (const subscription of ledger.subscriptions.values()) {
    if (!isLasting(subscription) && !isServed(ledger, subscription)) continue;
    const lost = listOwed(ledger, subscription);
    if (lost.length > 0) yield `${subscription.name} never finished ${lost.join(", ")}`;
  }
}

/** An open consumer gets its messages without a restart, and every step returns. */
function* findStalls(ledger: Ledger): Iterable<string> {
  for (const subscription of ledger.subscriptions.values()) {
    if (!isServed(ledger, subscription)) continue;
    const lost = listOwed(ledger, subscription);
    const late = listOwed(ledger, subscription, ledger.drainIndex).filter(
      (message) => !lost.includes(message),
    );
    if (late.length > 0)
      yield `${subscription.name} finished ${late.join(", ")} only after its consumers had closed`;
  }
  yield* findBlockedSteps(ledger);
}

export function* findBlockedSteps(ledger: Ledger): Iterable<string> {
  for (const [index, { type, endIndex }] of ledger.history.entries())
    if (endIndex === undefined && type !== "deliver" && type !== "deadLetter")
      yield `${type} (event ${index}) never returned`;
}

/** A transaction's send arrives only after its commit has started. */
function* findRolledBackSends(ledger: Ledger): Iterable<string> {
  for (const { message, outcome, decidedIndex = -1 } of ledger.sends) {
    const arrival = [...ledger.deliveries, ...ledger.deadLetters].find(
      (event) => event.message === message,
    );
    if (arrival && (outcome === "undone" || outcome === "open" || arrival.index < decidedIndex))
      yield `${message} arrived (event ${arrival.index}) without a commit`;
  }
}

/** A message repeats only after a failure of its own delivery, or a cut of its connection. */
function* findRepeats(ledger: Ledger): Iterable<string> {
  for (const { message, index, consumer } of ledger.deliveries) {
    const previous = ledger
      .listDeliveries(message, consumer.subscription)
      .findLast((delivery) => delivery.index < index);
    if (!previous || mayRepeat(previous, index)) continue;
    // After a cut, a `failover:` client can still hand out what it had prefetched.
    if (hasFailedOver(consumer.session, index)) continue;
    if (!mayBeResent(ledger, message, index))
      yield `${message} arrived again (event ${index}) although its delivery (event ${previous.index}) had not failed`;
  }
}

/** Qpid JMS repeats an unanswered send when it reconnects, and ActiveMQ keeps both copies. */
function mayBeResent({ program, sends }: Ledger, message: string, index: number): boolean {
  const session = sends.find((sent) => sent.message === message)?.session;
  if (program.client !== "qpid-jms" || !session || session.mode === "transacted") return false;
  return hasFailedOver(session, index);
}

function hasFailedOver({ connection }: Session, index: number): boolean {
  return connection.step.usesFailover === true && wasCut(connection, index);
}

/** A step throws only if its connection was cut, or if a listener's session is closing. */
function* findErrors(ledger: Ledger): Iterable<string> {
  const retried = listRetried(ledger);
  for (const [index, event] of ledger.history.entries()) {
    const { type, error, endIndex = index } = event;
    if (!error || retried.includes(event) || browsesLongFifo(ledger, event, endIndex)) continue;
    const connection = ledger.findConnection(event);
    const { hasListener, closeIndex = endIndex } = ledger.findSession(event) ?? {};
    if (connection && wasCut(connection, endIndex)) continue;
    if (hasListener && closeIndex < endIndex) continue;
    yield `${type} (event ${index}) threw ${error}`;
  }
}

/** A full batch can split a FIFO group and hide its rest, so the gateway may refuse the browser. */
function browsesLongFifo({ sends }: Ledger, event: HistoryEvent, endIndex: number): boolean {
  if (event.type !== "browse" || !event.error?.includes("too long to browse")) return false;
  const earlier = sends.filter(
    ({ destination, group, index }) =>
      destination === event.destination && group !== undefined && index < endIndex,
  );
  return earlier.length > 10;
}

/** Lists the failed attempts to connect or subscribe that a later attempt made good. */
export function listRetried({ history }: Ledger): HistoryEvent[] {
  const readName = (event: HistoryEvent): string | undefined => {
    if (event.type === "connect") return event.connection;
    return event.type === "openConsumer" ? event.consumer : undefined;
  };
  const opened = history.filter(({ error }) => !error).flatMap((event) => readName(event) ?? []);
  return history.filter((event) => event.error && opened.includes(readName(event) ?? ""));
}

function isFor(sent: Sent, { destination, startIndex }: Subscription): boolean {
  return sent.destination === destination && sent.index > startIndex;
}
