import type { Connection } from "../api.ts";
import { onAbort } from "../shared/waiting.ts";
import { type Outbox, openOutbox, overdueMs, pendingError, readPending } from "./outbox.ts";

interface WatchedOutbox {
  readonly outbox: Outbox;
  /** Reports overdue outputs, unless a check started within the last minute. Never rejects. */
  checkIfDue(): Promise<void>;
}

const checkIntervalMs = 60_000;
const timerIntervalMs = 10_000;
/** A Lambda function may call `transactional` in each invocation. */
const watched = new WeakMap<Connection, Map<string, WatchedOutbox>>();

/**
 * Opens an outbox, and reports its overdue outputs until the connection closes. They can be those
 * of any process, including one that died and whose message will never be delivered again.
 */
export function watchOutbox(connection: Connection, table: string): WatchedOutbox {
  const byTable = watched.get(connection) ?? new Map<string, WatchedOutbox>();
  const entry = byTable.get(table) ?? startChecks(openOutbox(connection, table));
  watched.set(connection, byTable.set(table, entry));
  return entry;
}

function startChecks(outbox: Outbox): WatchedOutbox {
  const { onProblem, disconnected } = outbox.host.context;
  let checkedAt = Number.NEGATIVE_INFINITY;

  async function checkIfDue(): Promise<void> {
    if (Date.now() - checkedAt < checkIntervalMs) return;
    checkedAt = Date.now();
    try {
      // Reading only the first keeps the check cheap after an outage.
      const first = await readPending(outbox, checkedAt - overdueMs).next();
      if (!first.done) onProblem(pendingError(outbox, first.value.pending));
    } catch (error) {
      if (!disconnected?.aborted) onProblem(error as Error);
    }
  }

  if (disconnected && !disconnected.aborted) {
    const timer = setInterval(() => void checkIfDue(), timerIntervalMs).unref();
    onAbort(disconnected, () => clearInterval(timer));
  }
  return { outbox, checkIfDue };
}
