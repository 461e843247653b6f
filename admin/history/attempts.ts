import type { StoredDeliveryCount } from "../../aws/dynamodb/delivery-counts.ts";
import { getDeliveryCountKey } from "../../core/delivery/claim-keys.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { formatSubscriptionName, getDurableId } from "../../core/destination/durable-queue.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { createNameMatcher } from "../brokers/names.ts";
import { readConnections, readDurables } from "../destinations/consumers.ts";
import type { HistoryFinding } from "../types/history.ts";
import { type Evidence, forSubscription, type Subject } from "./evidence.ts";

/** Reads the counts of a queue's consumers, or of each durable subscription to a topic. */
export async function readAttempts(broker: AdminBroker, subject: Subject): Promise<Evidence> {
  let countsAhead: Promise<boolean> | undefined;
  async function read(subscriber?: string): Promise<HistoryFinding[]> {
    const count = await broker.readDeliveryCount(getDeliveryCountKey(subject, subscriber));
    // A consumer also writes a row of zeros, to read the counts of a message that waits.
    if (!count?.deliveries) return [];
    countsAhead ??= hasGatewayOrSidecar(broker);
    return [describeAttempts(count, await countsAhead)];
  }
  if (subject.destination.kind !== "topic") return { findings: await read(), unknown: [] };
  const matches = createNameMatcher(toDestinationKey(subject.destination));
  const found = (await readDurables(broker, []))
    .filter(({ destination }) => matches(destination))
    .map(async (durable) =>
      (await read(getDurableId(durable))).map(forSubscription(formatSubscriptionName(durable))),
    );
  return { findings: (await Promise.all(found)).flat(), unknown: [] };
}

/** A gateway shows only while it is connected, so the history's gaps keep a general remark. */
async function hasGatewayOrSidecar(broker: AdminBroker): Promise<boolean> {
  if (broker.config.consumers.some(({ sqsEndpoint }) => sqsEndpoint)) return true;
  return (await readConnections(broker)).some(({ gatewayClients }) => gatewayClients);
}

/** The stored `postponements` are all deliveries that do not count as failed: see `Attempt`. */
function describeAttempts(count: StoredDeliveryCount, countsAhead: boolean): HistoryFinding {
  const { deliveries, writtenAt: at } = count;
  const uncharged = Math.max(0, Math.min(count.postponements, deliveries));
  const unfinished = Math.max(0, Math.min(count.unfinished, uncharged));
  const [failed, postponed] = [deliveries - uncharged, uncharged - unfinished];
  // A gateway or sidecar counts a failure in advance, and does not take it back after a success.
  const minFailed = Math.max(0, failed - 1);
  const doubt = countsAhead ? ` (perhaps ${minFailed} at a gateway or sidecar)` : "";
  const parts = [
    failed > 0 && `${failed} failed${doubt}`,
    postponed > 0 && `${postponed} postponed or interrupted`,
    unfinished > 0 && `${unfinished} without a recorded end (succeeded, running or crashed)`,
  ].filter(Boolean);
  const times = deliveries === 1 ? "once" : `${deliveries} times`;
  const message = `Tried at least ${times}, last at ${new Date(at).toISOString()}: ${parts.join(", ")}.`;
  return { code: "tried", message, at, attempts: { failed, minFailed, postponed, unfinished } };
}
