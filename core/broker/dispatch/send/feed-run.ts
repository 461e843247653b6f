import { groupBy } from "../../../group-by.ts";
import type { TransportRecord } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { resolvePolicy } from "../../../policy/policy.ts";
import { findSetAsideEntry } from "../../set-aside/targets.ts";
import { planFeedRoutes } from "../plan/feed.ts";
import type { PlanPorts } from "../plan/planner.ts";
import type { IntakeSource } from "../shared/source.ts";
import type { PlannedMessage, RoutableMessage } from "../shared/types.ts";
import { getPlanTarget } from "./requests.ts";
import { listRunCandidates, takeWhile } from "./run.ts";

/**
 * Plans the leading records of a FIFO topic's feed as one run per route: each link, each recorded
 * subscription, and the other subscribers. Every run has the same records. There may be no run.
 *
 * One route can get ahead of another that fails. The records must therefore all take the same
 * routes. If a route skipped a record, a changed selector could add it on the retry, too late.
 */
export async function planFeedRuns(
  ports: PlanPorts,
  { isTopicFeed }: Extract<IntakeSource, { kind: "feed" }>,
  records: readonly TransportRecord[],
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
  now: number,
): Promise<readonly (readonly PlannedMessage[])[]> {
  // A redelivered record may have claims, and each takeover would end a run and cost a receive.
  const fresh = takeWhile(records, ({ receiveCount }) => receiveCount === 1);
  const candidates = listRunCandidates(fresh, messages, broker);
  const [first] = candidates;
  if (!first) return [];
  // Only the audit stops a retry from repeating a route that got ahead. A run that ends early
  // would also waste the rate slots of its other messages.
  const policy = resolvePolicy(broker.config.destinationPolicies ?? [], first.message.destination);
  if (!policy.enableAudit || policy.rateLimit > 0) return [];

  const planned = await planFeedRoutes(ports, candidates, broker, now, isTopicFeed);
  const byRecord = [...groupBy(planned, ({ ref }) => ref).values()];
  const routes = byRecord.map((entries) => entries.map(getRouteKey).join());
  const leading = takeWhile(
    byRecord,
    (entries, index) =>
      routes[index] === routes[0] && entries.every((entry) => canJoinRun(broker, entry)),
  );
  return [...groupBy(leading.flat(), getRouteKey).values()];
}

function getRouteKey({ plan, message }: PlannedMessage): string {
  if (plan.action === "fan-out" && plan.recorded) return plan.recorded.queue;
  return JSON.stringify(getPlanTarget(plan, message));
}

/** A run skips `keepBehindSetAside`, so it must not serve a subscriber with set-aside messages. */
function canJoinRun(broker: BrokerRecord, { plan }: PlannedMessage): boolean {
  if (plan.action !== "fan-out") return plan.action === "send" || plan.action === "park";
  return !plan.targets.some(
    (target) => target.to === "own-queue" && findSetAsideEntry(broker, target),
  );
}
