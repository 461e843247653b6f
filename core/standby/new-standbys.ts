// A standby that a deployment adds to a running broker. Its copies start only when every consumer
// can send receipts, because a promotion would repeat each message that has a copy and no receipt.

import type { BrokerConfig } from "../config/broker-config.ts";
import { omitMatched } from "../config/coverage.ts";
import { listProtectedSamples } from "../config/protection.ts";
import {
  listPrimariesOf,
  listStandbysOf,
  listWrittenJournals,
  type PrimaryConfig,
} from "../config/standby.ts";
import { maxClientSkewMs, type Waits } from "../config/standby-waits.ts";
import { type Destination, toDestination } from "../destination/destination.ts";
import { intersectFilters } from "../destination/overlap.ts";
import { isVerifyDestination } from "../destination/verify.ts";
import type { BrokerId } from "../ids.ts";
import type { Hash } from "../message/message.ts";
import { resolvePolicy } from "../policy/policy.ts";

/** A deployment has given some destinations at `primary` this standby. */
export interface NewStandby {
  readonly primary: BrokerId;
  readonly standby: BrokerId;
  /** The names and patterns that have gained it. */
  readonly filters: readonly string[];
  /** The primary's policies until then. A later deployment empties them once nobody needs them. */
  readonly before: PrimaryConfig["policies"];
  /** When their copies start. Absent until the other broker has the same standbys. */
  readonly startsAt?: number;
  /**
   * Set once the primary has marked the queues that held messages at the start. Until this time, a
   * delayed message can lack a copy.
   */
  readonly delayedUntil?: number;
}

/** The part of a broker's record that says which copies are written. */
export interface NewStandbys {
  readonly newStandbys?: readonly NewStandby[];
}

/** Returns the new standbys that a deployment stores in place of `stored`. */
export function listNewStandbys(
  stored: NewStandbys & { readonly config: BrokerConfig },
  config: BrokerConfig,
  { delaysFirstCopies }: Pick<Waits, "delaysFirstCopies">,
  now: number,
): NewStandby[] {
  const kept = listPrimariesOf(config, config.broker).map((primary) => ({
    primary,
    standby: config.broker,
  }));
  const written = listWrittenJournals(config).filter(({ standby }) => standby !== config.broker);
  const added = [...written, ...kept].flatMap(({ primary, standby }): NewStandby[] => {
    const before = listPolicies(stored.config, primary);
    const filters = listGainedFilters(before, listPolicies(config, primary), standby);
    const start = !delaysFirstCopies && { startsAt: now };
    return filters.length > 0 ? [{ primary, standby, filters, before, ...start }] : [];
  });
  // The record must fit into 400 KB, also after a series of deployments.
  const needsPolicies = (each: NewStandby): boolean =>
    awaitsMarks(each, config.broker) || now < (each.startsAt ?? now) + maxClientSkewMs;
  const earlier = (stored.newStandbys ?? [])
    .filter(({ primary, standby }) => listStandbysOf(config, primary).includes(standby))
    .map((each) => (needsPolicies(each) ? each : { ...each, before: [] }));
  return [...earlier, ...added];
}

/** Whether `self` is the primary, and has yet to mark the queues that held messages at the start. */
export function awaitsMarks({ primary, delayedUntil }: NewStandby, self: BrokerId): boolean {
  return primary === self && delayedUntil === undefined;
}

function listPolicies({ primaries }: BrokerConfig, primary: BrokerId): PrimaryConfig["policies"] {
  return primaries?.find(({ broker }) => broker === primary)?.policies ?? [];
}

function listGainedFilters(
  before: PrimaryConfig["policies"],
  after: PrimaryConfig["policies"],
  standby: BrokerId,
): string[] {
  const filters = before.map(({ destination }) => destination);
  const gained = after
    .filter((policy) => policy.standby?.broker === standby)
    .flatMap((policy) =>
      listProtectedSamples({ primary: { destinationPolicies: after }, policy }, filters),
    )
    .filter(({ destination }) => isNewlyProtected({ before, standby }, destination));
  return omitMatched(gained.map(({ filter }) => filter));
}

/** Returns whether a destination that has this standby now lacked it before. */
export function isNewlyProtected(
  { before, standby }: Pick<NewStandby, "before" | "standby">,
  destination: Destination,
): boolean {
  return resolvePolicy(before, destination).standby?.broker !== standby;
}

/** Returns whether the messages of a protected destination get no copies yet. */
export function awaitsCopyStart(
  { newStandbys = [] }: NewStandbys,
  journal: Pick<NewStandby, "primary" | "standby">,
  destination: Destination,
  now: number,
): boolean {
  return newStandbys.some(
    ({ primary, standby, before, startsAt = Number.POSITIVE_INFINITY }) =>
      now < startsAt &&
      primary === journal.primary &&
      standby === journal.standby &&
      isNewlyProtected({ before, standby }, destination) &&
      // `spanmq verify` opens new connections, which know the standby.
      !isVerifyDestination(destination),
  );
}

/** Returns a hash of what each standby protects, or `undefined` in a network without one. */
export function getStandbyDigest({ primaries }: BrokerConfig, hash: Hash): string | undefined {
  if (!primaries?.length) return undefined;
  const lines = primaries.flatMap(({ broker, policies }) => {
    const protecting = policies.flatMap((each) => (each.standby ? each.destination : []));
    const isRelevant = (filter: string): boolean =>
      protecting.some(
        (other) => intersectFilters(toDestination(filter), toDestination(other)).length > 0,
      );
    return policies
      .filter(({ destination }) => isRelevant(destination))
      .map(({ destination, standby }) => `${broker} ${destination} ${standby?.broker ?? ""}`);
  });
  return hash(JSON.stringify(lines.sort())).slice(0, 16);
}
