import { canDropEcho } from "../message.ts";
import { type HeldMessages, reportLoss } from "./held.ts";
import type { TargetMessage } from "./message.ts";
import type { RunnerContext } from "./ports.ts";
import {
  BridgeConfigurationError,
  type DeadLetterCause,
  type TargetConnection,
  type TargetResult,
} from "./provider.ts";
import type { Connections, Session } from "./session.ts";
import { type Transfer, toDeadLetter, toUnmatchedMessage } from "./transfer.ts";

type SideEnd = "deadLetters" | "unmatched";
type FinalResult = Extract<TargetResult, { status: "accepted" | "rejected" }>;

interface Stranded {
  readonly cause: DeadLetterCause;
  /** When to try the dead-letter queues again, in epoch milliseconds. */
  retryAt: number;
}

/** Stranded messages stay in memory, so they need limits. */
const maxStrandedMessages = 100;
const maxStrandedBytes = 256 * 2 ** 20;
const strandedRetryMs = 60_000;

/**
 * Handles the messages that do not go to the target. Its methods throw if the session ends first.
 *
 * Crash window: a message is acknowledged after it is stored elsewhere, so it may be stored twice.
 */
export class Diverter {
  readonly #context: RunnerContext;
  readonly #session: Session;
  readonly #connections: Connections;
  readonly #held: HeldMessages;
  readonly #lastSends = new Map<SideEnd, Promise<unknown>>();
  readonly #stranded = new Map<Transfer, Stranded>();

  constructor(
    context: RunnerContext,
    session: Session,
    connections: Connections,
    held: HeldMessages,
  ) {
    this.#context = context;
    this.#session = session;
    this.#connections = connections;
    this.#held = held;
  }

  /** Tries the bridge's dead-letter target, then the source's own dead-letter queue. */
  async deadLetter(transfer: Transfer, cause: DeadLetterCause): Promise<void> {
    const { counters, emit, host } = this.#context;
    const result = await this.#send("deadLetters", toDeadLetter(transfer, cause, host.now()));
    const isStored =
      result?.status === "accepted" || (await this.#deadLetterAtSource(transfer, cause));
    if (!isStored) return this.#strand(transfer, cause);
    this.#stranded.delete(transfer);
    counters.deadLetterCount += 1;
    emit({ event: "dead-lettered", messageId: transfer.message.id, ...cause });
    await this.#held.complete([transfer]);
  }

  listStranded(): DeadLetterCause[] {
    return [...this.#stranded.values()].map(({ cause }) => cause);
  }

  /** Starts one attempt for each stranded message that is due. */
  retryStranded(): Promise<void>[] {
    const now = this.#context.host.now();
    const retries: Promise<void>[] = [];
    for (const [transfer, stranded] of this.#stranded) {
      if (stranded.retryAt > now || stranded.cause.reason === "incomplete") continue;
      stranded.retryAt = Number.POSITIVE_INFINITY;
      retries.push(this.deadLetter(transfer, stranded.cause));
    }
    return retries;
  }

  handleEcho(transfer: Transfer): Promise<void> {
    const { counters, ends } = this.#context;
    counters.echoCount += 1;
    if (canDropEcho(ends.source, ends.target)) return this.#held.complete([transfer]);
    const detail = "the message has returned to a queue that a bridge took it from";
    return this.deadLetter(transfer, { reason: "echo", detail });
  }

  /** Only the source has the whole message, so no partial one may replace it. */
  async handleIncomplete(transfer: Transfer, detail: string): Promise<void> {
    this.#strand(transfer, { reason: "incomplete", detail });
  }

  async handleUnmatched(transfer: Transfer): Promise<void> {
    const { counters, ends, host } = this.#context;
    // A subscription receives each message separately, so discarding it affects nobody else.
    const action = ends.unmatched ?? (ends.source.kind === "topic" ? "discard" : undefined);
    if (action === undefined) throw createUnmatchedError();
    counters.unmatchedCount += 1;
    if (action === "dead-letter") {
      const detail = "the message does not match the selector";
      return this.deadLetter(transfer, { reason: "unmatched", detail });
    }
    const result = await this.#send("unmatched", toUnmatchedMessage(transfer, host.now()));
    if (result?.status !== "rejected") return this.#held.complete([transfer]);
    return this.deadLetter(transfer, { reason: result.reason, detail: result.detail });
  }

  async #deadLetterAtSource(transfer: Transfer, cause: DeadLetterCause): Promise<boolean> {
    const { source } = this.#connections;
    const [delivery] = transfer.deliveries;
    if (!source.deadLetter || !delivery) return false;
    const isMoved = await this.#session.call("source", async () =>
      source.deadLetter?.(delivery, cause),
    );
    if (isMoved === false) return false;
    transfer.deliveries.shift();
    return true;
  }

  /** Leaves a message unacknowledged, so that it returns to the source when that disconnects. */
  #strand(transfer: Transfer, cause: DeadLetterCause): void {
    this.#held.drop([transfer]);
    if (transfer.isRemoved) {
      reportLoss(this.#context, 1, `${cause.reason}: ${cause.detail}`);
      return;
    }
    const { emit, host } = this.#context;
    if (!this.#stranded.has(transfer))
      emit({ event: "stranded", messageId: transfer.message.id, ...cause });
    this.#stranded.set(transfer, { cause, retryAt: host.now() + strandedRetryMs });
    const bytes = [...this.#stranded.keys()].reduce((sum, each) => sum + each.bytes, 0);
    if (this.#stranded.size < maxStrandedMessages && bytes < maxStrandedBytes) return;
    const advice =
      cause.reason === "incomplete"
        ? cause.detail
        : "set `deadLetters` to a target that accepts them";
    throw new BridgeConfigurationError(
      `${this.#stranded.size} undeliverable messages remain at the source: ${advice}`,
    );
  }

  /** Returns `undefined` if the bridge has no such end. */
  async #send(end: SideEnd, message: TargetMessage): Promise<FinalResult | undefined> {
    const connection = this.#connections[end];
    if (!connection) return undefined;
    if (connection.pipelined) return this.#sendUntilFinal(end, connection, message);
    const previous = this.#lastSends.get(end) ?? Promise.resolve();
    const sending = previous.then(() => this.#sendUntilFinal(end, connection, message));
    this.#lastSends.set(end, sending);
    return sending;
  }

  async #sendUntilFinal(
    end: SideEnd,
    connection: TargetConnection,
    message: TargetMessage,
  ): Promise<FinalResult> {
    for (let attempt = 0; ; attempt++) {
      const [result] = await this.#session.send(end, connection, [message]);
      if (result?.status === "accepted" || result?.status === "rejected") return result;
      await this.#session.backOff(attempt);
      if (this.#session.isEnding) throw new Error(result?.detail);
    }
  }
}

export function createUnmatchedError(): BridgeConfigurationError {
  return new BridgeConfigurationError(
    "this source cannot leave messages that fail the selector to other consumers: " +
      'set `unmatched` to a target, "dead-letter" or "discard"',
  );
}
