import type { BrokerConfig } from "../../../config/broker-config.ts";
import { hintSilenceMs } from "../../../config/standby-waits.ts";
import type { DemandGroup, DemandRecord } from "../../../demand/demand.ts";
import {
  computeNextDemand,
  getDemandBucket,
  isTombstoneExpired,
  withBucketBumped,
} from "../../../demand/publish.ts";
import { type DestinationKey, toDestination } from "../../../destination/destination.ts";
import { matchesAdvisoryFilter } from "../../../link/advisory-filter.ts";
import type { HelloRecord } from "../../../model/records.ts";
import type { StateStore, Stored } from "../../../model/state-store.ts";
import { isForced, type Promotion } from "../../../standby/promotion/promotion.ts";
import type { ControlPorts } from "../../control-ports.ts";
import { demandRootRow, demandRows, helloRows } from "../../state/rows.ts";
import { isServedByLink } from "./store.ts";

/** Published demand that peers have not been notified of yet. */
export interface DemandChange {
  readonly demand: DemandRecord;
  readonly revision: number;
  /** The groups that peers were last notified of. Unknown after an interrupted announcement. */
  readonly announcedGroups: readonly DemandGroup[] | undefined;
}

interface HintOptions {
  readonly toAllPeers?: boolean;
  readonly promotions?: readonly Promotion[] | undefined;
}

/**
 * Publishes this broker's demand for a destination: the consumers that peers can reach through it.
 *
 * Demand rows are hashed into buckets, and a root row holds each bucket's version, so that peers
 * can find changes with one read. This writes the demand row and then raises its bucket's version.
 * Returns the change if `sendHints` still has to announce it.
 *
 * Crash window: until `announced` equals `version`, a redelivered event repeats these steps.
 */
export async function publishDemand(
  ports: ControlPorts,
  key: DestinationKey,
  stored: Stored<DemandRecord> | undefined,
  groups: readonly DemandGroup[],
  now: number,
): Promise<DemandChange | undefined> {
  const { identity, stateStore } = ports;
  const bucket = getDemandBucket(key, identity.hash);
  const demand = computeNextDemand(stored?.value, key, groups, now);
  if (!demand) return undefined;
  // A row without consumers stays for a while as a tombstone, so that peers see the demand end.
  if (stored && isTombstoneExpired(demand, now)) {
    await demandRows(stateStore, bucket).delete(key, stored);
    return undefined;
  }
  const revision =
    demand === stored?.value
      ? stored.revision
      : await demandRows(stateStore, bucket).write(key, demand, stored);
  if (demand.announced === demand.version) return undefined;
  await (ports.bumpBucket?.(bucket) ?? bumpBuckets(ports, [bucket]));
  if (!stored) return { demand, revision, announcedGroups: [] };
  const wasAnnounced = stored.value.announced === stored.value.version;
  return { demand, revision, announcedGroups: wasAnnounced ? stored.value.groups : undefined };
}

/**
 * Raises the versions of some buckets in the root row. Every invocation that publishes demand writes
 * that row, so a conflict gets a few more attempts before it fails the events.
 */
export async function bumpBuckets(
  ports: ControlPorts,
  buckets: readonly string[],
  retriesLeft = 3,
): Promise<void> {
  const { stateStore, table } = ports;
  const root = await demandRootRow(stateStore).read();
  // After a restore, the root keeps the old table id until recovery has finished.
  const tableId = root?.value.tableId ?? (await table.tableId());
  let bumped = root?.value ?? { tableId, buckets: {} };
  for (const bucket of buckets) bumped = withBucketBumped(bumped, bucket, tableId);
  if (retriesLeft === 0) await demandRootRow(stateStore).write(bumped, root);
  else if ((await demandRootRow(stateStore).tryWrite(bumped, root)) === "conflict")
    await bumpBuckets(ports, buckets, retriesLeft - 1);
}

/**
 * Notifies the peers that are interested in a destination that its demand has changed. A peer that
 * gets no hint finds the changed bucket at its next sync, which runs every minute.
 *
 * Each call to a lost region can hang for seconds, so a silent primary gets no hints until it has
 * confirmed its replacement. Any other silent peer may just have returned, and needs them at once.
 */
export async function sendHints(
  { identity, stateStore, events, clock }: ControlPorts,
  config: BrokerConfig,
  { demand, revision, announcedGroups }: DemandChange,
  { toAllPeers = false, promotions = [] }: HintOptions = {},
): Promise<void> {
  const { destination, version } = demand;
  const groups =
    announcedGroups && !toAllPeers ? [...announcedGroups, ...demand.groups] : undefined;
  const replaced = promotions
    .filter((promotion) => isForced(promotion) && promotion.acknowledgedAt === undefined)
    .map(({ from }) => from);
  const listening = await listInterestedPeers(stateStore, config, destination, groups);
  const listeners = listening
    .filter(
      ({ hello, heardAt }) => !replaced.includes(hello.from) || clock() - heardAt < hintSilenceMs,
    )
    .map(({ hello }) => hello.from);
  await events.send(
    [...new Set(listeners)].map((to) => ({
      to,
      event: { event: "demand-changed", from: identity.self, destination, version },
    })),
  );
  const bucket = getDemandBucket(destination, identity.hash);
  // If the demand has changed again, this conflicts. The newer version gets its own hints.
  await demandRows(stateStore, bucket).tryWrite(
    destination,
    { ...demand, announced: version },
    { revision },
  );
}

/**
 * If the old and new `groups` are given, omits the peers that serve none of them, for example
 * because they are beyond `consumerTTL` or came from that peer.
 */
async function listInterestedPeers(
  stateStore: StateStore,
  { broker, connectors }: BrokerConfig,
  key: DestinationKey,
  groups: readonly DemandGroup[] | undefined,
): Promise<HelloRecord[]> {
  const affectedLinks = connectors
    .filter(({ to }) => to === broker)
    .filter((connector) => !groups || groups.some((group) => isServedByLink(group, connector)))
    .map(({ link }) => link);
  if (affectedLinks.length === 0) return [];
  // Each peer's latest handshake (hello) says which destinations it wants hints for.
  const hellos = (await helloRows(stateStore).list()).map(({ value }) => value);
  const destination = toDestination(key);
  return hellos.filter(
    ({ hello: { link, advisoryFilter } }) =>
      affectedLinks.includes(link) && matchesAdvisoryFilter(advisoryFilter, destination),
  );
}
