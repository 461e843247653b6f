import { summarizeStalls } from "../destinations/stalls.ts";
import type { Problem } from "../types/status.ts";
import type { BrokerReport } from "./problems.ts";

/**
 * Returns one warning for each destination with a stalled consumer. The work may just be long, so
 * it is only a notice while each of the consumers still takes other messages.
 */
export function findStalls(reports: readonly BrokerReport[]): {
  readonly problems: readonly Problem[];
  readonly notices: readonly Problem[];
} {
  const problems: Problem[] = [];
  const notices: Problem[] = [];
  for (const {
    status: { broker },
    consumers,
  } of reports)
    for (const [key, group] of Map.groupBy(consumers, ({ destination }) => destination)) {
      const message = summarizeStalls(group)?.message;
      if (message === undefined) continue;
      const command = ["consumers", key, "--broker", broker];
      const list = group.some(({ stalled }) => stalled?.isBlocked) ? problems : notices;
      list.push({ severity: "warning", kind: "handler", broker, message, command });
    }
  return { problems, notices };
}
