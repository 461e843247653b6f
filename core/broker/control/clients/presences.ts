import type { StateStore, Stored } from "../../../model/state-store.ts";
import type { PresenceRecord } from "../../../presence/presence.ts";
import { getPresenceId, getPresenceScope } from "../../destinations/snapshot.ts";
import { presenceRows } from "../../state/rows.ts";

/** How many of a connection's rows are written at a time. */
export const rowsPerRound = 25;
const maxSingleReads = 100;

export function readPresence(
  stateStore: StateStore,
  presence: PresenceRecord,
): Promise<Stored<PresenceRecord> | undefined> {
  const [scope, id] = getRowKey(presence);
  return presenceRows(stateStore, scope).read(id);
}

/** Returns each presence's row. It lists a scope that has many of them, which takes fewer read units. */
export async function readPresences(
  stateStore: StateStore,
  presences: readonly PresenceRecord[],
): Promise<(Stored<PresenceRecord> | undefined)[]> {
  const byScope = Map.groupBy(presences, ({ destination }) => getPresenceScope(destination));
  const reads = [...byScope].map(async ([scope, members]) =>
    members.length > maxSingleReads
      ? presenceRows(stateStore, scope).list()
      : Promise.all(members.map((presence) => readPresence(stateStore, presence))),
  );
  const rows = new Map((await Promise.all(reads)).flat().map((row) => [row?.id, row]));
  return presences.map((presence) => rows.get(getPresenceId(presence)));
}

/** Throws `ConflictError` if the row has changed since it was read. */
export async function setPresenceLease(
  stateStore: StateStore,
  stored: Stored<PresenceRecord>,
  leaseUntil: number,
): Promise<void> {
  const [scope, id] = getRowKey(stored.value);
  await presenceRows(stateStore, scope).write(id, { ...stored.value, leaseUntil }, stored);
}

/**
 * Writes the row that registers a consumer on a destination. Returns whether it already existed.
 */
export async function writePresence(
  stateStore: StateStore,
  presence: PresenceRecord,
): Promise<boolean> {
  const [scope, id] = getRowKey(presence);
  const stored = await presenceRows(stateStore, scope).read(id);
  await presenceRows(stateStore, scope).write(id, presence, stored);
  return stored !== undefined;
}

/** Deletes a consumer's presence row, unless `shouldKeep` returns true for the stored row. */
export async function deletePresence(
  stateStore: StateStore,
  presence: PresenceRecord,
  shouldKeep: (current: PresenceRecord) => boolean = () => false,
): Promise<void> {
  const [scope, id] = getRowKey(presence);
  const stored = await presenceRows(stateStore, scope).read(id);
  if (stored && !shouldKeep(stored.value)) await presenceRows(stateStore, scope).delete(id, stored);
}

function getRowKey(presence: PresenceRecord) {
  return [getPresenceScope(presence.destination), getPresenceId(presence)] as const;
}
