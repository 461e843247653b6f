import type { Typed } from "rhea";
import {
  type Client,
  type Handler,
  type SendOptions,
  transact,
  transactional,
} from "../../client/index.ts";
import { sendReply } from "../../client/request/reply.ts";
import type { JmsClient } from "../gateway/jms/jms-client.ts";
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
  connection: Client,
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
  connection: Client,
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

/**
 * Returns a function that runs a gateway client's work, in a transaction if it is atomic. Each
 * transaction also sends to a temporary queue, so that no commit skips the table.
 */
export async function createCommitter(
  client: JmsClient,
  isAtomic: boolean,
): Promise<(work: (transactionId?: Typed) => Promise<void>) => Promise<void>> {
  if (!isAtomic) return (work) => work();
  const coordinator = await client.createCoordinator();
  const { receiver } = await client.createConsumer({ dynamic: true });
  receiver.on("message", ({ delivery }) => delivery.accept());
  const receipts = await client.createProducer(receiver.source.address);
  return async (work) => {
    const transactionId = await coordinator.begin();
    await work(transactionId);
    await receipts.send("receipt", transactionId);
    await coordinator.commit(transactionId);
  };
}
