import type { PollerPorts } from "../../core/jms-bridge/management/poller.ts";
import { type BridgeState, getStateName } from "../../core/jms-bridge/state.ts";
import type { Sinks } from "./broker.ts";

interface PollObserver extends Pick<PollerPorts, "onEvent" | "onCounts"> {
  /** Publishes `bridge-down`: 1 if the bridge is retrying or has failed, and otherwise 0. */
  onPolled(state: BridgeState): void;
}

/** The metrics have the same names as those of a bridge that reads SQS. */
const metrics = [
  ["messageCount", "handed-over"],
  ["deadLetterCount", "dead-lettered"],
  ["echoCount", "echo"],
  ["lostCount", "lost"],
] as const;

/** Writes the logs and metrics of a bridge with an AMQP source. */
export function createPollObserver({ log, count }: Sinks, bridge: string): PollObserver {
  const link = `bridge ${bridge}`;
  const loggedWarnings = new Set<string>();
  return {
    onEvent(event) {
      // Every poll starts, stops and repeats the same warnings.
      if (event.event === "state" || loggedWarnings.has(event.detail)) return;
      const { event: name, detail: why, ...fields } = event;
      if (name === "warning") loggedWarnings.add(why);
      log("warn", name, { bridge, why, ...fields });
    },
    onCounts(counts) {
      for (const [counter, metric] of metrics)
        if (counts[counter] > 0) count(metric, link, counts[counter]);
    },
    onPolled(state) {
      count("bridge-down", link, ["retrying", "failed"].includes(getStateName(state)) ? 1 : 0);
    },
  };
}
