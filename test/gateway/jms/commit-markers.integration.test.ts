import { expect, test } from "vitest";
import { toReceivedMessage } from "../../../client/message/received.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import type { DurableKey } from "../../../core/destination/durable-queue.ts";
import type { Message } from "../../../core/message/message.ts";
import type { CommitTable } from "../../../gateway/jms/committing/commit-table.ts";
import { aMessage } from "../../support/a-message.ts";
import { startCommitTables } from "./commit-table.ts";

const createTable = await startCommitTables();

/** One copy of a message. Every copy has the same id, except for a redrive's suffix. */
interface Copy {
  readonly from: string;
  readonly durable?: DurableKey;
  readonly config?: { readonly broker?: string; readonly network?: string };
  readonly fields?: Partial<Message>;
}

const queue = { from: "queue://orders" };
const durable = { clientID: "app", subscriptionName: "billing" };
const subscription = { from: "topic://orders", durable };
const redrive = { burial: "0123456789abcdef", id: "m.0123456789abcdef" } as Partial<Message>;

function deadLetter(burial: string): Copy {
  const properties = { dlqDeliveryFailureCause: { type: "string", value: "failed" } } as const;
  const originalDestination = toDestination(queue.from);
  return { from: "queue://ActiveMQ.DLQ", fields: { burial, originalDestination, properties } };
}

/** Commits the first copy. Returns whether a second gateway delivers the other, and its warnings. */
async function receiveAfterCommit(committed: Copy, next: Copy) {
  const table = await createTable();

  async function receive({ from, durable, config, fields }: Copy) {
    const gateway = await table.startGateway();
    Object.assign(gateway.config, config);
    const commitTable = gateway.service.broker.commitTable as CommitTable;
    const destination = toDestination(from);
    const message = {
      ...aMessage(),
      id: "m",
      timestamp: Date.now(),
      destination,
      ...fields,
    } as Message;
    const intake = { handle: async () => true, onUnhandled: () => {} };
    const verdict = await commitTable.skipCommitted(intake, durable)(toReceivedMessage(message, 1));
    return { commitTable, message, isDelivered: verdict === true, broker: gateway.broker };
  }

  const { commitTable, message } = await receive(committed);
  await commitTable.write([message], [], "connection");
  const { isDelivered, broker } = await receive(next);
  return { isDelivered, warnings: broker.problemCodes };
}

test.each<[string, Copy, Copy]>([
  ["a subscription's duplicate", subscription, subscription],
  ["a replay", queue, { ...queue, fields: { recovery: "replayed" } }],
  ["a redrive", subscription, { ...subscription, fields: redrive }],
  ["a queue's copy at another broker", queue, { ...queue, config: { broker: "b" } }],
])("a gateway deletes %s of a committed message, and warns", async (_, committed, next) => {
  expect(await receiveAfterCommit(committed, next)).toEqual({
    isDelivered: false,
    warnings: ["INPUT_REPEATED"],
  });
});

test.each<[string, Copy, Copy]>([
  ["another topic of the subscription", subscription, { ...subscription, from: "topic://other" }],
  [
    "another client's subscription",
    subscription,
    { ...subscription, durable: { ...durable, clientID: "other" } },
  ],
  [
    "a subscription that is not durable",
    subscription,
    { ...subscription, durable: { ...durable, transient: true } },
  ],
  [
    "that subscription at another broker",
    subscription,
    { ...subscription, config: { broker: "b" } },
  ],
  [
    "that subscription in another network",
    subscription,
    { ...subscription, config: { network: "other" } },
  ],
  ["an ordinary subscriber", subscription, { from: subscription.from }],
  ["a second failure's dead letter", deadLetter("first"), deadLetter("second")],
  ["the redrive of a committed dead letter", deadLetter("first"), { ...queue, fields: redrive }],
])("a commit leaves the copy for %s", async (_, committed, next) => {
  expect(await receiveAfterCommit(committed, next)).toEqual({ isDelivered: true, warnings: [] });
});
