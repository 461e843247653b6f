import type { OrderResult } from "../../support/histories/order-gate.ts";
import type { Delivery, History, MessageHistory, Replay } from "./history.ts";

export interface Outcome {
  readonly history: History;
  /** The broker whose region never returned. */
  readonly lost: string | undefined;
  /** The periods in which a region or a connection between regions had failed. */
  readonly outages: readonly { readonly start: number; readonly end: number }[];
  readonly wasForced: boolean;
  readonly isOrderPromised: boolean;
}

/** A client sends its receipts, and notices a promotion, within this time. */
const clientDelayMs = 2_000;
/** A standby replays later copies without waiting for the receipts that are this recent. */
const journalDelayMs = 20_000;

/** Returns a line for each violation. */
export function findViolations(outcome: Outcome): readonly string[] {
  const messages = [...outcome.history.messages.values()];
  return [
    ...messages.flatMap((message) =>
      checkMessage(message, outcome).map((violation) => `${message.body} ${violation}`),
    ),
    ...[
      ...findOvertakes(listReplays(messages)),
      ...(outcome.isOrderPromised ? findOvertakes(listFirstDeliveries(messages, outcome)) : []),
    ].map(({ earlier, later }) => `${later.body} overtook ${earlier.body}`),
  ];
}

export function describeOrder(outcome: Outcome): OrderResult {
  const deliveries = listFirstDeliveries([...outcome.history.messages.values()], outcome);
  const isReordered = findOvertakes(deliveries).length > 0;
  return { scenario: "regions", isPromised: outcome.isOrderPromised, isReordered };
}

function checkMessage(message: MessageHistory, outcome: Outcome): readonly string[] {
  const { deliveries, replays, releases, crashes, isProtected, origin, id, body } = message;
  const mayBeLost = !isProtected && origin === outcome.lost;
  const checks = {
    "was lost": deliveries.length === 0 && !mayBeLost,
    "was duplicated": deliveries.length > 1 + countPermittedRepeats(message, outcome),
    "was replayed after its receipt": replays.some((replay) => hadReceipt(replay, outcome)),
    // The retry of each crashed send can be parked after the promotion has read the receipts.
    "was released after its receipt":
      releases.filter((release) => hadReceipt(release, outcome)).length > crashes,
    "got no timely receipt": deliveries.some((delivery) => lacksReceipt(delivery, outcome)),
    "was delivered at a demoted broker": deliveries.some(
      ({ demotedForMs = 0 }) => demotedForMs > clientDelayMs,
    ),
    "lost its id or properties": deliveries.some(
      ({ message }) =>
        message.id !== id ||
        JSON.stringify(message.properties.body) !== JSON.stringify({ type: "string", value: body }),
    ),
  };
  return Object.entries(checks).flatMap(([violation, applies]) => (applies ? [violation] : []));
}

/**
 * A message repeats if dispatch crashed after sending it, or if a standby replayed a stay that the
 * primary ended itself: its consumer got the message, it went to another broker, or the primary
 * released it from a parked queue and could not pass on the receipt. A standby's release of a parked
 * message counts as a replay.
 */
function countPermittedRepeats(
  { crashes, replays, releases, deliveries, crossings, parkedStays }: MessageHistory,
  { history }: Outcome,
): number {
  const repeated = [...replays, ...releases].filter(
    ({ stay, to }) =>
      deliveries.some((delivery) => delivery.stay === stay) ||
      (history.pendingReceipts.has(stay) && parkedStays.includes(stay)) ||
      crossings.some((crossing) => crossing.stay === stay && crossing.to !== to),
  );
  return crashes + new Set(repeated.map(({ stay }) => stay)).size;
}

function hadReceipt({ stay, isLate, at, requestedAt }: Replay, { history }: Outcome): boolean {
  const receivedAt = history.receipts.get(stay) ?? Number.POSITIVE_INFINITY;
  // An earlier job may still be running when a promotion is repeated.
  return receivedAt < (isLate ? at : Math.min(requestedAt, at)) - journalDelayMs;
}

function lacksReceipt({ stay, at }: Delivery, { history, outages }: Outcome): boolean {
  const dueAt = at + clientDelayMs;
  // After a failed send, the client waits before it tries again.
  if (outages.some(({ start, end }) => start <= dueAt && at <= end + journalDelayMs)) return false;
  return (history.receipts.get(stay) ?? Number.POSITIVE_INFINITY) > dueAt;
}

/** A message's turn in a sequence that must follow the order of the sends. */
interface Turn {
  readonly body: string;
  readonly sequence: string;
  readonly index: number;
}

/** A standby replays each group in order, wherever the consumers are. */
function listReplays(messages: readonly MessageHistory[]): readonly Turn[] {
  return messages.flatMap(({ body, group, replays: [replay] }) =>
    group && replay && !replay.isLate
      ? [{ body, sequence: nameSequence(group, replay), index: replay.index }]
      : [],
  );
}

/** Each promotion's messages are in order. Without a forced promotion, all of a group's are. */
function listFirstDeliveries(
  messages: readonly MessageHistory[],
  { wasForced }: Outcome,
): readonly Turn[] {
  return messages.flatMap(({ body, group, replays: [replay], deliveries: [delivery] }) => {
    if (!group || !delivery) return [];
    if (!wasForced) return [{ body, sequence: group, index: delivery.index }];
    return replay && !replay.isLate && isFromReplay(delivery, replay)
      ? [{ body, sequence: nameSequence(group, replay), index: delivery.index }]
      : [];
  });
}

/** The primary's own copy can be marked too, by an earlier promotion. Only the path differs. */
function isFromReplay({ message }: Delivery, { brokerPath, from }: Replay): boolean {
  const hasPassedPrimary = [...brokerPath, from].every((id, at) => message.brokerPath[at] === id);
  return message.recovery === "promoted" && hasPassedPrimary;
}

function nameSequence(group: string, { from, requestedAt }: Replay): string {
  return `${group} ${from} ${requestedAt}`;
}

interface Overtake {
  readonly earlier: Turn;
  readonly later: Turn;
}

function findOvertakes(turns: readonly Turn[]): readonly Overtake[] {
  return [...Map.groupBy(turns, ({ sequence }) => sequence).values()].flatMap((sequence) =>
    sequence.flatMap((earlier, at) => {
      const later = sequence.slice(at + 1).find(({ index }) => index < earlier.index);
      return later ? [{ earlier, later }] : [];
    }),
  );
}
