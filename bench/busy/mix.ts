// The main workload: many destinations of all kinds, with scheduled messages, retries and renewals.

import type { NetworkInput } from "../../core/config/define-network.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import type { JournalEntry } from "../../core/standby/entries.ts";
import { getSubscriptionsKey } from "../../core/standby/layout.ts";
import type { KnownSubscriptions } from "../../core/standby/subscriptions.ts";
import { eu, us } from "../model/network.ts";
import { LazyBucket, toObject } from "./bucket.ts";
import { batchWindowMs, type Setup } from "./failure.ts";
import { range } from "./history.ts";
import { segmentMs, writeEntries } from "./segments.ts";
import { minuteMs, Source, toMixDestination } from "./source.ts";
import { SourceHistory } from "./source-history.ts";
import type { Workload } from "./workload.ts";

export interface Mix {
  /** How many there are of each kind. They share the traffic evenly. */
  readonly destinations: Readonly<Partial<Record<Workload["kind"], number>>>;
  readonly perSecond: number;
  /** The length of the history. */
  readonly minutes: number;
  /** Each minute renews a message in this many old pages. */
  readonly renewals: number;
}

export const mainMix: Mix = {
  destinations: { queue: 180, fifo: 30, topic: 90 },
  perSecond: 2_000,
  minutes: 8 * 24 * 60,
  renewals: 10,
};

export interface MixJournal {
  readonly bucket: LazyBucket;
  readonly sources: readonly Source[];
  /** Writes the traffic that follows what it has written so far, as segments. */
  writeTraffic(until: number): void;
}

/** A stack has room for only some of the queues, and the FIFO queues must be among them. */
const maxDeclaredQueues = 50;

/** The first fold finds a minute of traffic, and a survey follows the third. */
export function setUpMix(mix: Mix): Setup<MixJournal> {
  return {
    configuration: defineNetwork(mix),
    minute: 3,
    createJournal(firstFoldAt) {
      const journal = createJournal(mix, firstFoldAt - batchWindowMs - minuteMs);
      journal.writeTraffic(firstFoldAt - batchWindowMs);
      return journal;
    },
  };
}

function listKinds({ destinations }: Mix): Workload["kind"][] {
  return (["queue", "fifo", "topic"] as const).flatMap((kind) =>
    range(0, destinations[kind] ?? 0).map(() => kind),
  );
}

/** The FIFO queues have a home. The first standard queues have consumers at both brokers. */
function defineNetwork(mix: Mix): NetworkInput {
  const queues = listKinds(mix).flatMap((kind, number) =>
    kind === "fifo" || (kind === "queue" && number < maxDeclaredQueues)
      ? toMixDestination(kind, number)
      : [],
  );
  const declared = {
    queues: queues.map(({ name }) => name),
    consumers: queues
      .filter((queue) => !isFifo(queue))
      .map((queue) => ({ destination: toDestinationKey(queue) })),
  };
  const homes = queues
    .filter(isFifo)
    .map((queue) => ({ destination: toDestinationKey(queue), home: "us" }));
  const standby = { broker: "eu", mode: "async" } as const;
  const others = [{ destination: "queue://busy.>" }, { destination: "topic://busy.>" }];
  return {
    network: "model",
    brokers: {
      us: {
        ...declared,
        region: us.location.region,
        networkConnectors: [{ name: "us-eu", to: "eu" }],
        destinationPolicies: [...homes, ...others].map((policy) => ({ ...policy, standby })),
      },
      eu: {
        ...declared,
        region: eu.location.region,
        networkConnectors: [{ name: "eu-us", to: "us" }],
        destinationPolicies: homes,
      },
    },
  };
}

function createJournal(mix: Mix, foldedUntil: number): MixJournal {
  const kinds = listKinds(mix);
  const startAt = minuteMs * (Math.ceil(foldedUntil / minuteMs) - mix.minutes);
  // Halves have no rounding errors.
  const intervalMs = Math.round((2_000 * kinds.length) / mix.perSecond) / 2;
  const sources = kinds.map((kind, number) => new Source({ kind, number, intervalMs, startAt }));
  const histories = sources.map((source) => new SourceHistory(source, startAt, foldedUntil));
  const subscriptions = JSON.stringify(listSubscriptions(sources, startAt));
  const bucket = new LazyBucket(
    [
      [getSubscriptionsKey(us.location.id), toObject(subscriptions, Date.now())],
      ...histories.flatMap((history) => [history.describeCopies(), ...history.listObjects()]),
    ],
    histories.flatMap((history) => history.listFolders()),
  );

  // The oldest come first.
  const stuck = sources
    .flatMap((source) => source.listStuck(startAt, foldedUntil).map((index) => ({ source, index })))
    .sort((a, b) => a.index - b.index);
  const renew = (at: number): JournalEntry[] =>
    stuck.splice(0, mix.renewals).map(({ source, index }) => ({
      kind: "copy",
      message: source.createMessage(index),
      at,
      ...(source.kind === "topic" && { isRenewal: true }),
    }));
  let since = foldedUntil;
  function writeTraffic(until: number): void {
    const entries = [
      ...renew(since),
      ...sources.flatMap((source) => source.listEntries(since, until)),
    ];
    for (const [segment, group] of Map.groupBy(entries, ({ at }) => Math.floor(at / segmentMs)))
      writeEntries(bucket, group, Math.min(until, (segment + 1) * segmentMs));
    since = until;
  }
  return { bucket, sources, writeTraffic };
}

/** Clients have made them, so the promotion must create them at the standby. */
function listSubscriptions(sources: readonly Source[], madeAt: number): KnownSubscriptions {
  // The primary's own lists are older, and so cannot remove them.
  const listedAt = Date.now();
  const items = sources
    .flatMap(({ readers }) => readers.flatMap(({ subscription }) => subscription ?? []))
    .map((subscription) => ({ ...subscription, madeAt, receiptsSince: madeAt, listedAt }));
  return { completeAt: listedAt, items };
}
