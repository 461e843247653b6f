import { findStandby } from "../../../config/standby.ts";
import type { BrokerId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { SendResult } from "../../../ports/send.ts";
import { sendEntries } from "../../../standby/client/journal.ts";
import { sendAsPending, toSubscriptionCopies } from "../../../standby/subscription-copies.ts";
import { getLocalAddresses } from "../../local-addresses.ts";
import { getPeerRelease } from "../../release.ts";
import type { StandbyContext } from "../journal/ports.ts";

/** 0.14 drops the broker path from such a copy, so no receipt would close it. */
export function takesRecoveredCopies(record: BrokerRecord, standby: BrokerId): boolean {
  return getPeerRelease(record, standby) >= 15;
}

/**
 * Copies one topic's events, which a job sends to a subscription, for this broker's own standby. A
 * promotion's end deletes the originals. It writes only to this broker's queue of pending copies, so
 * a lost standby cannot delay it. Throws if that queue fails. The fold merges a retry's copies.
 */
export async function copyRecovered(
  { broker, identity, queues, clock }: StandbyContext,
  queue: string,
  events: readonly Message[],
): Promise<void> {
  const { self: primary, hash } = identity;
  const standby = events[0] && findStandby(broker.config, primary, events[0].destination)?.broker;
  if (!standby || !takesRecoveredCopies(broker, standby)) return;
  const { pendingCopiesQueue } = getLocalAddresses(broker.config, hash);
  const sender = sendAsPending(async (wires) => {
    const requests = wires.map((wire) => ({ wire }));
    const results = await queues.send(pendingCopiesQueue, requests);
    // No retry could copy an event that is too large, and it must not hold up the others.
    return results.map((result) => (isTooLarge(result) ? { status: "accepted" } : result));
  }, clock);
  const copies = toSubscriptionCopies(events, queue, hash, clock());
  const [why] = (await sendEntries(sender, { primary, standby }, copies)).values();
  if (why === undefined) return;
  throw new Error(`could not send copies for ${queue} to queue ${pendingCopiesQueue} (${why})`);
}

function isTooLarge(result: SendResult): boolean {
  return result.status === "rejected" && result.cause === "too-large";
}
