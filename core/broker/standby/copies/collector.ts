import type { BrokerConfig } from "../../../config/broker-config.ts";
import { mayJournal } from "../../../config/journal-writers.ts";
import { findStandby, listWrittenJournals } from "../../../config/standby.ts";
import {
  type Destination,
  toDestination,
  toDestinationKey,
} from "../../../destination/destination.ts";
import type { BrokerId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { listCopiedSubscriptions } from "../../../standby/client/copies.ts";
import type { Receipt } from "../../../standby/entries.ts";
import { awaitsCopyStart, type NewStandbys } from "../../../standby/new-standbys.ts";
import { getStayName, type StayFields, type StayName } from "../../../standby/stay.ts";
import { encodePendingMarker, type PendingMarker } from "../../../standby/via-ingress-format.ts";
import { listFormerCopies } from "./former-copies.ts";
import type { CopyPorts } from "./ports.ts";
import { type JournalBatch, writeBatch } from "./write.ts";

interface CopyOptions {
  /** When the message arrived, for the lag. @default now */
  readonly arrivedAt?: number | undefined;
  /** This broker has parked the message for the primary. */
  readonly isParked?: boolean;
  /** The message repeats a `deduplicationId`, so its copy must not replace the first send's. */
  readonly isRepeat?: boolean;
  /** The copy only makes a stored one last longer. */
  readonly isRenewal?: boolean;
}

interface ClosedStay
  extends StayFields,
    Pick<Message, "deliveryTime">,
    Pick<CopyOptions, "isRepeat"> {
  /** Ends only the stay of this name, which a topic's message has in one durable subscription. */
  readonly subscriptionStay?: StayName;
}

type Broker = NewStandbys & Pick<BrokerRecord, "config" | "formerSubscriptions">;
type Ports = Omit<CopyPorts, "standby"> & Partial<CopyPorts>;

/**
 * Collects the copies and receipts of one batch of records, so that each journal gets them in one
 * call. It ignores unprotected destinations, so it does nothing in a network without a standby.
 */
export class CopyCollector {
  readonly self: BrokerId;
  readonly config: BrokerConfig | undefined;
  /** False without a standby. Callers may then skip the work of preparing entries. */
  readonly isEnabled: boolean;
  /** The records that must not be deleted if `flush` fails. */
  readonly refs = new Set<string>();
  readonly #ports: Ports;
  readonly #broker: Broker | undefined;
  readonly #now: number;
  readonly #batches = new Map<string, JournalBatch>();
  /** The stays that need no further copy from this batch. */
  readonly #known = new Set<string>();
  readonly #writes: Promise<string | undefined>[] = [];

  constructor(ports: Ports, broker: Broker | undefined, now: number) {
    const config = broker?.config;
    this.#broker = broker;
    this.#ports = ports;
    this.self = ports.identity.self;
    this.config = config;
    this.isEnabled = Boolean(ports.standby && config?.primaries);
    this.#now = now;
  }

  /** Copies a message's stay at `primary`. Returns false if it is not protected there. */
  copy(
    primary: BrokerId,
    message: Message,
    { arrivedAt = this.#now, isParked, isRepeat, isRenewal }: CopyOptions = {},
  ): boolean {
    const batch = this.#findBatch(primary, message);
    if (!batch) return false;
    if (awaitsCopyStart(this.#broker ?? {}, batch.journal, message.destination, this.#now))
      return false;
    const key = `${primary} ${getStayName(message, this.#ports.identity.hash)}`;
    if (this.#known.has(key)) return true;
    this.#known.add(key);
    const isParkedAtStandby = isParked && batch.journal.standby === this.self;
    batch.entries.push({
      kind: "copy",
      message,
      at: this.#now,
      ...(isParkedAtStandby && { isParked }),
      ...(isRepeat && { isRepeat }),
      ...(isRenewal && { isRenewal }),
    });
    batch.arrivedAt = Math.min(batch.arrivedAt, arrivedAt);
    return true;
  }

  /**
   * Ends a stay at this broker.
   *
   * @param successors The messages that take its place on this broker. Copy them first.
   */
  close(stay: ClosedStay, successors: readonly Message[] = []): void {
    this.closeAt(this.self, stay, successors);
  }

  /** Ends a stay at any broker. It ignores a topic message that was only delivered. */
  closeAt(primary: BrokerId, stay: ClosedStay, successors: readonly Message[] = []): void {
    const { hash } = this.#ports.identity;
    const { deliveryTime, isRepeat, subscriptionStay } = stay;
    const isPromotable =
      stay.destination.kind === "queue" ||
      deliveryTime !== undefined ||
      isRepeat ||
      subscriptionStay;
    const batch = isPromotable && this.#findBatch(primary, stay);
    if (!batch) return;
    const name = subscriptionStay ?? getStayName(stay, hash);
    // Nothing orders the entries of two standbys, and a stay cannot replace itself.
    const isUnsafe = (successor: Message): boolean =>
      (this.#findBatch(primary, successor) ?? batch) !== batch ||
      getStayName(successor, hash) === name;
    if (successors.some(isUnsafe)) return;
    this.#known.add(`${primary} ${name}`);

    const receipts = successors.length > 0 ? batch.replaced : batch.entries;
    const destination = toDestinationKey(stay.destination);
    const last = receipts.at(-1);
    const isMerged =
      last?.kind === "receipt" && last.by === "broker" && last.destination === destination;
    const stays = isMerged ? [...last.stays, name] : [name];
    const receipt: Receipt = { kind: "receipt", destination, by: "broker", stays, at: this.#now };
    if (isMerged) receipts.pop();
    receipts.push(receipt);
  }

  /** Lists the subscriptions' queues for which a `sync` publisher may have copied an event. */
  listSubscriptionCopies(event: Message): Destination[] {
    if (!this.#broker) return [];
    const former = listFormerCopies(this.#broker, event, this.#now);
    return [...listCopiedSubscriptions(this.#broker.config, event), ...former];
  }

  /** Adds a client's receipt for stays at this broker. */
  passOn(receipt: Receipt): void {
    const destination = toDestination(receipt.destination);
    this.#findBatch(this.self, { destination })?.entries.push(receipt);
  }

  /** Starts to store a client's cancellation as pending, so that a silent partner delays no batch. */
  passOnMarker(marker: PendingMarker): void {
    const { standby } = this.#ports;
    if (!standby || !this.config || listWrittenJournals(this.config).length === 0) return;
    const adding = standby.pendingCopies.add([encodePendingMarker(marker)]);
    this.#writes.push(
      adding.then((results) => results.find((each) => each.status !== "accepted")?.why, String),
    );
  }

  /** Starts to send the entries of some primaries, or of all. */
  start(primaries?: ReadonlySet<BrokerId>): void {
    for (const [key, batch] of this.#batches) {
      if (primaries && !primaries.has(batch.journal.primary)) continue;
      this.#batches.delete(key);
      this.#writes.push(writeBatch(this.#ports as CopyPorts, batch).catch(String));
    }
  }

  /** Like `start`, but waits for all sends so far. Returns an error text if an entry was lost. */
  async flush(primaries?: ReadonlySet<BrokerId>): Promise<string | undefined> {
    this.start(primaries);
    return (await Promise.all(this.#writes)).find((error) => error !== undefined);
  }

  #findBatch(
    primary: BrokerId,
    { destination }: Pick<StayFields, "destination">,
  ): JournalBatch | undefined {
    if (!this.isEnabled || !this.config) return undefined;
    if (destination.kind !== "queue" && destination.kind !== "topic") return undefined;
    const standby = findStandby(this.config, primary, destination)?.broker;
    if (standby === undefined) return undefined;
    // A message can still be parked for a link that now excludes it.
    if (!mayJournal(this.config, this.config.broker, primary, destination)) return undefined;
    const key = `${primary} ${standby}`;
    const batch = this.#batches.get(key) ?? {
      journal: { primary, standby },
      entries: [],
      replaced: [],
      arrivedAt: this.#now,
    };
    this.#batches.set(key, batch);
    return batch;
  }
}
