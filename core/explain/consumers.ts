import type { BrokerConfig } from "../config/broker-config.ts";
import { isOneEditApart } from "../config/typos.ts";
import { type DestinationKey, toDestinationKey } from "../destination/destination.ts";
import type { BrokerId } from "../ids.ts";
import { createBlocker, createNote, type FlowCause } from "./cause.ts";
import type { FlowQuestion } from "./facts.ts";

const maxSimilarNames = 3;

/** Explains that no consumer is known at one broker or, without `to`, at any. */
export function explainNoConsumer(question: FlowQuestion, to?: BrokerId): FlowCause[] {
  const key = toDestinationKey(question.message.destination);
  const demoted = explainDemotedConsumers(question, to);
  if (demoted.length > 0) return demoted;
  const missing = createBlocker(
    "no-consumer",
    to ?? question.from,
    `${key} has no known consumer at ${to ?? "any broker"}.`,
    "Start a consumer, and wait for its connection's ready().",
    ["consumers"],
  );
  return [missing, ...explainSimilarNames(question), ...explainPoller(question, to)];
}

/** A demoted broker delivers nothing, so its consumers attract no messages. */
function explainDemotedConsumers(
  { brokers, from, message }: FlowQuestion,
  to?: BrokerId,
): FlowCause[] {
  return [...brokers].flatMap(([demoted, { view, consumers }]) => {
    const promoted = view?.demotion?.to;
    if (!promoted || consumers.length === 0) return [];
    // For any other target, the messages do not get as far as that broker.
    if (to !== undefined && (to !== promoted || to !== from)) return [];
    return createBlocker(
      "consumer-demoted",
      from,
      `${toDestinationKey(message.destination)} has a consumer at ${demoted}, which gets no ` +
        `messages while ${promoted} is promoted. Broker ${promoted} has no consumer.`,
      `Consume at ${promoted}, or end the promotion.`,
      ["promote", "--end", "--from", demoted, "--to", promoted],
    );
  });
}

/** A topic's messages still reach the queue of a paused subscriber, so that is only a note. */
export function explainStoppedConsumers(
  { message: { destination }, brokers }: FlowQuestion,
  to: BrokerId,
): FlowCause[] {
  const state = brokers.get(to)?.stoppedConsumers;
  if (state === undefined) return [];
  const key = toDestinationKey(destination);
  return [
    (destination.kind === "queue" ? createBlocker : createNote)(
      "no-consumer",
      to,
      `Every consumer of ${key} at ${to} is ${state}.`,
      "Resume a paused consumer in its application, or start another.",
      ["consumers", key, "--broker", to],
    ),
  ];
}

/** A message that reaches a failing handler looks undelivered, although its route works. */
export function explainFailingHandlers(
  { message, brokers }: FlowQuestion,
  to: BrokerId,
): FlowCause[] {
  const [failure] = brokers.get(to)?.handlerErrors ?? [];
  if (!failure) return [];
  return [
    createNote(
      "handler-failing",
      to,
      `A handler at ${to} keeps failing on message ${failure.messageId} (${failure.error}).`,
      "Fix the handler, or limit its retries with a redeliveryPolicy.",
      ["consumers", toDestinationKey(message.destination), "--broker", to],
    ),
  ];
}

/** SQS does not reveal who polls a queue. Messages in flight are the only sign. */
export function explainPoller(
  { message: { destination }, from, brokers }: FlowQuestion,
  to?: BrokerId,
): FlowCause[] {
  if (destination.kind !== "queue") return [];
  const polled = (to ? [to] : [...brokers.keys()]).find((id) => brokers.get(id)?.depth?.inFlight);
  const sign = polled ? ` Something is receiving from the queue at ${polled} now.` : "";
  const entry = JSON.stringify({ destination: toDestinationKey(destination) });
  return [
    createNote(
      "undeclared-poller",
      polled ?? to ?? from,
      `A program that polls SQS without the SpanMQ client attracts no messages.${sign}`,
      `If you have one, add ${entry} to "consumers" of ${to ? `broker ${to}` : "its broker"}.`,
    ),
  ];
}

/** Finds names that the producer or the consumer may have meant. Consumed ones come first. */
export function explainSimilarNames(
  { message, brokers }: FlowQuestion,
  { onlyUnconsumed = false } = {},
): FlowCause[] {
  const key = toDestinationKey(message.destination);
  const normalized = normalizeName(key);
  const similar = new Map<string, { broker: BrokerId; isConsumed: boolean }>();
  for (const [broker, { names = [] }] of brokers)
    for (const [name, isConsumed] of names) {
      if (name === key || !isSimilarName(normalized, normalizeName(name))) continue;
      if (isConsumed || !similar.has(name)) similar.set(name, { broker, isConsumed });
    }
  return [...similar]
    .filter(([, { isConsumed }]) => !(onlyUnconsumed && isConsumed))
    .sort(([, a], [, b]) => Number(b.isConsumed) - Number(a.isConsumed))
    .slice(0, maxSimilarNames)
    .map(([name, { broker, isConsumed }]) =>
      createNote(
        "similar-name",
        broker,
        `${name} has a similar name, and ${isConsumed ? "has a consumer" : "exists"} at ${broker}.`,
        "If one is a mistake, use the same name and type in the producer and the consumer.",
      ),
    );
}

/** Lists a broker's declared destinations, and whether each has a declared consumer. */
export function listDeclaredNames(config: BrokerConfig): Map<DestinationKey, boolean> {
  const consumed = new Set(config.consumers.map(({ destination }) => destination));
  const keys = [
    ...config.queues.map((name) => toDestinationKey({ kind: "queue", name })),
    ...config.topics.map((name) => toDestinationKey({ kind: "topic", name })),
  ];
  return new Map(keys.map((key) => [key, consumed.has(key)]));
}

/** Removes what people confuse: the type, letter case, separators and the FIFO suffix. */
function normalizeName(key: string): string {
  return key.toLowerCase().replace(/^\w+:\/\/|\.fifo$|[._\-/ ]/g, "");
}

function isSimilarName(a: string, b: string): boolean {
  // Any two very short names are one edit apart.
  return a === b || (Math.max(a.length, b.length) >= 4 && isOneEditApart(a, b));
}
