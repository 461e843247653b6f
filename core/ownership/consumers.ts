import { splitComposite } from "../destination/composite.ts";
import { toDestination } from "../destination/destination.ts";
import { isFifo } from "../destination/fifo.ts";
import { resolvePolicy, type StoredPolicy } from "../policy/policy.ts";
import { getConnectionPhase } from "../presence/connection.ts";
import { buildClientPresence } from "../presence/consumers.ts";
import type { ConnectionRecord, ConnectionState, ConsumerSpec } from "../presence/presence.ts";

/** Applies `allConsumersExclusiveByDefault` and `messageGroups` to a client's new consumer. */
export function applyOwnershipPolicy(
  consumer: ConsumerSpec,
  policies: readonly StoredPolicy[] = [],
): ConsumerSpec {
  let result = consumer;
  for (const part of splitComposite(toDestination(consumer.destination))) {
    if (part.kind !== "queue") continue;
    const policy = resolvePolicy(policies, part);
    if (policy.allConsumersExclusiveByDefault) result = { ...result, exclusive: true };
    if (policy.messageGroups && !isFifo(part)) result = { ...result, ownsGroups: true };
  }
  return result;
}

/**
 * Records when each exclusive consumer was first reported, by SQS's clock. A consumer whose lease
 * had expired counts as new, so that it does not take the queue back from its successor. So does
 * one that resumes after it stood by.
 */
export function stampExclusiveConsumers(
  { consumers, stopped }: Pick<ConnectionState, "consumers" | "stopped">,
  stored: ConnectionRecord | undefined,
  sentAt: number,
): readonly ConsumerSpec[] {
  const resumed = (stored?.stopped ?? [])
    .filter(
      ({ consumer, standsBy }) => standsBy && !stopped?.some((stop) => stop.consumer === consumer),
    )
    .map(({ consumer }) => consumer);
  const live = stored && sentAt < stored.leaseUntil ? stored.consumers : [];
  const known = live.filter(({ id }) => !resumed.includes(id));
  return consumers.map((consumer) => {
    if (!consumer.exclusive) return consumer;
    const exclusiveSince = known.find(({ id }) => id === consumer.id)?.exclusiveSince ?? sentAt;
    return { ...consumer, exclusiveSince };
  });
}

/**
 * Lists the private queues of an expired connection's exclusive consumers and group owners. Their
 * successors need those messages before the connection is removed.
 */
export function listExpiredOwnerQueues(record: ConnectionRecord, now: number): readonly string[] {
  const phase = getConnectionPhase(record, now);
  if (phase !== "ended" && phase !== "unsubscribed") return [];
  const consumers = record.consumers.filter(({ exclusive, ownsGroups }) => exclusive || ownsGroups);
  return buildClientPresence({ ...record, consumers }, record.leaseUntil)
    .filter(({ destination }) => toDestination(destination).kind === "queue")
    .flatMap(({ ownQueue }) => ownQueue ?? []);
}
