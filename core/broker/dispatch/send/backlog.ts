import type { Unsettled } from "../../../delivery/deliver.ts";
import { isFifo } from "../../../destination/fifo.ts";
import type { BrokerId } from "../../../ids.ts";
import type { EventSender, OutgoingEvent } from "../../../model/event-senders.ts";
import type { Counters } from "../../../model/state-store.ts";
import { type DrainableQueue, getLinkLane, type Plan } from "../../../routing/plan.ts";
import {
  createBacklogCheckIfNear,
  createTimedBacklogCheck,
  minBacklogWaitMs,
  rejectedRetryMs,
} from "../../backlog/check-events.ts";
import { getBacklogCounterName, getBacklogKey, isFifoBacklog } from "../../backlog/queues.ts";
import type { BrokerIdentity } from "../../identity.ts";
import { getPlanTarget } from "../../messages/requests.ts";
import type { MessageDeliveryResult, PlannedMessage } from "../../messages/types.ts";

interface BacklogWait {
  readonly queue: DrainableQueue;
  readonly until: number;
  /** The queue needs a drain at `until`, even if its consumers have not changed. */
  readonly isTimed?: true;
}

/**
 * Returns events that ask the control function to check the queues in which this batch left
 * messages waiting. Those messages are held in their destination's queue or parked for a link.
 *
 * Each queue gets at most one check, at the earliest time needed. That is the plan's `until`, or a
 * short delay for a message that was rejected or is waiting behind earlier FIFO messages.
 */
export function planBacklogChecks(
  results: readonly MessageDeliveryResult[],
  self: BrokerId,
  now: number,
): readonly OutgoingEvent[] {
  const waiting = results.flatMap((result) =>
    result.outcome === "delivered" ? getWaits(result.delivery, now) : [],
  );
  return [...Map.groupBy(waiting, ({ queue }) => getBacklogKey(queue)).values()].flatMap(
    (waits) => {
      const [earliest] = waits.toSorted((a, b) => a.until - b.until);
      if (!earliest) return [];
      const { queue, until, isTimed } = earliest;
      return isTimed
        ? [createTimedBacklogCheck(self, queue, until, now)]
        : createBacklogCheckIfNear(self, queue, until, now);
    },
  );
}

function getWaits({ plan }: MessageDeliveryResult["delivery"], now: number): BacklogWait[] {
  if (plan.action === "park") return getParkedWaits(plan, now);
  // Control checks a set-aside queue every minute.
  if (plan.action !== "hold" || plan.setAside) return [];
  const queue = { to: "queue", destination: plan.destination } as const;
  // `behind-resting`: the message waits for older FIFO messages in the same queue.
  if (plan.reason === "behind-resting") return [{ queue, until: now + minBacklogWaitMs }];
  if (plan.reason === "target-refused") return [{ queue, until: now + rejectedRetryMs }];
  // Without `until`, the message waits for a change, such as a new consumer, that control detects.
  return plan.until === undefined ? [] : [{ queue, until: plan.until, isTimed: true }];
}

function getParkedWaits(
  { link, destination, until }: Extract<Plan, { action: "park" }>,
  now: number,
): BacklogWait[] {
  const queue = { to: "undelivered", ...getLinkLane(link, destination) } as const;
  if (until !== undefined) return [{ queue, until, isTimed: true }];
  // Parked FIFO messages block newer ones, so they are retried soon. Standard messages wait for the
  // link's next successful health check.
  return isFifo(destination) ? [{ queue, until: now + rejectedRetryMs }] : [];
}

interface CounterPorts {
  readonly identity: Pick<BrokerIdentity, "self">;
  readonly counters: Counters;
  readonly events: EventSender;
}

interface AddedMessages {
  readonly queue: DrainableQueue;
  readonly deliveries: PlannedMessage[];
}

/**
 * Adds messages to the backlog counters of their queues, after the send and before the settle.
 * Control reads the counters to start drains. Dispatch reads them for every FIFO batch to keep
 * order, so FIFO counters are never sharded.
 *
 * If an update fails, this returns the messages that must not be settled.
 * - A standard queue would hold a retried message twice, so dispatch settles it and control updates
 *   the counter. If that event is lost in a crash, control finds the message by the queue's depth.
 * - A FIFO queue needs the counter before the group's next message is routed, so dispatch retries
 *   the message. SQS drops the repeated send within its five-minute deduplication interval.
 */
export async function countBacklogs(
  { identity, counters, events }: CounterPorts,
  accepted: readonly PlannedMessage[],
): Promise<Unsettled | undefined> {
  const backlogs = new Map<string, AddedMessages>();
  for (const delivery of accepted) {
    const queue = findCountedQueue(delivery);
    if (!queue) continue;
    const counter = getBacklogCounterName(queue);
    const backlog = backlogs.get(counter) ?? { queue, deliveries: [] };
    backlog.deliveries.push(delivery);
    backlogs.set(counter, backlog);
  }

  const uncounted: AddedMessages[] = [];
  const errors: string[] = [];
  await Promise.all(
    [...backlogs].map(([counter, backlog]) =>
      counters
        .add(counter, backlog.deliveries.length, { mayShard: !isFifoBacklog(backlog.queue) })
        .catch((error: unknown) => {
          uncounted.push(backlog);
          errors.push(`Could not update the counter ${counter}: ${error}`);
        }),
    ),
  );
  if (uncounted.length === 0) return undefined;

  const standard = uncounted.filter(({ queue }) => !isFifoBacklog(queue));
  if (standard.length > 0)
    await events.send(
      standard.map(({ queue }) => ({
        to: identity.self,
        event: { event: "check-backlog", queue, uncounted: true },
      })),
    );
  const fifo = uncounted.filter(({ queue }) => isFifoBacklog(queue));
  return { deliveries: fifo.flatMap(({ deliveries }) => deliveries), why: errors.join("; ") };
}

/** Only destination queues and FIFO undelivered queues have a backlog counter. */
function findCountedQueue({ plan, message }: PlannedMessage): DrainableQueue | undefined {
  const target = getPlanTarget(plan, message);
  if (plan.action === "hold" || plan.action === "dead-letter")
    return target.to === "queue" ? target : undefined;
  return target.to === "undelivered" && target.fifo ? target : undefined;
}
