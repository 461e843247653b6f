import type { PolicyValues } from "../policy/policy.ts";
import type { Candidate } from "./view.ts";

/** The policy settings that rank a queue's consumers and links. */
export type Ranking = Pick<PolicyValues, "useConsumerPriority" | "strictOrderDispatch">;

const defaultRanking: Ranking = { useConsumerPriority: true, strictOrderDispatch: false };

/**
 * Groups candidates into levels, highest priority first. Candidates on one level share messages.
 * Equal priorities keep their input order, in which local consumers come first.
 */
export function groupByPriority(
  candidates: readonly Candidate[],
  ranking: Ranking = defaultRanking,
): readonly (readonly Candidate[])[] {
  const ranked = ranking.useConsumerPriority
    ? candidates.toSorted((a, b) => b.priority - a.priority)
    : candidates;
  return [...Map.groupBy(ranked, (candidate) => getLevelKey(candidate, ranking)).values()];
}

/** With `strictOrderDispatch`, each candidate has its own level and so shares with no other. */
function getLevelKey(
  { priority, id }: Candidate,
  { useConsumerPriority, strictOrderDispatch }: Ranking,
): string {
  const priorityKey = useConsumerPriority ? `${priority}` : "";
  return strictOrderDispatch ? `${priorityKey}|${id}` : priorityKey;
}
