// The repeats that guarantees.md, "Duplicates", and outage-cases.md permit.
import {
  type Decision,
  describeMessage,
  type History,
  listCommands,
  listLosses,
  listOutages,
  listPartitions,
  listServiceOutages,
  listSuccesses,
  type Message,
  observationSeconds,
  type Run,
} from "../history.ts";
import { peers } from "../plan.ts";
import { covers, listGaps, overlaps, type Span, shift } from "../spans.ts";
import { callSeconds, getArrivalTime } from "./copies.ts";
import { detectionSeconds } from "./decisions.ts";
import { recoverySeconds } from "./delivery.ts";

interface Repeat {
  readonly history: History;
  readonly message: Message;
  readonly earlier: Run;
  readonly later: Run;
}

type Cause = (repeat: Repeat) => boolean;
type Excuse = Cause | Run;

/** A receipt takes up to this long to reach the standby function. */
const receiptDelaySeconds = 30;
/** A promotion waits this long for the primary's confirmation. */
export const confirmationSeconds = 5;
const causes: readonly Cause[] = [
  wasResent,
  lackedReceipt,
  ranAtOldPrimary,
  wasPromotedBeforeMoving,
  ranWhileBothWerePromoted,
  waitedWhileBothWerePromoted,
  wasScheduledAcrossBothDirections,
  movedBetweenUnmergedSides,
  movedDuringEnd,
  arrivedBetweenRunsOfMove,
];

export function checkRepeats(history: History): string[] {
  return [...history.messages.values()]
    .filter((message) => !canAssign(listExcuses(history, message)))
    .map(describeMessage);
}

/** Lists what could excuse each repeat of a message: a cause, or a run whose delete has failed. */
function listExcuses(history: History, message: Message): Excuse[][] {
  const runs = listSuccesses(message);
  return runs.slice(1).map((later, index) => {
    const repeats = runs
      .slice(0, index + 1)
      .map((earlier) => ({ history, message, earlier, later }));
    return [
      ...repeats.filter(wasRedelivered).map(({ earlier }) => earlier),
      ...causes.filter((cause) => repeats.some(cause)),
    ];
  });
}

/** Whether each repeat can have an excuse of its own. */
function canAssign([first, ...others]: readonly Excuse[][], used: readonly Excuse[] = []): boolean {
  if (!first) return true;
  return first.some((excuse) => !used.includes(excuse) && canAssign(others, [...used, excuse]));
}

/** "SQS delivers again", because the consumer could not reach it to delete the message. */
function wasRedelivered({ history, earlier: { broker, endsAt, isRemote } }: Repeat): boolean {
  const cuts = isRemote ? [...listPartitions(history), ...listLosses(history, peers[broker])] : [];
  const failures = [...listServiceOutages(history, broker, "sqs"), ...cuts];
  return overlaps(failures, endsAt, endsAt + callSeconds);
}

/** "A broker retries", because its region was lost before it had recorded its send. */
function wasResent({ history, message, later }: Repeat): boolean {
  const { broker } = later;
  const first = message.runs.find((run) => run.broker === broker) as Run;
  const isAtSend = ({ from }: Span) => Math.abs(from - first.at) <= observationSeconds;
  return first !== later && listLosses(history, broker).some(isAtSend);
}

/** "A promotion delivers every message for which the standby has no receipt." */
function lackedReceipt({ history, earlier, later }: Repeat): boolean {
  if (!later.recovery || later.broker === earlier.broker) return false;
  const { endsAt } = earlier;
  const failures = [
    ...listPartitions(history),
    ...listServiceOutages(history, later.broker, "sqs"),
  ];
  const decisions = history.decisions.filter(({ broker }) => broker === later.broker);
  const promotions = decisions.filter(({ kind, at }) => kind === "promoted" && at <= later.at);
  // The first promotion recovers the message, which can then wait for a consumer beyond the next.
  const promotedAt =
    (promotions.find(({ at }) => at >= endsAt) ?? promotions.at(-1))?.at ?? later.at;
  const wasPending =
    overlaps(failures, endsAt, endsAt + callSeconds) &&
    promotedAt < getArrivalTime(history, earlier.broker, endsAt) + receiptDelaySeconds;
  return wasPending || decisions.some((decision) => wasAtDecision(earlier, decision));
}

/**
 * A handler that is running at a promotion's decision repeats. One that has just finished does so
 * only if the primary takes over five seconds to confirm, so that the job expects no receipt.
 */
function wasAtDecision(run: Run, { kind, at, confirmedAt = Infinity }: Decision): boolean {
  const isConfirmedLate = confirmedAt - at > confirmationSeconds - observationSeconds / 2;
  const since = isConfirmedLate ? at - receiptDelaySeconds : at;
  return kind === "promoted" && run.at <= at + callSeconds && since <= run.endsAt;
}

/** guarantees.md, "A returning primary": the cases in which nothing stops the later run. */
export function mayRunAtOldPrimary(repeat: Repeat): boolean {
  return (
    ranAtOldPrimary(repeat) || wasPromotedBeforeMoving(repeat) || ranWhileBothWerePromoted(repeat)
  );
}

/**
 * "The primary keeps working in a partition, or stays cut off for more than ten minutes after it
 * returns." Its consumers deliver if the standby's table does not answer, unless they hold.
 */
function ranAtOldPrimary({ history, earlier, later: { broker, at } }: Repeat): boolean {
  const standby = peers[broker];
  const unanswered = [
    ...listPartitions(history),
    ...listServiceOutages(history, standby, "dynamodb"),
  ];
  const noticedOutages = shift(listOutages(history, broker), detectionSeconds, 0);
  const holds = noticedOutages.map(({ to }) => ({ from: to, to: to + 600 - callSeconds }));
  return (
    earlier.broker === standby &&
    overlaps(history.states.promoted[standby], at) &&
    overlaps(unanswered, at - callSeconds, at) &&
    !overlaps(holds, at)
  );
}

/** "You promote it again before it has moved its backlog", or two brokers promote each other. */
function wasPromotedBeforeMoving({ history, message, earlier, later }: Repeat): boolean {
  const { broker } = later;
  // A broker that has not confirmed its demotion still adds to its backlog. A home also keeps its
  // new messages during the recovery, whose last FIFO pass can have their copies.
  const heldSeconds = message.groupId && earlier.recovery ? receiptDelaySeconds : 0;
  const isNewerThanSend = ({ broker, at, confirmedAt = Infinity }: Decision) =>
    at > message.sentAt ||
    (confirmedAt + heldSeconds > message.sentAt &&
      covers(history.states.promoted[broker], at, message.sentAt));
  const listPromotions = (standby: string) =>
    history.decisions.filter(
      (each) =>
        each.broker === standby &&
        each.kind === "promoted" &&
        isNewerThanSend(each) &&
        each.at <= later.at + observationSeconds,
    );
  return listPromotions(peers[broker]).some((demotion) =>
    listPromotions(broker).some(({ at }) => {
      if (at < demotion.at) return overlaps(history.states.promoted[broker], demotion.at);
      const calms = listGaps(history.faults, demotion.at, at);
      return calms.every(({ from, to }) => to - from < recoverySeconds);
    }),
  );
}

/**
 * "Two brokers promote each other", and neither has learnt of the other's promotion yet. The later
 * promotion then stays, and its broker never learns what the other one has recovered.
 */
function ranWhileBothWerePromoted({ history, earlier, later }: Repeat): boolean {
  const { us, eu } = history.states.promoted;
  const runs = earlier.recovery ? [earlier, later] : [later];
  return (
    earlier.broker !== later.broker && runs.some(({ at }) => overlaps(us, at) && overlaps(eu, at))
  );
}

/**
 * promotion.md: "Waiting messages can also repeat if two brokers promote each other." The broker that
 * has not heard of the later promotion recovers such a message, and then sends it back.
 */
function waitedWhileBothWerePromoted({ history, message, earlier, later }: Repeat): boolean {
  const { broker, sentAt } = message;
  const { promoted } = history.states;
  return (
    [earlier, later].every((run) => run.broker === broker) &&
    [earlier, later].filter(({ recovery }) => recovery).length === 1 &&
    promoted[broker].some(
      ({ from }) =>
        from <= earlier.at &&
        covers(promoted[peers[broker]], from - observationSeconds, Math.max(from, sentAt)),
    )
  );
}

/** "A message was scheduled across one of two promotions in opposite directions." */
function wasScheduledAcrossBothDirections({ history, message, later }: Repeat): boolean {
  const { sentAt, dueAt } = message;
  const { us, eu } = history.states.promoted;
  return (
    dueAt > sentAt &&
    overlaps([...us, ...eu], sentAt, dueAt) &&
    [us, eu].every((promotions) => overlaps(promotions, sentAt, later.at))
  );
}

/**
 * subscriptions.md, "When a region fails": "If a second failure or promotion moves the subscriber
 * before the end, the other side repeats every event that it has handled since the first promotion."
 */
function movedBetweenUnmergedSides({ history, message, earlier, later }: Repeat): boolean {
  const { us, eu } = history.states.promoted;
  const wasMerged = history.decisions.some(
    ({ kind, at }) => kind === "ended" && earlier.at < at && at < later.at,
  );
  const hadToMove =
    overlaps(listOutages(history, earlier.broker), earlier.at, later.at) ||
    history.decisions.some(
      ({ kind, broker, at }) =>
        kind === "promoted" &&
        broker === later.broker &&
        earlier.at <= at + observationSeconds &&
        at <= later.at,
    );
  return (
    message.flow === "reports" &&
    earlier.broker !== later.broker &&
    overlaps([...us, ...eu], earlier.at) &&
    hadToMove &&
    !wasMerged
  );
}

/**
 * The same sentence covers a failure that moves the subscriber to the standby once the last attempt
 * at the end has begun. That attempt has already chosen what to merge, so both sides remain.
 */
function movedDuringEnd({ history, message, earlier: { broker, at }, later }: Repeat): boolean {
  const movedAt =
    history.subscribed[broker].findLast(({ from }) => from <= at + observationSeconds)?.from ?? -1;
  const promotion = history.states.promoted[broker].find((span) => overlaps([span], movedAt));
  if (message.flow !== "reports" || later.broker === broker || !promotion) return false;
  const ends = [...history.endAttempts[broker], ...listCommands(history, broker, "end")].filter(
    ({ from }) => overlaps([promotion], from),
  );
  return (
    overlaps(listOutages(history, later.broker), movedAt) &&
    ends.length > 0 &&
    ends.every(({ from }) => from < movedAt)
  );
}

/**
 * subscriptions.md: a move that is run again "can repeat the events that have arrived between its
 * first run and a minute into the second".
 */
function arrivedBetweenRunsOfMove({
  history: { moves },
  message,
  earlier,
  later,
}: Repeat): boolean {
  const { flow, sentAt } = message;
  const isAfterStop = (rerun: Span, index: number): boolean => {
    const stopped = moves[index - 1];
    return stopped?.hasFailed === true && stopped.from <= sentAt && sentAt <= rerun.from + 60;
  };
  const isAtTarget = earlier.broker === "us" && later.broker === "us";
  return flow === "reports" && isAtTarget && moves.some(isAfterStop);
}
