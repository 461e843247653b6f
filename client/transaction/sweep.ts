import { toBatches } from "../../core/batches.ts";
import type { SweepOptions, SweepResult } from "../api/transaction.ts";
import { checkInteger } from "../api/validation.ts";
import { TaskSet } from "../async/tasks.ts";
import type { Commit } from "../connection/commit-store.ts";
import { SpanMqError } from "../errors/errors.ts";
import { checkOutboxOptions, resolveOutbox } from "./options.ts";
import {
  isOrdered,
  isRefusedPermanently,
  type Outbox,
  pendingError,
  sendOutputs,
} from "./outbox.ts";

const defaultMinAgeMs = 60_000;
/** A broker remembers a deduplication id for 15 days, so a later send could be a duplicate. */
const maxAgeMs = 14 * 24 * 3_600_000;
const commitsPerStep = 25;

/**
 * Sends the overdue outputs of a table, oldest first. Repeated and concurrent calls are safe. A
 * process that uses `transact` or `transactional` does this each minute while it runs.
 *
 * It reports the outputs that it cannot send to the connection's `onProblem`. That includes those
 * that are older than 14 days, and those of another broker or network. A promoted broker
 * also sends its primary's.
 *
 * @throws SpanMqError `STORE_UNAVAILABLE` if it cannot list the pending outputs.
 * @example
 * const { unsent } = await sweepOutbox({ table: "once" });
 * if (unsent > 0) process.exitCode = 1;
 */
export async function sweepOutbox(options: SweepOptions): Promise<SweepResult> {
  checkOutboxOptions("sweepOutbox", options);
  checkInteger("minAgeMs", options.minAgeMs, 0);
  const { sent, unsent } = await sweep(await resolveOutbox(options), options);
  return { sent, unsent };
}

/** `refused` counts the unsent commits that need an operator. */
export async function sweep(
  outbox: Outbox,
  { minAgeMs = defaultMinAgeMs, signal }: Pick<SweepOptions, "minAgeMs" | "signal">,
): Promise<SweepResult & { readonly refused: number }> {
  const keys = await outbox.store.listPending(Date.now() - minAgeMs);
  let sent = 0;
  let refused = 0;
  let firstError: SpanMqError | undefined;
  for (const step of toBatches(keys, { maxItems: commitsPerStep })) {
    if (signal?.aborted) break;
    const errors = await sendCommits(outbox, step);
    sent += step.length - errors.length;
    refused += errors.filter(isRefusedPermanently).length;
    firstError ??= errors[0];
    // During an outage, the other commits would fail too.
    if (errors.length === step.length && !errors.some(isRefusedPermanently)) break;
  }
  const unsent = keys.length - sent;
  const { onProblem, disconnected } = outbox.host.context;
  if (firstError && !disconnected?.aborted) onProblem(summarize(firstError, unsent));
  return { sent, unsent, refused };
}

/**
 * Returns the errors. Commits with FIFO outputs run one at a time, to keep their order. So do large
 * ones, which would not fit in memory together.
 */
async function sendCommits(outbox: Outbox, keys: readonly string[]): Promise<SpanMqError[]> {
  const reads = await Promise.allSettled(keys.map((key) => outbox.store.read(key)));
  const tasks = new TaskSet();
  const results = await Promise.allSettled(
    reads.map(async (read) => {
      if (read.status === "rejected") throw read.reason;
      const commit = read.value;
      const isSerial = commit?.readWhole || commit?.pending?.outputs.some(isOrdered);
      const group = isSerial ? "serial" : undefined;
      if (commit) await tasks.run(() => sendUnlessTooOld(outbox, commit), group);
    }),
  );
  return results.flatMap((result) => (result.status === "rejected" ? [result.reason] : []));
}

async function sendUnlessTooOld(outbox: Outbox, commit: Commit): Promise<void> {
  const { pending } = commit;
  if (!pending || Date.now() - pending.committedAt <= maxAgeMs) return sendOutputs(outbox, commit);
  const reason = "they are older than 14 days, so sending them could cause a duplicate";
  throw pendingError(outbox, pending, new SpanMqError(reason, { code: "INVALID_ARGUMENT" }));
}

function summarize(first: SpanMqError, count: number): SpanMqError {
  if (count === 1) return first;
  const text = `${count} commits have unsent outputs. The oldest: ${first.message}`;
  return new SpanMqError(text, { code: "OUTPUTS_PENDING", cause: first.cause });
}
