import { randomUUID } from "node:crypto";
import { classifySendError } from "../../../aws/errors.ts";
import { SpanMqError, type SpanMqMessage } from "../../../client/index.ts";
import {
  type CommitOutbox,
  type ConditionError,
  type ConnectionContext,
  createGatewayOutput,
  type GatewayCommit,
  getDecodedMessage,
  identify,
  isRefusedPermanently,
  pendingError,
  sendOutputs,
  TaskSet,
} from "../../../client/internal.ts";
import { type DurableKey, getDurableId } from "../../../core/destination/durable-queue.ts";
import { describeFailure } from "../../../core/error-text.ts";
import type { Message } from "../../../core/message/message.ts";
import type { GatewayCounters } from "../../counters.ts";
import { createLimitedReporter } from "../../limited-reporter.ts";
import { createWarning } from "../../warning.ts";
import type { Outgoing } from "../sending/outgoing.ts";
import { prepareOutputs } from "./outputs.ts";
import { Sweeper } from "./sweeper.ts";

type WriteResult =
  | { readonly status: "stored"; readonly commit: GatewayCommit; readonly outputs: Outgoing[] }
  /** Earlier commits have consumed every input, and have made the sends. */
  | { readonly status: "repeated" }
  /** Neither a success nor a rollback would be certain to be true. */
  | { readonly status: "unanswered"; readonly error: Error };

/** The part of a prefetcher that receives messages from the client library. */
interface Intake<Verdict> {
  handle(received: SpanMqMessage): Promise<Verdict>;
  /** Learns of a receive that was no delivery. */
  onUnhandled(received: SpanMqMessage): void;
}

/**
 * Makes commits atomic. One DynamoDB transaction stores a commit's outputs and a marker for each
 * input. The outputs have deduplication ids, so any process can send them, and more than once.
 *
 * Crash window: if the gateway dies after that write, the gateway that receives an input again
 * sends the outputs and deletes the input. A sweep sends them too.
 */
export class CommitTable {
  readonly sweeper: Sweeper;
  /** Logs why the gateway rolled a commit back. */
  readonly reportRefusal: (text: string) => void;
  readonly #context: ConnectionContext;
  readonly #outbox: CommitOutbox;
  readonly #counters: Required<GatewayCounters>;
  /** Ordinary subscriptions and temporary destinations end with the gateway, and need no marker. */
  readonly #markerKeys = new WeakMap<Message, string>();
  readonly #cleanUps = new TaskSet();
  readonly #reportRepeat: (text: string) => void;

  constructor(
    context: ConnectionContext,
    outbox: CommitOutbox,
    counters: Required<GatewayCounters>,
  ) {
    this.sweeper = new Sweeper(outbox);
    this.reportRefusal = createLimitedReporter("COMMIT_REFUSED", context.onProblem);
    this.#context = context;
    this.#outbox = outbox;
    this.#counters = counters;
    this.#reportRepeat = createLimitedReporter("INPUT_REPEATED", context.onProblem);
  }

  /** Rejects if the table, its index or the permission to read them is missing. */
  async start(): Promise<void> {
    try {
      await this.#outbox.store.read("gateway|start");
      await this.#outbox.store.listPending(0);
    } catch (error) {
      const { message, cause } = error as Error;
      if ((cause as Error | undefined)?.name !== "ValidationException") throw error;
      const text =
        `${message}. The table needs the string partition key "claim" and no sort key, and a ` +
        'global index "pending" with the number partition key "pendingSince"';
      throw new SpanMqError(text, { code: "STORE_UNAVAILABLE", cause });
    }
    this.sweeper.start();
  }

  async close(): Promise<void> {
    await Promise.all([this.sweeper.stop(), this.#cleanUps.drain()]);
  }

  /**
   * Returns a handler that acknowledges the messages which a commit has consumed, unseen. It reads
   * the marker of every message, because a duplicate can look like a first receive.
   */
  skipCommitted<Verdict>(
    intake: Intake<Verdict>,
    durable: DurableKey | undefined,
  ): (received: SpanMqMessage) => Promise<Verdict | undefined> {
    return async (received) => {
      const key = findMarkerKey(this.#context, received, durable);
      if (key === undefined) return intake.handle(received);
      this.#markerKeys.set(getDecodedMessage(received), key);
      try {
        if (await this.#finishEarlierCommit(key, received)) return undefined;
      } catch (error) {
        // The client library retries a failure of the store, and does not count it as a delivery.
        intake.onUnhandled(received);
        throw error;
      }
      return intake.handle(received);
    };
  }

  /** Decides a commit. It rejects only if nothing was written, so that the commit can roll back. */
  async write(
    inputs: readonly Message[],
    messages: readonly Outgoing[],
    connectionId: string,
  ): Promise<WriteResult> {
    const outputs = await prepareOutputs(this.#context, messages, connectionId);
    const inputKeys = [...new Set(inputs.flatMap((input) => this.#markerKeys.get(input) ?? []))];
    const commit = { ...this.#createCommit(outputs), inputKeys };
    try {
      await this.#outbox.store.commit(commit, []);
    } catch (error) {
      if ((error as SpanMqError).code === "CONDITION_FAILED")
        return this.#judgeRepeat(inputs, (error as ConditionError).failedWrites, inputKeys);
      if (isCertain(error as SpanMqError)) throw error;
      const text =
        "a commit may or may not have been stored, so the gateway closed the connection: " +
        describeFailure(error);
      return { status: "unanswered", error: new SpanMqError(text, { code: "SEND_IN_DOUBT" }) };
    }
    this.#counters.storedCommitCount += 1;
    return { status: "stored", commit, outputs };
  }

  /** Removes the outputs from the table in the background, or leaves them to a sweep after a failure. */
  finish(commit: GatewayCommit, failure: unknown): void {
    const { pending } = commit;
    const { onProblem } = this.#context;
    if (!pending) return;
    if (failure) onProblem(pendingError(this.#outbox, pending, failure));
    else this.#cleanUps.run(() => this.#outbox.store.markSent(commit)).catch(onProblem);
  }

  #createCommit(messages: readonly Outgoing[]): GatewayCommit {
    const id = randomUUID();
    const key = `gateway|${id}`;
    const outputs = messages.map(({ destination, body, options }) =>
      createGatewayOutput(destination, body, options),
    );
    if (outputs.length === 0) return { key };
    const { network, broker } = this.#context.config;
    const messageId = outputs[0]?.gatewayFields?.jmsMessageId ?? id;
    const committedAt = Date.now();
    return { key, pending: { network, broker, scope: "gateway", messageId, committedAt, outputs } };
  }

  /** After a rollback, an OpenWire client would redeliver the consumed inputs from its memory. */
  #judgeRepeat(
    inputs: readonly Message[],
    failedWrites: readonly number[],
    inputKeys: readonly string[],
  ): WriteResult {
    const existing = new Set(failedWrites.map((index) => inputKeys[index]));
    const repeated = inputs.filter((input) => existing.has(this.#markerKeys.get(input)));
    const reason = `an earlier commit had consumed message ${repeated[0]?.id}`;
    if (repeated.length < inputs.length) {
      const text = `${reason}, so the gateway sent nothing and closed the connection. The other messages will be redelivered`;
      return { status: "unanswered", error: createWarning("INPUT_REPEATED", text) };
    }
    this.#counters.repeatedInputCount += repeated.length;
    const text = `${reason}, so the gateway confirmed its second commit and sent nothing`;
    this.#context.onProblem(createWarning("INPUT_REPEATED", text));
    return { status: "repeated" };
  }

  /** Returns false if no commit has consumed the message. Its FIFO group waits for the sends. */
  async #finishEarlierCommit(
    markerKey: string,
    { id, destination }: SpanMqMessage,
  ): Promise<boolean> {
    const { store } = this.#outbox;
    const marker = await store.read(markerKey);
    if (!marker) return false;
    const commit = marker.outputsKey ? await store.read(marker.outputsKey) : marker;
    if (commit)
      await sendOutputs(this.#outbox, commit).catch((error: SpanMqError) => {
        if (!isRefusedPermanently(error)) throw error;
        this.#context.onProblem(error);
      });
    this.#counters.repeatedInputCount += 1;
    this.#reportRepeat(
      `an earlier commit had consumed message ${id} of ${destination}, so the gateway deleted ` +
        "this copy. To process it again, send it as a new message",
    );
    return true;
  }
}

/**
 * A queue's message has the key that `transactional` gives it. Each subscription of each broker gets
 * its own copy, so it has its own key. The keys are stored, so their formula must not change.
 */
function findMarkerKey(
  { config }: ConnectionContext,
  message: SpanMqMessage,
  durable: DurableKey | undefined,
): string | undefined {
  if (message.destination.startsWith("queue:")) return identify(message, undefined).key;
  if (!durable) return undefined;
  const scope = [config.network, config.broker, getDurableId(durable), message.destination];
  return identify(message, scope.join(" ")).key;
}

/** A cancelled transaction proves nothing, because an earlier attempt can be the cause. */
function isCertain({ code, cause }: SpanMqError): boolean {
  if (code === "TRANSACTION_REFUSED") return true;
  const isCancelled = (cause as Error | undefined)?.name === "TransactionCanceledException";
  return !isCancelled && classifySendError(cause).status === "rejected";
}
