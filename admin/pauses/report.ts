// How `status` and `why` show pauses.

import { pauseRows } from "../../core/broker/state/rows.ts";
import { createBlocker, createNote, type FlowCause } from "../../core/explain/cause.ts";
import type { ConnectionRecord } from "../../core/presence/presence.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { createNameMatcher } from "../brokers/names.ts";
import type { QueuePause } from "../types/pauses.ts";
import type { Problem } from "../types/status.ts";
import { describePause, summarizePauses } from "./format.ts";
import { listMixedQueues } from "./list.ts";

/** Reports each pause once, however many brokers have it. An enabled event source is an error. */
export function findPauseProblems(pauses: readonly QueuePause[], now: number): Problem[] {
  const problems: Problem[] = [];
  for (const { destination, brokers, message } of summarizePauses(pauses, now)) {
    const [broker = ""] = brokers;
    const command = ["resume", destination, ...(brokers.length === 1 ? ["--broker", broker] : [])];
    problems.push({ kind: "backlog", broker, severity: "warning", message, command });
  }
  for (const { broker, destination, warnings } of pauses)
    for (const { kind, message } of warnings)
      problems.push({
        kind: "backlog",
        broker,
        severity: kind === "lambda" ? "error" : "warning",
        message,
        command: [kind === "lambda" ? "pause" : "consumers", destination, "--broker", broker],
      });
  return problems;
}

/** Explains the pauses that hold back a destination's messages at one broker. */
export async function explainPauses(
  { stateStore, config: { broker } }: AdminBroker,
  key: string,
  connections: readonly ConnectionRecord[],
  consumerCount: number,
): Promise<FlowCause[]> {
  const matches = createNameMatcher(key);
  return (await pauseRows(stateStore).list()).flatMap(({ id, value }) => {
    const text = describePause({ destination: id, ...value }, broker, Date.now());
    const fix = `Resume ${id}. The command resumes it at every broker, unless you add --broker.`;
    const command = ["resume", id];
    if (id === key) return createBlocker("paused", broker, text, fix, command);
    const held = listMixedQueues(connections, id).filter((each) => each.destinations.some(matches));
    if (held.length === 0) return [];
    const message = `${text} A consumer of ${key} reads both through one private queue, and has stopped.`;
    const create = held.length >= consumerCount ? createBlocker : createNote;
    return create("paused", broker, message, fix, command);
  });
}
