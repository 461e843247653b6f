import type { BridgeEvent } from "../../core/jms-bridge/runner/ports.ts";
import { toWireEventName } from "../../core/model/events.ts";
import type { TransferObserver } from "../telemetry/bridge.ts";
import type { Observer } from "../telemetry/broker.ts";
import type { FaultMonitor } from "./monitor.ts";

/** The reasons for which a record returns to its queue although nothing has failed. */
const waitingReasons: ReadonlySet<string | undefined> = new Set([
  "behind-group",
  "behind-its-group",
  "behind-parked",
  "behind-replay",
  "behind-set-aside",
  "duplicate",
  "handover",
  "home-moving",
  "in-progress",
  "not-ready",
  "not-running",
  "out-of-time",
]);

/** Also tells the monitor why dispatch or control leaves a record in its queue. */
export function explainBrokerRetries(observer: Observer, monitor: FaultMonitor): Observer {
  return {
    ...observer,
    dispatched(outcomes) {
      observer.dispatched(outcomes);
      for (const outcome of outcomes.filter((each) => each.action === "retry"))
        for (const { verdict, reason, destination, why } of outcome.steps) {
          if (verdict !== "retry" || waitingReasons.has(reason)) continue;
          const text = [destination, reason, why].filter(Boolean).join(": ");
          monitor.explainRetry(outcome.ref, text, outcome.delaySeconds);
        }
    },
    controlled(outcomes) {
      observer.controlled(outcomes);
      for (const { ref, event, verdict, why, isConflict } of outcomes)
        if (verdict === "retry" && !isConflict)
          monitor.explainRetry(ref, `${toWireEventName(event)}: ${why}`);
    },
  };
}

/** Also tells the monitor why a bridge leaves a record in its source. */
export function explainBridgeRetries(
  observer: TransferObserver,
  monitor: FaultMonitor,
): TransferObserver {
  return {
    ...observer,
    transferred(bridge, outcomes) {
      observer.transferred(bridge, outcomes);
      for (const { ref, verdict, reason, why, delaySeconds } of outcomes)
        if (verdict === "retry" && !waitingReasons.has(reason))
          monitor.explainRetry(ref, [reason, why].filter(Boolean).join(": "), delaySeconds);
    },
  };
}

/** Also tells the monitor why a bridge that polls leaves a message at its source. */
export function explainStrandedMessages(
  onEvent: (event: BridgeEvent) => void,
  monitor: FaultMonitor,
  source: string,
): (event: BridgeEvent) => void {
  return (event) => {
    onEvent(event);
    if (event.event !== "stranded") return;
    const { messageId, reason, detail } = event;
    monitor.explainStranded(source, [messageId, reason, detail].filter(Boolean).join(": "));
  };
}
