import { getDispatchBackOffSeconds } from "../../../delivery/back-off.ts";
import type { Arrival } from "../../../message/decode/arrival.ts";
import { decodeConsumed } from "../../../message/decode/decode.ts";
import type { TransportRecord } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { getPlanLink } from "../../../routing/plan.ts";
import { listProtectingStays, type StayFields } from "../../../standby/stay.ts";
import type { RecordOutcome } from "../../dispatch/intake/outcome.ts";
import { toRetryStep } from "../../dispatch/intake/steps.ts";
import type { IntakeSource } from "../../dispatch/shared/source.ts";
import type { PlannedMessage, RoutableMessage } from "../../dispatch/shared/types.ts";
import type { BrokerIdentity } from "../../identity.ts";
import { findExcludingLink } from "../../trust/arrivals.ts";
import type { CopyCollector } from "./collector.ts";
import { isSameDestination, needsCopy, notePlans } from "./stays.ts";

interface Arrivals {
  readonly source: IntakeSource;
  readonly broker: BrokerRecord;
  readonly records: readonly TransportRecord[];
  /** The decoded form of each record, in the same order. */
  readonly arrivals: readonly Arrival[];
}

/** Copies the messages that dispatch has received, whatever their plans and the audit say. */
export function noteArrivals(
  copies: CopyCollector,
  identity: BrokerIdentity,
  { source, broker, records, arrivals }: Arrivals,
  messages: readonly RoutableMessage[],
  planned: readonly PlannedMessage[],
): void {
  for (const { ref, message, inboundLink } of messages) {
    // Routing refuses such a message, but a promotion would deliver its copy.
    if (findExcludingLink(broker.config, inboundLink, message.destination)) continue;
    const index = records.findIndex((record) => record.ref === ref);
    const [record, arrival] = [records[index] as TransportRecord, arrivals[index]];
    const plan = planned.find(
      (entry) => entry.ref === ref && isSameDestination(entry.message, message),
    )?.plan;
    // A redelivered record may have been copied long ago, so its age says nothing about the lag.
    const arrivedAt = record.receiveCount === 1 ? record.sentAt : undefined;
    const isCopied = source.kind === "feed" || needsCopy(message, plan);
    if (isCopied && copies.copy(identity.self, message, { arrivedAt })) copies.refs.add(ref);
    if (arrival?.arrival === "message" && arrival.redriven)
      for (const stay of listRedrivenStays(identity, broker, record)) copies.close(stay, [message]);
  }
  notePlans(copies, messages, planned);
}

/**
 * Starts the write while the messages are delivered, if their plans will add no entry to it. That
 * saves billed time without a second call.
 */
export function startUnlessEntriesFollow(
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
    const { receiveCount, group } = records.find(
      ({ ref }) => ref === outcome.ref,
    ) as TransportRecord;
    const delaySeconds = getDispatchBackOffSeconds(receiveCount, group !== undefined);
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
