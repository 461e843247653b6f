// Every client can read a connection's row, so its handlers' errors have a row of their own.

import type { StateStore } from "../../../model/state-store.ts";
import type { ConnectionRecord, ConnectionState } from "../../../presence/presence.ts";
import { handlerErrorRows } from "../../state/rows.ts";

/** What the connection's row has instead. */
const placeholder = "error not shown";

/**
 * Stores a report's errors, and returns the report without them. Only operators read that row, so a
 * conflict is left to the next heartbeat.
 */
export async function separateErrors(
  stateStore: StateStore,
  stored: ConnectionRecord | undefined,
  reported: ConnectionState,
): Promise<ConnectionState> {
  const { connection, failures } = reported;
  if (!failures) {
    if (stored?.failures) await deleteErrors(stateStore, connection);
    return reported;
  }
  const rows = handlerErrorRows(stateStore);
  const errors = Object.fromEntries(failures.map(({ consumer, error }) => [consumer, error]));
  await rows.tryWrite(connection, { errors }, await rows.read(connection));
  return { ...reported, failures: failures.map((each) => ({ ...each, error: placeholder })) };
}

/** Undoes `separateErrors`. A broker of 0.12 has no such rows, and keeps the texts in place. */
export async function restoreErrors(
  stateStore: StateStore,
  connections: readonly ConnectionRecord[],
): Promise<readonly ConnectionRecord[]> {
  if (!connections.some(({ failures }) => failures)) return connections;
  const rows = await handlerErrorRows(stateStore).list();
  const errorsByConnection = new Map(rows.map(({ id, value }) => [id, value.errors]));
  return connections.map((record) => {
    const errors = errorsByConnection.get(record.connection);
    if (!errors || !record.failures) return record;
    const failures = record.failures.map((failure) => ({
      ...failure,
      error: errors[failure.consumer] ?? failure.error,
    }));
    return { ...record, failures };
  });
}

export async function deleteErrors(stateStore: StateStore, connection: string): Promise<void> {
  const rows = handlerErrorRows(stateStore);
  const row = await rows.read(connection);
  if (row) await rows.tryWrite(connection, undefined, row);
}
