import { mapSelected } from "../../delivery/map-selected.ts";
import { pairWithResults } from "../../delivery/pair-results.ts";
import type { DeliverySendResult } from "../../delivery/progress.ts";
import type { BrokerRecord } from "../../model/records.ts";
import type { Counters, ViewReader } from "../../model/state-store.ts";
import type { MessageSender, SendResult } from "../../ports/send.ts";
import type { LocalTarget, Plan } from "../../routing/plan.ts";
import { getBacklogCounterName, isFifoBacklog } from "../backlog/queues.ts";
import { getIntendedTarget, getPlanTarget } from "../messages/requests.ts";
import type { MessageDelivery, PlannedMessage } from "../messages/types.ts";
import { isSetAsideOpen } from "./targets.ts";

/** Redirects a rejected delivery to its target's set-aside queue, if that is possible. */
export type SetAsideRedirect = (
  delivery: MessageDelivery,
  sendResult: DeliverySendResult<Plan>,
) => MessageDelivery | undefined;

export function createSetAsideRedirect(broker: BrokerRecord, now: number): SetAsideRedirect {
  return (delivery, sendResult) => {
    const target = findLocalTarget(delivery);
    if (!target || delivery.plan.setAside || !isWorthSettingAside(target, sendResult))
      return undefined;
    return isSetAsideOpen(broker, target, now) ? toSetAside(delivery) : undefined;
  };
}

/**
 * Wraps a sender so that it rejects sends to a set-aside queue that is not open. A retry follows
 * its stored plan, and control may have stopped watching that queue since. The rejection makes
 * dispatch ask for the queue again.
 */
export function requireOpenSetAside(
  targets: MessageSender,
  views: Pick<ViewReader, "broker">,
  now: number,
): MessageSender {
  const closed: SendResult = {
    status: "rejected",
    cause: "other",
    why: "a message was on its way to the set-aside queue when that queue closed",
  };
  return {
    async sendBatch(requests) {
      if (requests.every(({ target }) => target.to !== "set-aside"))
        return targets.sendBatch(requests);
      const broker = await views.broker();
      const results = await mapSelected(
        requests,
        (request) => {
          const { target } = request;
          const isClosed = target.to === "set-aside" && !isSetAsideOpen(broker, target.target, now);
          return isClosed ? undefined : request;
        },
        (allowed) => targets.sendBatch(allowed),
      );
      return results.map((result) => result ?? closed);
    },
  };
}

/**
 * Returns the target whose set-aside queue would take the message, or `undefined` for a link or a
 * fan-out. A private queue shares that of its destination, because its consumer may leave.
 */
export function findLocalTarget({
  plan,
  message,
}: Pick<PlannedMessage, "plan" | "message">): LocalTarget | undefined {
  if (plan.action === "fan-out") return undefined;
  const target = getIntendedTarget(plan, message);
  if (target.to === "link" || target.to === "undelivered" || target.to === "ingress")
    return undefined;
  return target.to === "private" ? { to: "queue", destination: message.destination } : target;
}

/** True for a definite rejection that a repair can end. A deleted client queue never returns. */
export function isWorthSettingAside(
  target: LocalTarget,
  sendResult: DeliverySendResult<Plan>,
): boolean {
  if (sendResult.status !== "rejected" || sendResult.cause === "too-large") return false;
  return target.to !== "own-queue" || sendResult.cause !== "missing";
}

/** A queue message forgets its receiver, because it is routed again when it leaves. */
export function toSetAside<T extends PlannedMessage>(planned: T): T {
  const { plan, message } = planned;
  const { destination } = message;
  const direct: Plan =
    destination.kind === "queue" && plan.action !== "dead-letter"
      ? { action: "hold", destination, reason: "target-refused" }
      : plan;
  return { ...planned, plan: { ...direct, setAside: true } };
}

/**
 * Adds the FIFO messages that were just set aside to their queues' backlog counters, which keep
 * later messages from overtaking them. Returns the results, with those of uncounted messages in
 * doubt. Dispatch then repeats the send, and SQS deduplicates it.
 */
export async function countSetAside(
  counters: Counters,
  deliveries: readonly MessageDelivery[],
  sendResults: readonly SendResult[],
): Promise<readonly SendResult[]> {
  const counterNames = pairWithResults(deliveries, sendResults).map(([delivery, { status }]) => {
    const queue = getPlanTarget(delivery.plan, delivery.message);
    const isCounted = status === "accepted" && queue.to === "set-aside" && isFifoBacklog(queue);
    return isCounted ? getBacklogCounterName(queue) : undefined;
  });
  const failures = new Map<string | undefined, SendResult>();
  for (const [name, { length }] of Map.groupBy(counterNames, (counterName) => counterName)) {
    if (name === undefined) continue;
    await counters.add(name, length).catch((error: unknown) => {
      const why = `Could not update the counter ${name}: ${error}`;
      failures.set(name, { status: "unknown", why });
    });
  }
  return sendResults.map((sendResult, index) => failures.get(counterNames[index]) ?? sendResult);
}
