import { inspect } from "node:util";
import { SpanMqError } from "../shared/errors.ts";
import { isInvalidMessage } from "./unrecoverable.ts";

/** `retry` redelivers after the visibility timeout, and `later` after that many milliseconds. */
export type Outcome = "acknowledge" | "retry" | { readonly later: number };

/** What a batch handler decided for one message. `error` counts as if its own handler threw it. */
export type Verdict = Exclude<Outcome, "retry"> | { readonly error: unknown };

interface BatchMessage {
  readonly id: string;
  readonly destination?: string;
}

/** Holds the verdicts of a `failed` list. `once` may come from a second copy of this package. */
const verdictsKey = Symbol.for("spanmq.verdicts");
const maxErrorLength = 300;

/**
 * Converts what a handler returned. Any `later` asks for redelivery, so it never acknowledges.
 *
 * @throws SpanMqError `INVALID_RESULT` if the delay is unusable. The handler has then failed.
 */
export function toOutcome(result: unknown): Exclude<Outcome, "retry"> {
  if (!hasKey(result, "later")) return "acknowledge";
  const { later } = result;
  if (typeof later === "number" && !Number.isNaN(later)) return { later };
  throw invalidResult(`{ later: ${quote(later)} }: later must be a number of milliseconds`);
}

/** Runs a batch handler, and returns each message's verdict in order. Never rejects. */
export async function runBatch<M extends BatchMessage>(
  handler: (messages: [M, ...M[]]) => unknown,
  messages: readonly M[],
): Promise<Verdict[]> {
  if (messages.length === 0) return [];
  try {
    // The handler gets a copy, because it may sort or empty its array.
    return toVerdicts(await handler([...messages] as [M, ...M[]]), messages);
  } catch (error) {
    if (messages.length === 1) return [{ error }];
    // An `UnrecoverableError` does not name its message, and must not dead-letter the others.
    const shared = new BatchFailure(
      `${describeHandler(messages)} failed on a batch of ${messages.length} messages: ` +
        describeHandlerError(error),
      error,
    );
    return messages.map(({ id }) => ({ error: isInvalidMessage(error, id) ? error : shared }));
  }
}

/**
 * Converts what a batch handler returned. With `failed`, `later` applies to those messages only.
 *
 * @throws SpanMqError `INVALID_RESULT` if it is unclear which messages succeeded.
 */
export function toVerdicts(result: unknown, messages: readonly BatchMessage[]): Verdict[] {
  const outcome = toOutcome(result);
  if (hasKey(result, "batchItemFailures"))
    throw invalidResult("batchItemFailures: return { failed: [message] } instead");
  if (!hasKey(result, "failed")) return messages.map(() => outcome);
  const failed = parseFailed(result.failed, messages);
  const known = (result as { [verdictsKey]?: ReadonlyMap<unknown, Verdict> })[verdictsKey];
  const text = `${describeHandler(messages)} returned ${failed.size} of ${messages.length} messages as failed`;
  const verdict = outcome === "acknowledge" ? { error: new BatchFailure(text) } : outcome;
  return messages.map((message) =>
    failed.has(message) ? (known?.get(message) ?? verdict) : "acknowledge",
  );
}

/** Builds a batch handler's result from the verdicts of its unacknowledged messages. */
export function toBatchResult(verdicts: ReadonlyMap<unknown, Verdict>): object {
  return verdicts.size > 0 ? { failed: [...verdicts.keys()], [verdictsKey]: verdicts } : {};
}

/** Returns the outcome, or throws the error. */
export function unwrapVerdict(verdict: Verdict): Outcome {
  if (typeof verdict === "object" && "error" in verdict) throw verdict.error;
  return verdict;
}

/** The error that the failed messages of one batch share. */
export class BatchFailure extends SpanMqError {
  #isReported = false;

  constructor(message: string, cause?: unknown) {
    super(message, { code: "HANDLER_FAILED", ...(cause !== undefined && { cause }) });
  }

  reportOnce(onProblem: (problem: Error) => void): void {
    if (!this.#isReported) onProblem(this);
    this.#isReported = true;
  }
}

/** The text reaches logs and terminals, so it is one short line without control characters. */
export function describeHandlerError(cause: unknown): string {
  const text = cause instanceof Error ? `${cause.name}: ${cause.message}` : inspect(cause);
  return text.slice(0, maxErrorLength).replace(/\p{C}+/gu, " ");
}

function describeHandler([first]: readonly BatchMessage[]): string {
  return first?.destination ? `the handler of ${first.destination}` : "the handler";
}

function parseFailed(failed: unknown, messages: readonly unknown[]): ReadonlySet<unknown> {
  const batch = new Set(messages);
  if (Array.isArray(failed) && failed.every((entry) => batch.has(entry))) return new Set(failed);
  throw invalidResult(
    `{ failed: ${quote(failed)} }: failed must be an array of the message objects that it received`,
  );
}

function hasKey<Key extends string>(value: unknown, key: Key): value is Record<Key, unknown> {
  return typeof value === "object" && value !== null && key in value;
}

function quote(value: unknown): string {
  return inspect(value, { depth: 0, maxArrayLength: 3, maxStringLength: 50 });
}

function invalidResult(problem: string): SpanMqError {
  return new SpanMqError(`the handler returned ${problem}`, { code: "INVALID_RESULT" });
}
