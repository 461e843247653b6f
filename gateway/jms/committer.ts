import { SpanMqError } from "../../client/index.ts";
import { checkMessage, sleep, TaskSet, waitUntil } from "../../client/internal.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { listPrimariesOf, listStandbysOf } from "../../core/config/standby.ts";
import { describeFailure } from "../../core/error-text.ts";
import { Refusal } from "../errors.ts";
import { createWarning } from "../warning.ts";
import type { Broker } from "./broker.ts";
import { chooseEnding, OversizedTransaction } from "./commit-failures.ts";
import type { CommitTable } from "./committing/commit-table.ts";
import type { DeleteMode, HeldMessage } from "./consuming/held-message.ts";
import type { DeliveryEnding, Outcome, Rejection, RollbackEnding } from "./consuming/outcomes.ts";
import type { Origin, PendingSends, SendResult } from "./pending-sends.ts";
import type { Outgoing } from "./sending/outgoing.ts";

/**
 * How long the inputs of an unanswered commit stay hidden. A write that timed out can still
 * succeed, and no application may get its inputs meanwhile.
 */
const lateWriteMs = 10_000;
/** No redelivery limit ends the repeats of a commit that the gateway refuses, so this slows them. */
const refusalCooldownMs = 1_000;
/** The longest wait of a batch that exceeds a transaction's limit. */
const maxOversizedDelayMs = 60_000;
/** How many of a transaction's inputs a warning names. */
const maxNamedInputs = 5;

/** A received message, and what the application wants for it at the commit. */
export interface Input {
  readonly message: HeldMessage;
  readonly outcome: Outcome;
  readonly rejection?: Rejection | undefined;
}

export interface Transaction {
  readonly owner: object | undefined;
  readonly outputs: Outgoing[];
  readonly inputs: Input[];
  /** The encoded size of all its sends, including the refused ones. */
  sentBytes: number;
  /** Why a send or acknowledgement failed. Clients wait for neither, so the commit has to fail too. */
  failure?: unknown;
}

/** Commits and rolls back the transactions of one connection. */
export class Committer {
  readonly deferredDeletes = new TaskSet();
  readonly #broker: Broker;
  readonly #pendingSends: PendingSends;
  readonly #origin: Origin;

  constructor(broker: Broker, pendingSends: PendingSends, origin: Origin) {
    this.#broker = broker;
    this.#pendingSends = pendingSends;
    this.#origin = origin;
  }

  /**
   * Sends all outputs, and then deletes the inputs. Throws only if nothing was sent. Returns false
   * if it has closed the connection, and the client must get no answer.
   *
   * Crash window: if the gateway dies meanwhile, some outputs may have been sent, and SQS redelivers
   * the inputs that were not deleted yet. Only a commit table lets another gateway finish the
   * commit.
   */
  async commit(transaction: Transaction): Promise<boolean> {
    const { commitTable } = this.#broker;
    try {
      if (transaction.failure) throw transaction.failure;
      if (commitTable && needsTable(transaction))
        return await this.#commitAtomically(commitTable, transaction);
      return (await this.#sendOutputs(transaction)) && (await this.#settleInputs(transaction));
    } catch (error) {
      return this.#refuse(transaction, error);
    }
  }

  /** An application has to roll back after the gateway has refused a send for one of its limits. */
  rollBack(transaction: Transaction, ending: RollbackEnding): void {
    const { failure } = transaction;
    if (failure) this.#reportRefused(transaction, failure);
    if (isStoppedByGateway(transaction)) {
      this.#reportAbandoned(transaction, failure);
      this.#undo(transaction, "over-limit");
    } else this.#undo(transaction, ending);
  }

  #undo(transaction: Transaction, ending: DeliveryEnding): void {
    const { inputs, outputs, failure } = transaction;
    if (failure || inputs.length + outputs.length > 0) this.#broker.counters.rollbackCount += 1;
    if (failure instanceof OversizedTransaction && ending !== "failed") delayBatch(inputs);
    returnInputs(transaction, ending);
  }

  /**
   * Rolls back a commit that has sent nothing. Unless the application is at fault, a client that
   * would count the rollback towards its own limit loses its connection instead of being answered.
   * One that has exceeded a limit needs the answer, so the gateway excuses its inputs instead.
   */
  async #refuse(transaction: Transaction, error: unknown): Promise<false> {
    const { inputs } = transaction;
    const ending = chooseEnding(error, inputs.length);
    const text = `the transaction was rolled back: ${describeFailure(error)}`;
    this.#reportRefused(transaction, error);
    if (ending === "interrupted" && inputs.length > 0) {
      this.#reportAbandoned(transaction, error);
      await this.#coolDown(inputs);
    }
    const isOverLimit = error instanceof Refusal && error.reason === "limit-exceeded";
    const isBlameless = ending !== "failed";
    if (isBlameless && isOverLimit) for (const { message } of inputs) message.isExcused = true;
    const mustClose =
      isBlameless && !isOverLimit && inputs.some(({ message }) => isSavedByClosing(message));
    this.#undo(transaction, ending);
    if (!mustClose) throw new Refusal("rolled-back", text);
    this.#origin.close(new Refusal("unavailable", text));
    return false;
  }

  /** A client that redelivers from its own memory skips a batch's delay, so its answer waits. */
  async #coolDown(inputs: readonly Input[]): Promise<void> {
    await sleep(refusalCooldownMs);
    await waitUntil(
      async () =>
        this.#origin.isGone() ||
        this.#broker.isStopping ||
        inputs.every(({ message }) => message.hiddenUntil <= Date.now()),
    );
  }

  #reportRefused({ inputs }: Transaction, error: unknown): void {
    const subject =
      inputs.length > 0 ? `the transaction that received ${nameInputs(inputs)}` : "a transaction";
    this.#broker.reportRefusedCommit(`${subject} was rolled back: ${describeFailure(error)}`);
  }

  #reportAbandoned({ inputs }: Transaction, error: unknown): void {
    if (inputs.length === 0) return;
    this.#broker.reportAbandonedCommit(
      `the gateway could not complete a commit, and will redeliver ${nameInputs(inputs)}: ${describeFailure(error)}`,
    );
  }

  /** The write to the table decides the commit. No later failure can roll it back. */
  async #commitAtomically(table: CommitTable, transaction: Transaction): Promise<boolean> {
    const { context, temporaries } = this.#broker;
    const { inputs, outputs } = transaction;
    const consumed = inputs.filter(({ outcome }) => outcome === "accepted");
    // This gateway's temporary destinations end with it, so the table need not store their
    // messages.
    const replies = outputs.filter(({ destination }) => temporaries.has(destination));
    for (const { destination, body, options } of replies)
      checkMessage(context, destination, body, options);
    const remote = outputs.filter(({ destination }) => !temporaries.has(destination));
    const writing = table.write(
      consumed.map(({ message }) => message.message),
      remote,
      this.#origin.id,
    );
    const stored = writing.then((each) => ("outputs" in each ? each.outputs : [])).catch(() => []);
    // A client can send again before the commit's answer, and that must not overtake the outputs.
    const sending = this.#pendingSends.sendWhenReady(remote, stored);
    const result = await writing;
    if (result.status === "unanswered") {
      this.#origin.drop(result.error);
      if (result.error instanceof SpanMqError) this.#reportAbandoned(transaction, result.error);
      await sleep(lateWriteMs);
      returnInputs(transaction, "in-doubt");
      return false;
    }
    if (result.status === "stored") {
      const send = (message: Outgoing): Promise<SendResult> => this.#pendingSends.send(message);
      const [failure] = (await sending).filter((each) => each.status !== "accepted");
      table.finish(result.commit, failure?.error);
      for (const each of await Promise.all(replies.map(send)))
        if (each.status !== "accepted") this.#reportLostReply(each.error);
      // An input's next receiver sends the outputs, before the next message of its group.
      if (failure && this.#origin.hasEnded()) {
        returnInputs(transaction, "in-doubt");
        return false;
      }
    }
    // After a failed delete, the input's marker prevents a second delivery at this broker. A
    // standby has no marker, so it would repeat every commit of the client's prefetched messages.
    const mustDelete = this.#broker.hasOtherGateway || isProtected(context.config);
    const failedCount = await applyOutcomes(transaction, mustDelete ? "confirmed" : "now");
    if (failedCount > 0 && mustDelete) {
      const text =
        "a stored commit could not delete the messages that it had received, so the gateway " +
        "closed the connection. A promotion can repeat that commit";
      this.#origin.drop(new SpanMqError(text, { code: "ACKNOWLEDGE_FAILED" }));
      return false;
    }
    this.#countCommit(transaction);
    return true;
  }

  #reportLostReply(cause: unknown): void {
    this.#broker.counters.droppedCount += 1;
    const text = `a commit could not send a message to a temporary destination: ${describeFailure(cause)}`;
    this.#broker.context.onProblem(createWarning("SENDS_DROPPED", text, { cause }));
  }

  /** Returns false if it has dropped the connection, because a rollback would be untrue. */
  async #sendOutputs(transaction: Transaction): Promise<boolean> {
    const { outputs } = transaction;
    // Otherwise every attempt would send the other outputs again.
    if (outputs.length > 1)
      for (const { destination, body, options } of outputs)
        checkMessage(this.#broker.context, destination, body, options);
    const results = await this.#sendAll(outputs);
    const [failure] = results.filter((result) => result.status !== "accepted");
    if (!failure) return true;
    const count = (wanted: SendResult["status"]): number =>
      results.filter(({ status }) => status === wanted).length;
    const { error } = failure;
    this.#broker.counters.rejectedCount += count("rejected");
    if (count("rejected") === results.length) throw error;
    const extent =
      count("in-doubt") > 0 ? "may or may not have sent" : `sent only ${count("accepted")} of`;
    const text =
      `a commit ${extent} its ${outputs.length} messages, ` +
      `so the gateway closed the connection: ${describeFailure(error)}`;
    this.#origin.drop(new SpanMqError(text, { code: "SEND_IN_DOUBT", cause: error }));
    const ending = chooseEnding(error, transaction.inputs.length);
    if (ending === "interrupted") {
      this.#reportAbandoned(transaction, error);
      await sleep(refusalCooldownMs);
    }
    returnInputs(transaction, ending);
    return false;
  }

  /**
   * Sends to this gateway's temporary destinations last, so that a rejection by AWS can still roll
   * the transaction back.
   */
  async #sendAll(outputs: readonly Outgoing[]): Promise<SendResult[]> {
    const isLocal = ({ destination }: Outgoing): boolean =>
      this.#broker.temporaries.has(destination);
    const send = (messages: Outgoing[]): Promise<SendResult[]> =>
      Promise.all(messages.map((message) => this.#pendingSends.send(message)));
    const [local, remote] = [outputs.filter(isLocal), outputs.filter((each) => !isLocal(each))];
    if (remote.length === 0) return send(local);
    const results = await send(remote);
    if (results.some(({ status }) => status !== "accepted")) return results;
    return [...results, ...(await send(local))];
  }

  async #settleInputs(transaction: Transaction): Promise<boolean> {
    if (this.#broker.defersDeletes) this.#deleteInputsLater(transaction);
    else if ((await applyOutcomes(transaction, "confirmed")) > 0) {
      const text =
        "a commit could not delete all the messages that it had received, so the gateway " +
        "closed the connection. Those messages will be redelivered";
      this.#origin.drop(new SpanMqError(text, { code: "ACKNOWLEDGE_FAILED" }));
      return false;
    }
    this.#countCommit(transaction);
    return true;
  }

  /**
   * Lets the commit return before its deletes. The client library logs each one that fails.
   *
   * Crash window: if the gateway dies meanwhile, SQS redelivers inputs that were committed.
   */
  #deleteInputsLater(transaction: Transaction): void {
    void this.deferredDeletes.run(async () => {
      const failedCount = await applyOutcomes(transaction, "deferred");
      this.#broker.counters.failedDeleteCount += failedCount;
    });
  }

  #countCommit({ inputs }: Transaction): void {
    const { counters } = this.#broker;
    counters.acknowledgedCount += inputs.filter(({ outcome }) => outcome === "accepted").length;
    counters.commitCount += 1;
  }
}

/** Whether the gateway has refused one of the transaction's requests, and its inputs are not at fault. */
export function isStoppedByGateway({ failure, inputs }: Transaction): boolean {
  return Boolean(failure) && chooseEnding(failure, inputs.length) === "interrupted";
}

/** Whether a promotion can deliver this broker's messages again at another. */
function isProtected(config: BrokerConfig): boolean {
  const { broker } = config;
  return listStandbysOf(config, broker).length + listPrimariesOf(config, broker).length > 0;
}

function nameInputs(inputs: readonly Input[]): string {
  const names = inputs
    .slice(0, maxNamedInputs)
    .map(({ message: { received } }) => `message ${received.id} of ${received.destination}`);
  const restCount = inputs.length - names.length;
  return names.join(", ") + (restCount > 0 ? ` and ${restCount} more` : "");
}

/** A single send is already atomic, and a commit without sends can at worst repeat its inputs. */
function needsTable({ inputs, outputs }: Transaction): boolean {
  return outputs.length > 1 || (outputs.length === 1 && inputs.length > 0);
}

/** Settles each input as the application chose. Resolves with the number of failed deletes. */
async function applyOutcomes({ inputs }: Transaction, mode: DeleteMode): Promise<number> {
  const deletions: Promise<boolean>[] = [];
  for (const { message, outcome, rejection } of inputs) {
    if (outcome === "accepted") deletions.push(message.accept(mode));
    else message.settle(outcome, rejection);
  }
  return (await Promise.all(deletions)).filter((isDeleted) => !isDeleted).length;
}

/**
 * Delays the redelivery of a batch that would fail again. The delay doubles with each refusal. SQS's
 * count of receives keeps it growing across gateways.
 */
function delayBatch(inputs: readonly Input[]): void {
  const count = inputs.reduce(
    (max, { message }) =>
      Math.max(max, message.received.deliveryCount, (message.count.refusalCount ?? 0) + 1),
    1,
  );
  const until = Date.now() + Math.min(refusalCooldownMs * 2 ** count, maxOversizedDelayMs);
  for (const { message } of inputs) {
    message.hiddenUntil = until;
    message.count = { ...message.count, refusalCount: count };
  }
}

/** The application has seen every message that it did not release. */
function returnInputs({ inputs }: Transaction, ending: DeliveryEnding): void {
  for (const { message, outcome } of inputs)
    message.rollBack(outcome === "released" ? outcome : ending);
}

/** A close would discard the messages of an ordinary subscriber or a temporary queue. */
function isSavedByClosing({ reader, message }: HeldMessage): boolean {
  if (!reader?.keepsRolledBack) return false;
  return reader.hasSubscription || message.destination.kind === "queue";
}
