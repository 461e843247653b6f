import { isComplete } from "../../../delivery/deliver.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import { isFifo } from "../../../destination/fifo.ts";
import { findRules } from "../../../destination/virtual.ts";
import { invariant } from "../../../invariant.ts";
import type { Message, TransportRecord } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { resolvePolicy } from "../../../policy/policy.ts";
import type { DispatchPorts } from "../../dispatch-ports.ts";
import { getPlanTarget, requiresSend } from "../../messages/requests.ts";
import type { IntakeSource } from "../../messages/source.ts";
import type {
  DeliveryOptions,
  MessageDeliveryResult,
  PlannedMessage,
  RoutableMessage,
} from "../../messages/types.ts";
import { findSetAsideEntry } from "../../set-aside/targets.ts";
import { planFeedRoutes } from "../plan/feed.ts";
import { planRoutes } from "../plan/planner.ts";
import { type DeliveryPorts, deliverMessages } from "./deliver.ts";
import { deliverLocalRun } from "./local-run.ts";
import { deliverPack } from "./pack.ts";

/*
 * A run is consecutive messages of one group of a FIFO destination that all go to the same target.
 * They are planned together, so the routing state is read once instead of once for each.
 */

/**
 * Plans the longest run at the start of `records`, with one message per record. It may be empty.
 *
 * @param messages The messages that were decoded from the records.
 */
export async function planRun(
  ports: DispatchPorts,
  records: readonly TransportRecord[],
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
  now: number,
): Promise<readonly PlannedMessage[]> {
  const candidates = listRunCandidates(records, messages, broker);
  if (candidates.length === 0) return [];
  const planned = await planRoutes(ports, candidates, broker, now);
  const targets = planned.map(({ plan }) =>
    plan.action === "send" ? JSON.stringify(plan.target) : undefined,
  );
  return takeWhile(
    planned,
    (_, index) => targets[index] !== undefined && targets[index] === targets[0],
  );
}

/**
 * Returns the messages at the start of the batch that could form a run, without checking their
 * targets. The list ends before a message of another FIFO group, and before a record that was
 * decoded into no message or several. It is empty if fewer than two messages qualify.
 */
function listRunCandidates(
  records: readonly TransportRecord[],
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
): readonly RoutableMessage[] {
  const [first] = messages;
  if (!first || !isPlainFifo(broker, first.message)) return [];
  const candidates = takeWhile(
    messages,
    ({ ref, message }, index) =>
      ref === records[index]?.ref &&
      // A composite destination has several messages for one record.
      ref !== messages[index + 1]?.ref &&
      isSameGroup(message, first.message),
  );
  return candidates.length < 2 ? [] : candidates;
}

/**
 * Delivers a run in order, with shared audit calls or in packs where possible. Returns the results
 * of the messages that it started. It stops after a message that did not reach its target, because
 * the plans of the others were made without knowing that they must wait behind it.
 */
export async function deliverRun(
  ports: DeliveryPorts,
  options: DeliveryOptions,
  run: readonly PlannedMessage[],
  now: number,
  hasTimeLeft: () => boolean,
): Promise<readonly MessageDeliveryResult[]> {
  invariant?.(run.every(requiresSend), "a run skips no message");
  const results = [...(await deliverLocalRun(ports, options, run, now, hasTimeLeft))];
  const wentAsPlanned = (result: MessageDeliveryResult, index: number): boolean =>
    isComplete(result) && result.delivery.plan === run[index]?.plan;
  while (results.length < run.length) {
    if (results.length > 0 && (!results.every(wentAsPlanned) || !hasTimeLeft())) break;
    const remaining = run.slice(results.length);
    const packed = await deliverPack(ports, options, remaining, now, hasTimeLeft);
    if (packed.length > 0) results.push(...packed);
    else results.push(...(await deliverMessages(ports, options, remaining.slice(0, 1), now)));
  }
  return results;
}

/** A virtual destination can turn one record into several messages. */
function isPlainFifo({ config }: BrokerRecord, { destination }: Message): boolean {
  return isFifo(destination) && findRules(config, destination).length === 0;
}

function isSameGroup(a: Message, b: Message): boolean {
  return (
    a.groupId === b.groupId && toDestinationKey(a.destination) === toDestinationKey(b.destination)
  );
}

function takeWhile<T>(
  items: readonly T[],
  keep: (item: T, index: number) => boolean,
): readonly T[] {
  const end = items.findIndex((item, index) => !keep(item, index));
  return end === -1 ? items : items.slice(0, end);
}

/**
 * Plans the leading records of a FIFO topic's feed as one run per route: each link, each recorded
 * subscription, and the other subscribers. Every run has the same records. There may be no run.
 *
 * One route can get ahead of another that fails. The records must therefore all take the same
 * routes. If a route skipped a record, a changed selector could add it on the retry, too late.
 */
export async function planFeedRuns(
  ports: DispatchPorts,
  { isTopicFeed }: Extract<IntakeSource, { kind: "feed" }>,
  records: readonly TransportRecord[],
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
  now: number,
): Promise<readonly (readonly PlannedMessage[])[]> {
  // A redelivered record may have claims, and each reclaim would end a run and cost a receive.
  const fresh = takeWhile(records, ({ receiveCount }) => receiveCount === 1);
  const candidates = listRunCandidates(fresh, messages, broker);
  const [first] = candidates;
  if (!first) return [];
  // Only the audit stops a retry from repeating a route that got ahead. A run that ends early
  // would also waste the rate slots of its other messages.
  const policy = resolvePolicy(broker.config.destinationPolicies ?? [], first.message.destination);
  if (!policy.enableAudit || policy.rateLimit > 0) return [];

  const planned = await planFeedRoutes(ports, candidates, broker, now, isTopicFeed);
  const byRecord = [...Map.groupBy(planned, ({ ref }) => ref).values()];
  const routes = byRecord.map((entries) => entries.map(getRouteKey).join());
  const leading = takeWhile(
    byRecord,
    (entries, index) =>
      routes[index] === routes[0] && entries.every((entry) => canJoinRun(broker, entry)),
  );
  return [...Map.groupBy(leading.flat(), getRouteKey).values()];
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
