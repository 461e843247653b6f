import { SpanMqError } from "../../client/index.ts";
import { checkMessage, sleep, TaskSet } from "../../client/internal.ts";
import { describeFailure } from "../../core/error-text.ts";
import { limitExceeded, Refusal } from "../errors.ts";
import { createWarning } from "../warning.ts";
import type { Broker } from "./broker.ts";
import type { CommitTable } from "./committing/commit-table.ts";
import type { HeldMessage, Outcome } from "./consuming/held-message.ts";
import type { Outbox, SendResult } from "./outbox.ts";
import type { Outgoing } from "./sending/outgoing.ts";

/**
 * How long the inputs of an unanswered commit stay hidden. A write that timed out can still
 * succeed, and no application may get its inputs meanwhile.
 */
const lateWriteMs = 10_000;

interface Transaction {
  readonly owner: object | undefined;
  readonly outputs: Outgoing[];
  readonly inputs: { readonly message: HeldMessage; readonly outcome: Outcome }[];
  /** Why a send or acknowledgement failed. Clients wait for neither, so the commit has to fail too. */
  failure?: unknown;
}

/**
 * The local transactions of one connection. They exist only in memory, so a rollback or a crash
 * before the commit sends nothing, and SQS redelivers the inputs.
 */
export class Transactions {
  readonly #broker: Broker;
  readonly #outbox: Outbox;
  readonly #drop: (error: Error) => void;
  readonly #open = new Map<string, Transaction>();
  readonly #deferredDeletes = new TaskSet();
  #begunCount = 0;
  #committingCount = 0;
  #heldBytes = 0;

  /** @param drop Ends the connection, so that the client gets no answer to its commit. */
  constructor(broker: Broker, outbox: Outbox, drop: (error: Error) => void) {
    this.#broker = broker;
    this.#outbox = outbox;
    this.#drop = drop;
  }

  get isCommitting(): boolean {
    return this.#committingCount > 0;
  }

  /** A transacted JMS session always has a transaction, so an empty one does not count. */
  get isBusy(): boolean {
    return (
      this.isCommitting ||
      [...this.#open.values()].some(({ inputs, outputs }) => inputs.length + outputs.length > 0)
    );
  }

  /**
   * Returns the id of a new transaction.
   *
   * @param owner Groups transactions for `rollBackAll`.
   */
  begin(owner?: object): string {
    const { maxLinks } = this.#broker.limits;
    if (this.#open.size >= maxLinks)
      throw limitExceeded(`a connection can have ${maxLinks} open transactions (maxLinks)`);
    const id = String(++this.#begunCount);
    this.#open.set(id, { owner, outputs: [], inputs: [] });
    return id;
  }

  /** Holds a message until the commit. If it throws, the transaction can only roll back. */
  addSend(id: string, convert: () => Outgoing): void {
    const transaction = this.#find(id);
    try {
      if (transaction.failure) throw transaction.failure;
      const message = convert();
      this.#checkRoom(transaction, message);
      transaction.outputs.push(message);
      this.#heldBytes += message.memoryBytes;
      this.#broker.budgets.transactions.take(message.memoryBytes);
    } catch (error) {
      transaction.failure = error;
      throw error;
    }
  }

  /** After this, the transaction can only roll back. */
  fail(id: string, reason: unknown): void {
    this.#find(id).failure ??= reason;
  }

  /** Keeps a received message hidden, and applies the outcome at the commit. */
  addOutcome(id: string, message: HeldMessage, outcome: Outcome): void {
    const transaction = this.#open.get(id);
    if (transaction) transaction.inputs.push({ message, outcome });
    else message.settle("failed");
  }

  /**
   * Sends all outputs, and then deletes the inputs. Throws only if nothing was sent. Returns false
   * if it has closed the connection, and the client must get no answer.
   *
   * Crash window: if the gateway dies meanwhile, some outputs may have been sent, and SQS redelivers
   * the inputs that were not deleted yet. Only a commit table lets another gateway finish the
   * commit.
   */
  async commit(id: string): Promise<boolean> {
    const transaction = this.#take(id);
    this.#committingCount += 1;
    const { commitTable } = this.#broker;
    try {
      if (transaction.failure) throw transaction.failure;
      if (commitTable && needsTable(transaction))
        return await this.#commitAtomically(commitTable, transaction);
      if (await this.#sendOutputs(transaction)) return await this.#settleInputs(transaction);
      failInputs(transaction);
      return false;
    } catch (cause) {
      this.#undo(transaction);
      const text = `the transaction was rolled back: ${describeFailure(cause)}`;
      commitTable?.reportRefusal(text);
      throw new Refusal("rolled-back", text);
    } finally {
      this.#committingCount -= 1;
      this.#freeOutputs(transaction);
    }
  }

  /**
   * Resolves when the inputs of every answered commit are deleted, or their deletes have failed.
   */
  finishDeletes(): Promise<void> {
    return this.#deferredDeletes.drain();
  }

  rollback(id: string): void {
    const transaction = this.#take(id);
    this.#undo(transaction);
    this.#freeOutputs(transaction);
  }

  /** Rolls back the transactions of one owner, or else all. */
  rollBackAll(owner?: object): void {
    for (const [id, transaction] of this.#open)
      if (!owner || transaction.owner === owner) this.rollback(id);
  }

  /** The write to the table decides the commit. No later failure changes the client's answer. */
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
      this.#outbox.connectionId,
    );
    const stored = writing.then((each) => ("outputs" in each ? each.outputs : [])).catch(() => []);
    // A client can send again before the commit's answer, and that must not overtake the outputs.
    const sending = this.#outbox.sendWhenReady(remote, stored);
    const result = await writing;
    if (result.status === "unanswered") {
      this.#drop(result.error);
      await sleep(lateWriteMs);
      failInputs(transaction);
      return false;
    }
    if (result.status === "stored") {
      const send = (message: Outgoing): Promise<SendResult> => this.#outbox.send(message);
      const [failure] = (await sending).filter((each) => each.status !== "accepted");
      table.finish(result.commit, failure?.error);
      for (const each of await Promise.all(replies.map(send)))
        if (each.status !== "accepted") this.#reportLostReply(each.error);
    }
    // A failed delete is harmless, because the input's marker prevents a second delivery.
    await this.#deleteInputs(transaction);
    this.#countCommit(transaction);
    return true;
  }

  #reportLostReply(cause: unknown): void {
    this.#broker.counters.droppedCount += 1;
    const text = `a commit could not send a message to a temporary destination: ${describeFailure(cause)}`;
    this.#broker.context.onProblem(createWarning("SENDS_DROPPED", text, { cause }));
  }

  /** Returns false if it has dropped the connection, because a rollback would be untrue. */
  async #sendOutputs({ outputs }: Transaction): Promise<boolean> {
    // Otherwise every attempt would send the other outputs again.
    if (outputs.length > 1)
      for (const { destination, body, options } of outputs)
        checkMessage(this.#broker.context, destination, body, options);
    const results = await this.#sendAll(outputs);
    if (results.some(({ status }) => status === "in-doubt")) return false;
    const errors = results.flatMap((result) =>
      result.status === "accepted" ? [] : [result.error],
    );
    if (errors.length === 0) return true;
    this.#broker.counters.rejectedCount += errors.length;
    const [cause] = errors;
    if (errors.length === results.length) throw cause;
    const text =
      `a commit sent only ${results.length - errors.length} of its ${outputs.length} messages, ` +
      `so the gateway closed the connection: ${describeFailure(cause)}`;
    this.#drop(new SpanMqError(text, { code: "SEND_IN_DOUBT", cause }));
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
      Promise.all(messages.map((message) => this.#outbox.send(message)));
    const [local, remote] = [outputs.filter(isLocal), outputs.filter((each) => !isLocal(each))];
    if (remote.length === 0) return send(local);
    const results = await send(remote);
    if (results.some(({ status }) => status !== "accepted")) return results;
    return [...results, ...(await send(local))];
  }

  async #settleInputs(transaction: Transaction): Promise<boolean> {
    if (this.#broker.defersDeletes) this.#deleteInputsLater(transaction);
    else if (!(await this.#deleteInputs(transaction))) {
      const text =
        "a commit could not delete all the messages that it had received, so the gateway " +
        "closed the connection. Those messages will be redelivered";
      this.#drop(new SpanMqError(text, { code: "ACKNOWLEDGE_FAILED" }));
      return false;
    }
    this.#countCommit(transaction);
    return true;
  }

  /** Applies each input's outcome. Returns whether SQS has deleted all the accepted ones. */
  async #deleteInputs({ inputs }: Transaction): Promise<boolean> {
    for (const { message, outcome } of inputs) message.settle(outcome);
    const accepted = inputs.filter(({ outcome }) => outcome === "accepted");
    const deletions = await Promise.all(accepted.map(({ message }) => message.deleted));
    return !deletions.includes(false);
  }

  /**
   * Lets the commit return before its deletes. The client library logs each one that fails.
   *
   * Crash window: if the gateway dies meanwhile, SQS redelivers inputs that were committed.
   */
  #deleteInputsLater({ inputs }: Transaction): void {
    for (const { message, outcome } of inputs) {
      if (outcome !== "accepted") {
        message.settle(outcome);
        continue;
      }
      message.acceptSoon(true);
      void this.#deferredDeletes.run(async () => {
        if (!(await message.deleted)) this.#broker.counters.failedDeleteCount += 1;
      });
    }
  }

  #countCommit({ inputs }: Transaction): void {
    const { counters } = this.#broker;
    counters.acknowledgedCount += inputs.filter(({ outcome }) => outcome === "accepted").length;
    counters.commitCount += 1;
  }

  #undo(transaction: Transaction): void {
    const { inputs, outputs, failure } = transaction;
    if (failure || inputs.length + outputs.length > 0) this.#broker.counters.rollbackCount += 1;
    failInputs(transaction);
  }

  #checkRoom({ outputs }: Transaction, { memoryBytes }: Outgoing): void {
    const { maxTransactionMessages: maxMessages, maxTransactionBytes: maxBytes } =
      this.#broker.limits;
    if (outputs.length >= maxMessages)
      throw limitExceeded(
        `a transaction can send ${maxMessages} messages (maxTransactionMessages): commit more often`,
      );
    if (this.#heldBytes + memoryBytes > maxBytes)
      throw limitExceeded(
        `a connection's transactions can hold ${maxBytes} bytes (maxTransactionBytes): commit more often`,
      );
    const budget = this.#broker.budgets.transactions;
    if (memoryBytes > budget.freeBytes)
      throw limitExceeded(
        `the transactions of all connections can hold ${budget.maxBytes} bytes (maxBufferedBytes): try again later`,
      );
  }

  #freeOutputs({ outputs }: Transaction): void {
    for (const { memoryBytes } of outputs) {
      this.#heldBytes -= memoryBytes;
      this.#broker.budgets.transactions.release(memoryBytes);
    }
  }

  #take(id: string): Transaction {
    const transaction = this.#find(id);
    this.#open.delete(id);
    return transaction;
  }

  #find(id: string): Transaction {
    const transaction = this.#open.get(id);
    if (transaction) return transaction;
    throw new Refusal("unknown-transaction", "the transaction has ended or never began");
  }
}

/** A single send is already atomic, and a commit without sends can at worst repeat its inputs. */
function needsTable({ inputs, outputs }: Transaction): boolean {
  return outputs.length > 1 || (outputs.length === 1 && inputs.length > 0);
}

/** The application has seen every message that it did not release, so that delivery counts. */
function failInputs({ inputs }: Transaction): void {
  for (const { message, outcome } of inputs)
    message.settle(outcome === "released" ? outcome : "failed");
}
