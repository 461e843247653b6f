import type { ReceivedMessage } from "../consumer/message.ts";
import { toOutcome } from "../consumer/outcome.ts";
import type { WorkerMessage } from "../consumer/signal.ts";
import type { TransactionalOptions, TransactionHandler } from "./api.ts";
import { collectEffects } from "./collect.ts";
import { type Identity, identify } from "./identity.ts";
import { watchOutbox } from "./monitor.ts";
import { sendOutputs } from "./outbox.ts";
import type { Commit } from "./store.ts";

interface Later {
  readonly later: number;
}

/**
 * Returns a handler that commits a message unless it has a commit, and sends that commit's outputs.
 *
 * Crash window: if the process dies after the commit, the next delivery sends the stored outputs.
 * If no delivery follows, the monitor reports them.
 */
export function createHandler<Message extends ReceivedMessage>(
  handler: TransactionHandler<Message>,
  { connection, table, scope }: TransactionalOptions,
): (message: Message) => Promise<Later | undefined> {
  const { outbox, checkIfDue } = watchOutbox(connection, table);
  const { store, host } = outbox;

  async function handle(message: Message): Promise<Later | undefined> {
    const identity = identify(message, scope);
    const result = (await store.read(identity.key)) ?? (await commitOrFind(message, identity));
    if ("later" in result) return result;
    await sendOutputs(outbox, result);
    return undefined;
  }

  /**
   * A failed attempt does not mean that the message has no commit. The response may be lost, or a
   * concurrent delivery may have won, and its writes can make the handler or a condition fail.
   */
  async function commitOrFind(message: Message, identity: Identity): Promise<Commit | Later> {
    try {
      return await runAndCommit(message, identity);
    } catch (error) {
      const commit = await store.read(identity.key);
      if (!commit) throw error;
      return commit;
    }
  }

  async function runAndCommit(
    message: Message,
    { key, ...source }: Identity,
  ): Promise<Commit | Later> {
    const { result, writes, outputs } = await collectEffects(host, (tx) => handler(message, tx));
    const outcome = toOutcome(result);
    if (outcome !== "acknowledge") return outcome;
    // A handler that ran out of time may have stopped halfway.
    (message as Partial<WorkerMessage>).signal?.throwIfAborted();
    const { network, broker } = host.context.config;
    const pending = { network, broker, ...source, committedAt: Date.now(), outputs };
    const commit = outputs.length > 0 ? { key, pending } : { key };
    await store.commit(commit, writes);
    return commit;
  }

  return async (message) => {
    // Lambda freezes timers between invocations, so a message also starts and awaits the check.
    const check = checkIfDue();
    try {
      return await handle(message);
    } finally {
      await check;
    }
  };
}
