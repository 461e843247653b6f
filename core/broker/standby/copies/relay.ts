import type { TransportRecord } from "../../../message/message.ts";
import { decodeRelayed } from "../../../standby/relay-format.ts";
import type { RecordOutcome } from "../../dispatch/intake/outcome.ts";
import type { IntakeSource } from "../../dispatch/shared/source.ts";
import { isForeignBridge } from "../../trust/sender.ts";
import type { CopyCollector } from "./collector.ts";

/**
 * Adds the receipts that clients could not send to a standby to the batch's journal entries. They
 * then wait with the pending copies. Returns the outcomes of their records, and the other records.
 */
export function relayReceipts(
  copies: CopyCollector | undefined,
  source: IntakeSource,
  records: readonly TransportRecord[],
): { readonly routable: readonly TransportRecord[]; readonly relayed: readonly RecordOutcome[] } {
  const routable: TransportRecord[] = [];
  const relayed: RecordOutcome[] = [];
  for (const record of records) {
    const receipts = source.kind === "ingress" && decodeRelayed(record);
    if (!receipts || (copies && isForeignBridge(copies.config.broker, record.senderId))) {
      routable.push(record);
      continue;
    }
    // The standby trusts a broker's entries, so dispatch sets the time and all other fields itself.
    for (const { kind, destination, by, stays } of receipts)
      copies?.relay({ kind, destination, by, stays, at: record.sentAt });
    copies?.refs.add(record.ref);
    relayed.push({ ref: record.ref, action: "delete", steps: [] });
  }
  return { routable, relayed };
}
