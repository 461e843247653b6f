import { getBackOffSeconds } from "../../delivery/back-off.ts";
import { mapSelected } from "../../delivery/map-selected.ts";
import { describeFailure } from "../../error-text.ts";
import { RouteClaims, type RouteVerdict } from "../route-claims.ts";
import type { BridgeDelivery } from "./deliver.ts";
import { type TransferOutcome, toDropped, toRetry } from "./outcome.ts";
import type { BridgePorts } from "./ports.ts";

/**
 * Runs `deliver` on the messages that no other bridge delivers to the same target. Returns one
 * outcome per delivery, in input order. `RouteClaims` describes the crash window.
 */
export async function deliverToSharedTarget(
  ports: BridgePorts,
  deliveries: readonly BridgeDelivery[],
  deliver: (deliveries: readonly BridgeDelivery[]) => Promise<readonly TransferOutcome[]>,
  now: number,
): Promise<readonly TransferOutcome[]> {
  const claims = createRouteClaims(ports);
  if (!claims) return deliver(deliveries);
  let verdicts: readonly (RouteVerdict | undefined)[];
  try {
    verdicts = await mapSelected(
      deliveries,
      ({ origin }) => origin,
      (origins) => claims.claim(origins, now),
    );
  } catch (error) {
    const why = describeFailure(error);
    const receiveLimit = await ports.queueInfo.readMaxReceiveCount();
    return deliveries.map((delivery) => {
      const delaySeconds = getBackOffSeconds(delivery.record.receiveCount, receiveLimit);
      return { ...toRetry(delivery, "target-silent", delaySeconds), why };
    });
  }
  const receiveLimit = verdicts.includes("wait") ? await ports.queueInfo.readMaxReceiveCount() : 0;
  const skipped = deliveries.map((delivery, index) =>
    toSkipped(delivery, verdicts[index], receiveLimit),
  );
  const toSend = deliveries.filter((_, index) => skipped[index] === undefined);
  const outcomes = toSend.length > 0 ? await deliver(toSend) : [];
  const stored = toSend.filter((_, index) => isStored(outcomes[index] as TransferOutcome));
  await claims.settle(
    stored.flatMap(({ origin }) => origin ?? []),
    now,
  );
  const sent = outcomes.values();
  return skipped.map((outcome) => outcome ?? (sent.next().value as TransferOutcome));
}

function createRouteClaims(ports: BridgePorts): RouteClaims | undefined {
  const { bridge, routeStore, source, newAttempt } = ports;
  const targetId = bridge.route?.sharedTargetId;
  if (!routeStore || targetId === undefined) return undefined;
  return new RouteClaims({
    store: routeStore,
    targetId,
    bridgeName: bridge.name,
    mode: bridge.qualityOfServiceMode,
    isDurableSubscriber: source.destination?.kind === "topic" && bridge.durable !== false,
    isFifoTarget: bridge.fifoTarget !== undefined,
    hash: ports.hash,
    createAttemptId: newAttempt,
  });
}

/** Returns the outcome of a message that this bridge must not send now. */
function toSkipped(
  delivery: BridgeDelivery,
  verdict: RouteVerdict | undefined,
  receiveLimit: number,
): TransferOutcome | undefined {
  const delaySeconds = getBackOffSeconds(delivery.record.receiveCount, receiveLimit);
  if (verdict === "wait") return toRetry(delivery, "in-progress", delaySeconds);
  return verdict === "drop" ? toDropped(delivery, "echo") : undefined;
}

/**
 * A duplicate does not count, because AT_MOST_ONCE also reports a lost message's second arrival as
 * one. Its claim expires, and another bridge then delivers the message.
 */
function isStored({ verdict }: TransferOutcome): boolean {
  return verdict === "handed-over" || verdict === "parked";
}
