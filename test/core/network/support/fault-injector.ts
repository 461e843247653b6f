import { type Disturbance, noDisturbance } from "../../../support/simulator/disturbance.ts";
import {
  type EntryFault,
  type FaultSchedule,
  wrapDispatchPorts,
} from "../../../support/simulator/port-faults.ts";

/** Faults for dispatch's calls. A crash can follow any call. The others affect only sends. */
export const faultKinds = ["crash", "response lost", "fails", "rejected"] as const;
export type Fault = (typeof faultKinds)[number];

/**
 * Minimum gap between faults. SQS and SNS deduplicate for five minutes, and a second fault could
 * delay a retry beyond that window.
 */
const faultGapMs = 6 * 60_000;

/** Successful calls after each run through the script, so that the system can make progress. */
const healthyCalls = 12;

export interface FaultInjector {
  readonly disturbance: Disturbance;
  /** The network's clock. No faults are injected until a test sets it. */
  now(): number;
  /** Stops injecting faults. */
  end(): void;
  countCrashes(): number;
  /** The faults that a send returned, and the crashes. Other calls ignore most faults. */
  readonly fired: readonly Fault[];
}

/**
 * Applies the script's faults to successive calls, repeating the script. A fault-free period
 * follows each crash or timeout. An invocation runs out of time after `timeChecks` checks.
 */
export function createFaultInjector(
  script: readonly (Fault | undefined)[],
  timeChecks = Number.POSITIVE_INFINITY,
): FaultInjector {
  let calls = 0;
  const fired: Fault[] = [];
  let quietUntil = 0;
  let isOver = script.length === 0;
  const steps = [...script, ...Array<undefined>(healthyCalls)];
  const nextFault = (): Fault | undefined => {
    const isQuiet = injector.now() === 0 || injector.now() < quietUntil;
    const fault = isOver || isQuiet ? undefined : steps[calls++ % steps.length];
    if (fault === "crash") fired.push(fault);
    if (fault && fault !== "rejected") quietUntil = injector.now() + faultGapMs;
    return fault;
  };

  /** Each message of a send takes one step of the script. A crash stops the later messages. */
  const schedule: FaultSchedule = ({ port, entries }) => {
    if (port !== "send") return { crashesAfter: () => nextFault() === "crash" };
    let crashes = false;
    const faults = entries.map((): EntryFault | undefined => {
      const fault = crashes ? "fails" : nextFault();
      crashes ||= fault === "crash";
      if (fault && !crashes) fired.push(fault);
      return fault === "crash" ? undefined : fault;
    });
    return { entries: faults, crashesAfter: () => crashes };
  };

  const injector: FaultInjector = {
    now: () => 0,
    end: () => {
      isOver = true;
    },
    countCrashes: () => fired.filter((fault) => fault === "crash").length,
    fired,
    disturbance: {
      ...noDisturbance,
      timeLeft: () => {
        let checks = 0;
        return () => isOver || checks++ < timeChecks;
      },
      handlers: () => (nextFault() === "rejected" ? 2 : 1),
      deletes: (_copy, by) => by === "consumer" || nextFault() !== "rejected",
      invocation: (ports) => wrapDispatchPorts(ports, schedule),
    },
  };
  return injector;
}
