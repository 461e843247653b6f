import { findStandby } from "../../../config/standby.ts";
import type { Rejection } from "../../../delivery/rejection.ts";
import type { BrokerId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { sendEntries } from "../../../standby/client/journal.ts";
import { sendAsPending, toSubscriptionCopies } from "../../../standby/subscription-copies.ts";
import { getLocalAddresses } from "../../local-addresses.ts";
import { getPeerRelease } from "../../release.ts";
import type { StandbyContext } from "../journal/ports.ts";

const lastingRefusals: Partial<Record<Rejection["cause"], string>> = {
  denied: "denies the standby function's sends",
  missing: "does not exist",
  "too-large": "takes no record over 1 MiB",
};

/** 0.14 drops the broker path from such a copy, so no receipt would close it. */
export function takesRecoveredCopies(record: BrokerRecord, standby: BrokerId): boolean {
  return getPeerRelease(record, standby) >= 15;
}

/**
 * Copies one topic's events, which a job sends to a subscription, for this broker's own standby. A
 * promotion's end deletes the originals. It writes only to this broker's queue of pending copies, so
 * a lost standby cannot delay it. Throws if that queue fails. The fold merges a retry's copies.
 *
 * Returns a warning if no retry can help, because the events must not wait for a person's repair.
 */
export async function copyRecovered(
  { broker, identity, queues, clock }: StandbyContext,
  queue: string,
  events: readonly Message[],
): Promise<string | undefined> {
  const { self: primary, hash } = identity;
  const standby = events[0] && findStandby(broker.config, primary, events[0].destination)?.broker;
  if (!standby || !takesRecoveredCopies(broker, standby)) return undefined;
  const { pendingCopiesQueue } = getLocalAddresses(broker.config, hash);
  let warning: string | undefined;
  const sender = sendAsPending(async (wires) => {
    const requests = wires.map((wire) => ({ wire }));
    const results = await queues.send(pendingCopiesQueue, requests);
    return results.map((result) => {
      const reason = result.status === "rejected" && lastingRefusals[result.cause];
      if (!reason) return result;
      warning = `some events have no copy at ${standby}, because queue ${pendingCopiesQueue} ${reason}`;
      return { status: "accepted" };
    });
  }, clock);
  const copies = toSubscriptionCopies(events, queue, hash, clock());
  const [why] = (await sendEntries(sender, { primary, standby }, copies)).values();
  if (why === undefined) return warning;
  throw new Error(`could not send copies for ${queue} to queue ${pendingCopiesQueue} (${why})`);
}
