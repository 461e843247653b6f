import { isFifo } from "./flows.ts";
import type { Delivery, Ledger } from "./ledger.ts";
import {
  getDeadline,
  getMaxHandlings,
  getRecoveryStart,
  mayBeLost,
  mayBeRejected,
  type Timeline,
} from "./promise.ts";
import { formatTime } from "./trace.ts";

/** Returns one line for each receiver and kind of violation, with its first example. */
export function listViolations(
  { deliveries, unknownBodies }: Ledger,
  timeline: Timeline,
): string[] {
  const violations = unknownBodies.map((body) => `nobody sent ${body}`);
  for (const own of Map.groupBy(deliveries, ({ receiver }) => receiver).values()) {
    const byViolation = Map.groupBy(own, (each, index) =>
      findViolation(each, own.slice(index + 1), timeline),
    );
    for (const [violation, affected] of byViolation)
      if (violation)
        violations.push(
          `${affected.length} of ${own.length} ${violation}: ${describeDelivery(affected[0] as Delivery)}`,
        );
  }
  return violations;
}

function findViolation(
  delivery: Delivery,
  later: readonly Delivery[],
  timeline: Timeline,
): string | undefined {
  const { message, handlings } = delivery;
  const [first] = handlings;
  if (handlings.length > getMaxHandlings(delivery, timeline)) return "repeated";
  if (message.rejection) return mayBeRejected(delivery, timeline) ? undefined : "rejected";
  if (!first) return mayBeLost(delivery, timeline) ? undefined : "lost";
  if (first.at < message.dueAt) return "early";
  const isOvertaken = later.some(
    ({ handlings: [other] }) => other && other.position < first.position,
  );
  if (isFifo(message.flow) && isOvertaken) return "overtaken";
  return first.at > getDeadline(delivery, timeline) ? "late" : undefined;
}

/** Returns the deliveries that must still happen. */
export function listPending({ deliveries }: Ledger, timeline: Timeline): Delivery[] {
  return deliveries.filter(
    (each) => each.handlings.length === 0 && !each.message.rejection && !mayBeLost(each, timeline),
  );
}

/** Returns the time until the last message arrived that was due before the repair. */
export function measureRecoveryMs({ deliveries }: Ledger, timeline: Timeline): number {
  const arrivals = deliveries
    .filter(({ message }) => message.dueAt < timeline.repairedAt)
    .map(({ handlings }) => handlings[0]?.at ?? 0);
  return Math.max(0, Math.max(...arrivals) - getRecoveryStart(timeline));
}

export function describeDelivery({ message, receiver, handlings }: Delivery): string {
  return [
    `${message.label} for the ${receiver.kind} at ${receiver.at}`,
    `due ${formatTime(message.dueAt)}`,
    ...handlings.map(({ at, broker }) => `handled ${formatTime(at)} at ${broker}`),
    ...(message.rejection ? [message.rejection] : []),
  ].join(", ");
}
