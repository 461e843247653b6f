import { getBackOffSeconds } from "../../delivery/back-off.ts";
import { isFifo } from "../../destination/fifo.ts";
import { decodeConsumed } from "../../message/decode/decode.ts";
import type { TransportRecord } from "../../message/message.ts";
import type { BrokerRecord } from "../../model/records.ts";
import { getPlanLink } from "../../routing/plan.ts";
import { listProtectingStays, type StayFields } from "../../standby/stay.ts";
import {
  decodeCopyViaIngress,
  decodePendingMarker,
  decodeReceiptsViaIngress,
} from "../../standby/via-ingress-format.ts";
import type { BrokerIdentity } from "../identity.ts";
import type { RecordOutcome } from "../messages/outcome.ts";
import type { IntakeSource, Wave } from "../messages/source.ts";
import { toRetryStep } from "../messages/steps.ts";
import type { PlannedMessage, RoutableMessage } from "../messages/types.ts";
import { findExcludingLink } from "../trust/arrivals.ts";
import { isForeignBridge } from "../trust/sender.ts";
import type { CopyCollector } from "./copies/collector.ts";
import { type CollectorPorts, isSameDestination, needsCopy, notePlans } from "./dispatch.ts";

export { mergeRepeatedSends } from "./copies/repeats.ts";
export { closeUnenteredCopies } from "./copies/unentered.ts";
export { holdUntilDemoted } from "./promotion/notice.ts";

/**
 * Adds the receipts and copies that clients could not send to a standby to the batch's journal
 * entries. They then wait with the pending copies, as do the clients' cancellations. Returns the
 * outcomes of their records, and the other records.
 */
export function passOnClientEntries(
  ports: CollectorPorts,
  source: IntakeSource,
  records: readonly TransportRecord[],
): { readonly routable: readonly TransportRecord[]; readonly passedOn: readonly RecordOutcome[] } {
  const { copies } = ports;
  const routable: TransportRecord[] = [];
  const passedOn: RecordOutcome[] = [];
  for (const record of records) {
    const mayPassOn =
      source.kind === "ingress" &&
      !(copies.isEnabled && isForeignBridge(copies.self, record.senderId));
    const isPassedOn =
      mayPassOn &&
      (passOnCopy(ports, record) || passOnMarker(copies, record) || passOnReceipts(copies, record));
    if (!isPassedOn) {
      routable.push(record);
      continue;
    }
    copies.refs.add(record.ref);
    passedOn.push({ ref: record.ref, action: "delete", steps: [] });
  }
  return { routable, passedOn };
}

/** Returns false unless the record has a cancellation. */
function passOnMarker(copies: CopyCollector, record: TransportRecord): boolean {
  const marker = decodePendingMarker(record);
  if (marker) copies.passOnMarker(marker);
  return marker !== undefined;
}

/** Returns false unless the record has receipts. */
function passOnReceipts(copies: CopyCollector, record: TransportRecord): boolean {
  const receipts = decodeReceiptsViaIngress(record);
  // The standby trusts a broker's entries, so dispatch sets the time and all other fields itself.
  for (const { kind, destination, by, stays } of receipts ?? [])
    copies.passOn({ kind, destination, by, stays, at: record.sentAt });
  return receipts !== undefined;
}

/** Returns false unless the record has a copy. Its message is already in its queue. */
function passOnCopy({ copies, identity }: CollectorPorts, record: TransportRecord): boolean {
  const message = decodeCopyViaIngress(record, identity);
  if (!message) return false;
  const { destination } = message;
  // A deployment may have removed `direct` since the send, so the policy is not checked.
  const isDeclared =
    destination.kind === "queue" && copies.config?.queues.includes(destination.name);
  if (isDeclared && !isFifo(destination)) copies.copy(copies.self, message);
  return true;
}

/** Copies the messages that dispatch has received, whatever their plans and the audit say. */
export function noteArrivals(
  { copies, identity }: CollectorPorts,
  { source, broker, records, arrivals }: Wave,
  messages: readonly RoutableMessage[],
  planned: readonly PlannedMessage[],
): void {
  if (!copies.isEnabled) return;
  for (const { ref, message, inboundLink } of messages) {
    // Routing refuses such a message, but a promotion would deliver its copy.
    if (findExcludingLink(broker.config, inboundLink, message.destination)) continue;
    const index = records.findIndex((record) => record.ref === ref);
    const [record, arrival] = [records[index] as TransportRecord, arrivals[index]];
    const plan = planned.find(
      (entry) => entry.ref === ref && isSameDestination(entry.message, message),
    )?.plan;
    // A redelivered record may have been copied long ago, so its age says nothing about the lag.
    const isNew = record.receiveCount === 1 && source.kind !== "exhausted";
    const arrivedAt = isNew ? record.sentAt : undefined;
    const isCopied = source.kind === "feed" || needsCopy(message, plan);
    if (isCopied && copies.copy(identity.self, message, { arrivedAt })) copies.refs.add(ref);
    // A topic's copy and its targets' must be adjacent to share a record. See `encodeRecords`.
    for (const each of planned)
      if (each.ref === ref && each.isDerived && each.message.destination.kind === "queue")
        copies.copy(identity.self, each.message);
    if (arrival?.arrival === "message" && arrival.redriven)
      for (const stay of listRedrivenStays(identity, broker, record)) copies.close(stay, [message]);
  }
  notePlans(copies, messages, planned);
}

/**
 * Starts the write while the messages are delivered, if their plans will add no entry to it. That
 * saves billed time without a second call.
 */
export function startCopiesIfComplete(
  copies: CopyCollector,
  planned: readonly PlannedMessage[],
): void {
  const mayAddEntries = ({ message, plan }: PlannedMessage): boolean =>
    message.destination.kind === "queue" &&
    (getPlanLink(plan) !== undefined || plan.action === "dead-letter");
  if (!planned.some(mayAddEntries)) copies.start();
}

/**
 * Awaits a batch's outcomes and writes its remaining entries. If any is lost, the records that were
 * copied are retried. The entries are written even after an error, as no retry repeats a receipt.
 */
export async function finishCopies(
  copies: CopyCollector,
  records: readonly TransportRecord[],
  routing: Promise<readonly RecordOutcome[]>,
): Promise<readonly RecordOutcome[]> {
  await Promise.allSettled([routing]);
  const why = await copies.flush();
  const outcomes = await routing;
  if (why === undefined) return outcomes;
  return outcomes.map((outcome) => {
    if (outcome.action === "retry" || !copies.refs.has(outcome.ref)) return outcome;
    const { receiveCount } = records.find(({ ref }) => ref === outcome.ref) as TransportRecord;
    const delaySeconds = getBackOffSeconds(receiveCount);
    const steps = [...outcome.steps, toRetryStep("copy-failed", { why })];
    return { ...outcome, action: "retry", delaySeconds, steps };
  });
}

/** Lists the stays that may have protected a redriven record. */
function listRedrivenStays(
  { self, hash, verifyWith }: BrokerIdentity,
  { keys }: BrokerRecord,
  record: TransportRecord,
): readonly StayFields[] {
  const arrival = decodeConsumed(record, { self, hash, verify: verifyWith(keys) });
  return arrival.arrival === "message" ? listProtectingStays(arrival.message) : [];
}
