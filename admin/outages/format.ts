import type { NetworkStatus, OutageStep, OutageSummary, Problem } from "../types/status.ts";

/** Lists the problems that `status` and the console show below a summary. */
export function listConsequences(status: NetworkStatus, summary: OutageSummary): Problem[] {
  // A broker with two standbys has two summaries, and its problems stand below the first.
  if (status.outages?.find(({ broker }) => broker === summary.broker) !== summary) return [];
  // The summary has already said when to promote, or to end the promotion.
  return listFindings(status)
    .filter(({ outage }) => outage === summary.broker)
    .filter(({ kind, command }) => kind !== "standby" || command[0] !== "promote");
}

/** Says when a step is due, and what it is. `primary` is the broker that has failed. */
export function formatStep({ due, isDue, text }: OutageStep, primary: string): string {
  const times = {
    "before-promotion": "Before you move the producers",
    "after-promotion": "Until the promotion ends",
    "on-return": isDue ? `Now that ${primary} answers` : `As soon as ${primary} answers`,
    "after-end": "After the promotion",
  };
  return `${times[due]}: ${text}`;
}

/** Marks the steps that have waited for the failed broker. */
export function markReturn(steps: readonly OutageStep[], hasReturned: boolean): OutageStep[] {
  return steps.map((step) =>
    hasReturned && step.due === "on-return" ? { ...step, isDue: true } : step,
  );
}

/** Lists the problems and notices that no outage explains. */
export function listOtherProblems(status: NetworkStatus): Problem[] {
  return listFindings(status).filter(({ outage }) => outage === undefined);
}

function listFindings({ problems, notices = [] }: NetworkStatus): Problem[] {
  return [...problems, ...notices];
}
