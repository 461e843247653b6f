import { randomUUID } from "node:crypto";
import type {
  StoredTransactResult,
  TransactionContext,
  TransactOptions,
  TransactResult,
} from "../api/transaction.ts";
import { checkInteger, maxTimerMs } from "../api/validation.ts";
import { withDeadline } from "../async/waiting.ts";
import type { Commit } from "../connection/commit-store.ts";
import { reportToDefaultConnection } from "../connection/default.ts";
import { getHost } from "../connection/transaction-host.ts";
import { invalidArgument, SpanMqError } from "../errors/errors.ts";
import { trackSend } from "../handling/started-sends.ts";
import { announceCall, runInBackground } from "../tracing/local-checks.ts";
import {
  decodeCallRecord,
  encodeCallRecord,
  hashFingerprint,
  toStoredResult,
} from "./call-record.ts";
import { commitOnce } from "./commit.ts";
import { identifyCall } from "./identity.ts";
import { watchOutbox } from "./monitor.ts";
import { checkOutboxOptions, resolveOutbox } from "./options.ts";
import { type Outbox, sendOutputs } from "./outbox.ts";

const maxIdLength = 256;
const defaultSendTimeoutMs = 2_000;

/**
 * Commits DynamoDB writes together with outgoing messages, and stores what the function returns.
 * For 15 days and within one table, every call with one `id` gets the `value` of the attempt that
 * committed.
 *
 * @throws SpanMqError as without `storeResult`, `INVALID_RESULT` if the value is not JSON, or
 * `RESULT_NOT_STORED` if the `id` has committed without that option.
 * @example
 * const { value } = await transact((tx) => {
 *   const reminder = tx.sendAndGetId("queue://reminders", "v-1", { delayMs: 60_000 });
 *   const item = { id: { S: "v-1" }, reminder: { S: reminder } };
 *   tx.write({ Put: { TableName: "visits", Item: item } });
 *   return { reminder };
 * }, { table: "once", id: "request-1", storeResult: true });
 */
export function transact<Value, Refusal = never>(
  handler: (tx: TransactionContext<Refusal>) => Value | Promise<Value>,
  options: TransactOptions & { readonly storeResult: true },
): Promise<StoredTransactResult<Value, Refusal>>;
/**
 * Commits DynamoDB writes together with outgoing messages, from any code. For 15 days and within
 * one table, the writes of one `id` commit once. It resolves once they have committed, even if
 * their outputs cannot be sent yet. A sweep then sends those.
 *
 * @throws SpanMqError `CONDITION_FAILED`, `TRANSACTION_REFUSED` or `TRANSACTION_CONFLICT` if nothing
 * was written. After `STORE_UNAVAILABLE` that is unknown, so call it again with the same `id`.
 * `FINGERPRINT_MISMATCH` means that the `id` has committed for another request.
 * @example
 * const { isNew } = await transact((tx) => {
 *   tx.write({ Put: { TableName: "orders", Item: { id: { S: "o-1" } } } });
 *   tx.send("queue://orders.new", { id: "o-1" });
 * }, { table: "once", id: "o-1" });
 */
export function transact(
  handler: (tx: TransactionContext) => unknown,
  options: TransactOptions,
): Promise<TransactResult>;
export function transact(
  handler: (tx: TransactionContext) => unknown,
  options: TransactOptions,
): Promise<TransactResult> {
  return trackSend(commitAndSend(handler, options));
}

async function commitAndSend(
  handler: (tx: TransactionContext) => unknown,
  options: TransactOptions,
): Promise<TransactResult> {
  if (typeof handler !== "function")
    throw invalidArgument("transact needs a function first, and then its options");
  checkOutboxOptions("transact", options);
  const attempt = randomUUID();
  const { id = attempt, sendTimeoutMs = defaultSendTimeoutMs } = options;
  if (typeof id !== "string" || !id || id.length > maxIdLength)
    throw invalidArgument(`id must be a string of 1 to ${maxIdLength} characters, or undefined`);
  checkInteger("sendTimeoutMs", sendTimeoutMs, 0, maxTimerMs);
  const { storeResult = false } = options;
  if (typeof storeResult !== "boolean") throw invalidArgument("storeResult must be true or false");
  const { connection } = options;
  const onProblem = connection ? getHost(connection).context.onProblem : reportToDefaultConnection;
  const fingerprint = hashFingerprint(id, options.fingerprint, onProblem);
  const recordCall = (value: unknown): string =>
    encodeCallRecord({
      attempt,
      fingerprint,
      result: storeResult ? toStoredResult(value, onProblem) : undefined,
    });

  const outbox = await resolveOutbox(options);
  const sweep = watchOutbox(outbox)();
  try {
    const identity = identifyCall(id);
    const committing = commitOnce(
      { outbox, identity, recordCall, withoutTimeout: (work) => work() },
      handler,
    );
    const commit = await announceCall("transaction", options.table, committing);
    if ("later" in commit) throw reservedKeyError();
    const record = decodeCallRecord(commit);
    if (fingerprint && record.fingerprint && fingerprint !== record.fingerprint)
      throw mismatchError(id);
    const isSent = await withDeadline(trySend(outbox, commit), sendTimeoutMs, false);
    if (storeResult && !record.result) throw missingResultError(id, commit);
    return {
      isNew: record.attempt === attempt,
      isRefused: commit.isRefused ?? false,
      hasPendingOutputs: !isSent,
      ...(storeResult && { value: record.result?.value }),
    };
  } finally {
    await sweep;
  }
}

function reservedKeyError(): SpanMqError {
  return new SpanMqError(
    'nothing was written or sent, because the key "later" is reserved for postponing a message, ' +
      "and transact has none: rename the result's key, or throw to commit nothing",
    { code: "INVALID_RESULT" },
  );
}

function mismatchError(id: string): SpanMqError {
  return new SpanMqError(
    `transaction ${id} has committed with another fingerprint, so this call wrote and sent ` +
      "nothing: use a new id for a new request",
    { code: "FINGERPRINT_MISMATCH" },
  );
}

function missingResultError(id: string, { isRefused }: Commit): SpanMqError {
  return new SpanMqError(
    `transaction ${id} has committed ${isRefused ? "its refusal" : "its writes"} without ` +
      "storeResult, so it has no value: to learn its outcome, call transact without that option",
    { code: "RESULT_NOT_STORED" },
  );
}

async function trySend(outbox: Outbox, commit: Commit): Promise<boolean> {
  try {
    await runInBackground(() => sendOutputs(outbox, commit));
    return true;
  } catch (error) {
    outbox.host.context.onProblem(error as Error);
    return false;
  }
}
