import { toBatches } from "../../batches.ts";
import type { BrokerConfig } from "../../config/broker-config.ts";
import { findStandby } from "../../config/standby.ts";
import {
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "../../destination/destination.ts";
import type { Hash } from "../../message/message.ts";
import type { JournalSender } from "../../ports/journal.ts";
import type { Receipt } from "../entries.ts";
import { getStayName, type StayFields, type StayName } from "../stay.ts";
import { getSubscriptionStay, getSubscriptionTag } from "../subscriptions.ts";
import { sendEntries } from "./journal.ts";

/** About 10 MB. A receipt that is dropped can cause a duplicate, but never a loss. */
const maxBufferedStays = 100_000;
/** Fills most of the 64 KB that SQS bills as one request. */
const maxStaysPerReceipt = 1_500;

/** A message that a consumer has acknowledged. */
export interface ConsumedStay extends StayFields {
  /** For a topic's message: the logical name of the durable subscription's queue. */
  readonly subscriptionQueue?: string;
}

/** Describes a topic message that a durable subscription has finished with. */
export function inSubscription(message: StayFields, subscriptionQueue: string): ConsumedStay {
  const { id, burial, destination, brokerPath, timestamp } = message;
  return { id, ...(burial && { burial }), destination, brokerPath, timestamp, subscriptionQueue };
}

export function getConsumedStayName(message: ConsumedStay, hash: Hash): StayName {
  const { subscriptionQueue: queue } = message;
  const stay = getStayName(message, hash);
  return queue === undefined ? stay : getSubscriptionStay(stay, getSubscriptionTag(queue, hash));
}

interface EndedStay {
  readonly destination: DestinationKey;
  readonly stay: StayName;
}

/** Holds a consumer's receipts until a standby or its primary has accepted them. */
export class ReceiptBuffer {
  readonly #hash: Hash;
  readonly #by: Receipt["by"];
  readonly #stays: EndedStay[] = [];

  constructor(hash: Hash, by: Receipt["by"] = "consumer") {
    this.#hash = hash;
    this.#by = by;
  }

  /** The number of receipts that wait for the next flush. */
  get size(): number {
    return this.#stays.length;
  }

  /** Records that a message was acknowledged. Ignores it unless a promotion could recover it. */
  add(config: BrokerConfig, message: ConsumedStay): void {
    const { destination, subscriptionQueue } = message;
    if (destination.kind !== "queue" && subscriptionQueue === undefined) return;
    if (findStandby(config, config.broker, destination))
      this.addStay(toDestinationKey(destination), getConsumedStayName(message, this.#hash));
  }

  addStay(destination: DestinationKey, stay: StayName): void {
    if (this.#stays.length < maxBufferedStays) this.#stays.push({ destination, stay });
  }

  /** Sends the receipts, and keeps those that fail. Returns the reason for a failure. */
  async flush(
    config: BrokerConfig,
    sender: JournalSender,
    now: number,
  ): Promise<string | undefined> {
    const receipts = toReceipts(this.#stays.splice(0), this.#by, now);
    const primary = config.broker;
    const byStandby = Map.groupBy(
      receipts,
      ({ destination }) => findStandby(config, primary, toDestination(destination))?.broker,
    );
    const sends = [...byStandby].map(async ([standby, entries]) => {
      // A deployment has removed the standby.
      if (standby === undefined) return undefined;
      const failures = await sendEntries(sender, { primary, standby }, entries);
      for (const { destination, stays } of entries.filter((entry) => failures.has(entry)))
        for (const stay of stays) this.addStay(destination, stay);
      const [why] = failures.values();
      return why === undefined ? undefined : `standby ${standby}: ${why}`;
    });
    return (await Promise.all(sends)).find((failure) => failure !== undefined);
  }
}

function toReceipts(ended: readonly EndedStay[], by: Receipt["by"], at: number): Receipt[] {
  const receipts: Receipt[] = [];
  for (const [destination, group] of Map.groupBy(ended, (entry) => entry.destination)) {
    for (const batch of toBatches(group, { maxItems: maxStaysPerReceipt })) {
      const stays = batch.map(({ stay }) => stay);
      receipts.push({ kind: "receipt", destination, by, stays, at });
    }
  }
  return receipts;
}
