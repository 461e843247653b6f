// The promises of region-failover.md about when a promotion starts and ends.
import { brokers } from "../../../../combinations/network.ts";
import type { Broker } from "../../../../combinations/plan.ts";
import {
  type Decision,
  describeMessage,
  type History,
  listAccepted,
  listCommands,
  listFaults,
  listFunctionFaults,
  listOutages,
  listSilences,
  listSuspensions,
} from "../history.ts";
import { peers } from "../plan.ts";
import { covers, listGaps, overlaps, type Span, shift, subtract } from "../spans.ts";

/** A check sees a change within this time: a probe is recent for 110 seconds, and checks run each minute. */
export const detectionSeconds = 180;
/** A job waits about a minute before it decides, and is refused after three without progress. */
export const jobSeconds = 300;

/**
 * "If the primary's SQS, Lambda or DynamoDB stays down, a healthy standby that can reach
 * `referenceRegion` starts to deliver within `promoteAfter` plus five minutes."
 */
export function checkTimeBound(history: History): string[] {
  const boundSeconds = history.deployment.promoteAfter + 300;
  return brokers.flatMap((standby) => {
    const obstacles = [
      ...listFaults(history, standby, "outage", "isolation", "stall"),
      ...listFunctionFaults(history, standby),
      ...listSuspensions(history, standby, "possible"),
      ...listCommands(history, standby, "end"),
    ];
    return subtract(listOutages(history, peers[standby]), obstacles)
      .filter(({ from, to }) => to - from > boundSeconds)
      .flatMap(({ from }) => findLateRecovery(history, standby, { from, to: from + boundSeconds }));
  });
}

function findLateRecovery(history: History, standby: Broker, { from, to }: Span): string[] {
  const text = `${peers[standby]} was down from ${Math.round(from)}, but at ${Math.round(to)}`;
  if (!overlaps(history.states.promoted[standby], to))
    return [`${text} ${standby} was not promoted`];
  const waiting = listAccepted(history).filter(
    ({ outcome, dueAt, groupId, runs: [first] }) =>
      outcome === "protected" && !groupId && dueAt < from && (first?.at ?? Infinity) > from,
  );
  const late = waiting.filter(({ runs: [first] }) => (first?.at ?? Infinity) > to);
  return late.map((message) => `${text} it had not delivered ${describeMessage(message)}`);
}

/** A promotion needs a person's command, or a primary that was down in every check for `promoteAfter`. */
export function checkPromotions(history: History): string[] {
  return history.decisions
    .filter(({ kind }) => kind === "promoted")
    .filter(
      ({ broker, at }) => !overlaps(listPromotionCauses(history, broker), at - jobSeconds, at),
    )
    .map(({ broker, at }) => `${broker} was promoted at ${Math.round(at)} without a recent cause`);
}

/** Lists when a person asks for a promotion, and when the automatic mode may start one. */
function listPromotionCauses(history: History, standby: Broker): Span[] {
  const unwatched = [
    ...shift(listFaults(history, standby, "isolation"), 60, 0),
    ...shift(listOutages(history, standby), detectionSeconds, 0),
    ...listSuspensions(history, standby, "certain"),
  ];
  // A primary needs some time after its repair to send a probe.
  const silences = shift(listSilences(history, standby), 45, 120);
  const counted = listGaps([...listGaps(silences, 0, Infinity), ...unwatched], 0, Infinity);
  const jitterSeconds = 10;
  return [
    ...shift(counted, history.deployment.promoteAfter - jitterSeconds, 0),
    ...listCommands(history, standby, "promote"),
  ];
}

/** The automatic mode "never ends an operator's promotion", and the later of two commands wins. */
export function checkEnds(history: History): string[] {
  return history.decisions
    .filter((decision) => decision.kind === "ended" && !mayEnd(history, decision))
    .map(({ broker, at }) => `the promotion of ${broker} ended at ${Math.round(at)} unasked`);
}

function mayEnd(history: History, { broker, at }: Decision): boolean {
  const promotedAt = history.states.promoted[broker].findLast(({ from }) => from < at)?.from ?? 0;
  const promote = listCommands(history, broker, "promote").findLast(
    ({ outcome, to }) => outcome === "done" && promotedAt <= to && to <= at,
  );
  const ends = listCommands(history, broker, "end").filter(({ from }) => from <= at);
  if (promote) return ends.some((end) => end.from >= promote.from);
  if (ends.length > 0) return true;
  const { endAfter } = history.deployment;
  if (endAfter === "never") return false;
  const noticed = shift(listSilences(history, broker), detectionSeconds, 0);
  return listGaps(noticed, 0, at).some(
    ({ from, to }) => to > promotedAt && to - from >= endAfter - 10,
  );
}

/** In the end, no broker is promoted, no alarm is on, `status` is healthy, and no call was denied. */
export function checkReturnToNormal({ states, errors, endedAt }: History): string[] {
  const lasting = Object.entries(states).flatMap(([state, spans]) =>
    brokers
      .filter((broker) => covers(spans[broker], endedAt - 1, endedAt))
      .map((broker) => `${broker} stays in the state "${state}"`),
  );
  return [...lasting, ...errors];
}
