import type { BrokerConfig } from "../../../config/broker-config.ts";
import { mayJournal } from "../../../config/journal-writers.ts";
import { isComposite } from "../../../destination/composite.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import { isPattern } from "../../../destination/filter.ts";
import type { BrokerId } from "../../../ids.ts";
import type { JournalEntry } from "../../../standby/entries.ts";
import { parseKey } from "../../../standby/record-format.ts";
import { isDispatchOf } from "../../trust/sender.ts";

/**
 * Whether a record of the brokers' journal queue comes from another broker than the primary. That
 * queue admits only roles, so only an emulator omits the sender or gives an account's id.
 */
export function isFromPeer(primary: BrokerId, senderId = ""): boolean {
  return !/^\d*$/.test(senderId) && !isDispatchOf(primary, senderId);
}

/** Returns why a standby must refuse an entry from a peer of the primary, or undefined. */
export function findEntryRefusal(
  config: BrokerConfig,
  primary: BrokerId,
  entry: JournalEntry,
  senderId = "",
): string | undefined {
  const peer = config.brokers.find(({ id }) => isDispatchOf(id, senderId))?.id;
  if (peer === undefined) return `${senderId} is not a broker of this network`;
  const destination =
    entry.kind === "copy" ? entry.message.destination : parseKey(entry.destination);
  if (!destination || isComposite(destination) || isPattern(destination))
    return `${peer} sent a ${entry.kind} that does not name one destination`;
  if (!mayJournal(config, peer, primary, destination))
    return `no link from ${peer} to ${primary} permits ${toDestinationKey(destination)}`;
  const isAboutForwarding =
    entry.kind === "copy"
      ? entry.message.brokerPath.at(-1) === peer
      : entry.by === "broker" && !entry.subscriptions;
  return isAboutForwarding
    ? undefined
    : `${peer} sent a ${entry.kind} that only ${primary} may send`;
}
