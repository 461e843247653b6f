import type { PortCall } from "../../support/simulator/port-faults.ts";
import type { FaultInjector } from "../fault-injector.ts";

/** The faults that must hit each step of a run whose messages are claimed together. */
export const localRunFaults: Readonly<Record<string, readonly string[]>> = {
  crash: ["run's claim", "run's send", "run's settle", "run's release", "run's takeOver"],
  throttling: ["run's claim", "run's send"],
  timeout: ["run's claim", "run's send"],
  "response lost": ["run's claim", "run's send", "run's settle"],
  "permanent failure": ["run's settle", "run's release"],
  "early end": ["run's send"],
};

/** Whether the call is about claims that `deliverInTurn` made. */
export function hasRunClaims({ port, entries }: PortCall): boolean {
  return entries.some((entry) => {
    const claim = port === "takeOver" ? (entry as { found: object }).found : entry;
    return (claim as { attempt?: string }).attempt?.includes(".turn.");
  });
}

/**
 * Returns a function that must see each call of one invocation. It returns the injector for that
 * call, which counts a fault a second time if it hits a local run.
 */
export function trackLocalRuns(injector: FaultInjector): (call: PortCall) => FaultInjector {
  /** Set from a run's claim until the next call to the audit. */
  let run: { unsent: number; hasFault: boolean } | undefined;
  return (call) => {
    const { port, entries } = call;
    const isRunCall = hasRunClaims(call);
    if (port === "send") {
      if (run) run.unsent -= 1;
    } else if (["claim", "settle", "release"].includes(port)) {
      const endsEarly = isRunCall && port === "settle" && run?.unsent && !run.hasFault;
      // Without a fault, only the deadline, an outage or another claim ends a run early.
      if (endsEarly) injector.recordFault("early end", "run's send", entries);
      run = isRunCall && port === "claim" ? { unsent: entries.length, hasFault: false } : undefined;
    }
    if (!isRunCall && !(run && port === "send")) return injector;
    return {
      ...injector,
      tryInject: (fault, _port, rarity, ...context) => {
        // One call replaces up to ten, so it would otherwise fail too seldom.
        const isShared =
          ["claim", "settle"].includes(port) && ["crash", "throttling"].includes(fault);
        if (!injector.tryInject(fault, port, isShared ? rarity / 3 : rarity, ...context))
          return false;
        if (run) run.hasFault = true;
        injector.recordFault(fault, `run's ${port}`, entries);
        return true;
      },
    };
  };
}
