import {
  type Connection,
  type Handler,
  type SendOptions,
  transact,
  transactional,
} from "../../client/index.ts";
import { sendReply } from "../../client/request/reply.ts";
import type { Entry } from "./ledger.ts";
import { getTable } from "./network.ts";
import type { Broker, Plan } from "./plan.ts";
import type { World } from "./world.ts";

/** An output is never large or a request. */
export function sendsWithTransact({ usesTransactions, producer, message }: Plan): boolean {
  return usesTransactions && producer === "client" && !["large", "request"].includes(message);
}

/**
 * Calls `transact` twice with one id, so the ledger sees a repeat unless the commit prevents it.
 * Returns the message id that the second call reads from the stored result.
 */
export async function sendTwiceWithTransact(
  { plan }: World,
  broker: Broker,
  connection: Connection,
  { label, body, groupId, delayMs, timeToLive, deduplicationId }: Entry,
): Promise<string> {
  const options = { groupId, delayMs, timeToLive, deduplicationId } as SendOptions;
  const call = () =>
    transact(
      (tx) =>
        plan.isTopic
          ? tx.publishAndGetId(plan.destination, body, options)
          : tx.sendAndGetId(plan.destination, body, options),
      { table: getTable(broker), connection, id: label, sendTimeoutMs: 60_000, storeResult: true },
    );
  await call();
  return (await call()).value;
}

/** Handles each message twice, and replies with an output. */
export function createTransactionalHandler(
  { ledger }: World,
  broker: Broker,
  connection: Connection,
): Handler {
  const commit = transactional(
    async (message, tx) => {
      const label = ledger.handle(message.text);
      if (message.replyTo) await sendReply(tx as never, message, label, {});
    },
    { table: getTable(broker), connection, scope: "orders" },
  ) as Handler;
  return async (message) => {
    await commit(message);
    await commit(message);
  };
}
