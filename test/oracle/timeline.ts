import { sum } from "./counts.ts";
import type { Scenario, Step } from "./recording.ts";

/** Long enough for the subscription changes, damping and drains caused by a step to finish. */
export const settleMs = 130_000;

/** After a step, the recorder waited until ActiveMQ's counters had been still for this long. */
const recordedSettleMs = 600;

/** One stretch of a scenario, with its length on each clock. */
interface Period {
  readonly recordedMs: number;
  readonly replayedMs: number;
}

/**
 * Converts recorded durations to replayed ones. The replay waits much longer after each step than
 * the recorder did, so an unconverted duration would end several steps too early.
 */
export interface Timeline {
  /** Returns the time to live that ends in the same step, for a message sent at `elapsedMs`. */
  convertTtl(ttlMs: number, elapsedMs: number): number;
  /** Makes a policy's duration outlast the replay if it outlasted the recording. */
  convertPolicyDuration(durationMs: number): number;
}

/** Creates the timeline of a scenario's action, which starts at 0 on both clocks. */
export function createTimeline({ action }: Pick<Scenario, "action">): Timeline {
  const periods = [...action.flatMap(listPeriods), settling];
  const recordedTotalMs = sum(periods.map(({ recordedMs }) => recordedMs));
  const toReplayed = (ms: number) => convertTime(periods, ms, "recordedMs", "replayedMs");
  const toRecorded = (ms: number) => convertTime(periods, ms, "replayedMs", "recordedMs");
  return {
    convertTtl: (ttlMs, elapsedMs) => toReplayed(toRecorded(elapsedMs) + ttlMs) - elapsedMs,
    convertPolicyDuration: (durationMs) =>
      durationMs > recordedTotalMs ? toReplayed(durationMs) : durationMs,
  };
}

export function settlesAfter(step: Step): boolean {
  return !step.noSettle && step.do !== "wait" && step.do !== "snapshot";
}

const settling: Period = { recordedMs: recordedSettleMs, replayedMs: settleMs };

function listPeriods(step: Step): readonly Period[] {
  const periods: Period[] = [];
  if (step.do === "wait") periods.push({ recordedMs: step.ms, replayedMs: step.ms });
  if (step.do === "produce" && step.delayMs) {
    const sendingMs = step.count * step.delayMs;
    periods.push({ recordedMs: sendingMs, replayedMs: sendingMs });
  }
  // The replay lets a broker's clients leave before it isolates the broker.
  if (step.do === "stopBroker") periods.push({ recordedMs: 0, replayedMs: settleMs });
  if (step.do === "request") periods.push(settling);
  if (settlesAfter(step)) periods.push(settling);
  return periods;
}

/** Interpolates within a period. After the last period, both clocks run at the same speed. */
function convertTime(
  periods: readonly Period[],
  timeMs: number,
  from: keyof Period,
  to: keyof Period,
): number {
  let remainingMs = timeMs;
  let convertedMs = 0;
  for (const period of periods) {
    if (remainingMs < period[from])
      return convertedMs + Math.round((remainingMs / period[from]) * period[to]);
    remainingMs -= period[from];
    convertedMs += period[to];
  }
  return convertedMs + remainingMs;
}
