import { GetItemCommand, ScanCommand } from "@aws-sdk/client-dynamodb";
import { expect } from "vitest";
import type { Client, Message } from "../../../../client/index.ts";
import { createOnceTable, createTable } from "../../../../local/tables.ts";
import { importFrom } from "../checkout.ts";
import { collectInto, type Inbox, waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import { type Broker, physicalName, regions } from "../queues.ts";
import {
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
  upgradeBrokers,
} from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const commits = physicalName("us", "app-commits");
const totals = physicalName("us", "app-totals");
const properties = { size: 9_007_199_254_740_993n, ratio: Number.NaN };

/**
 * Leaves the rows of `transactional`: commits for a queue and a topic whose outputs were sent, and
 * two with pending outputs. The workers are at `us`. The first runs the code of `us` and the second
 * that of `eu`, so a mixed network tests both orders.
 */
export const transactionScenario: Scenario = {
  name: "transactions",
  claim: "a committed message does not commit again, and its pending outputs are sent",
  configuration: configurePair({
    queues: ["payments", "invoices", "ledger.fifo"],
    topics: ["refunds"],
  }),
  async prepare(network) {
    const { dynamodb } = network.clients("us");
    await createOnceTable(dynamodb, commits);
    await createTable(dynamodb, { name: totals, partitionKey: "id" });
  },
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  const { messages, handle, close } = await receiveInputs(network, "us", [
    "sent",
    "redelivered",
    "abandoned",
  ]);
  const isPending = ({ text }: Message) => text === "redelivered" || text === "abandoned";
  for (const message of messages) if (!isPending(message)) await handle(message);
  network.failingQueues.set(/us-sys-ingress/, "rejected");
  // Only the rows matter here. Versions differ in how they report the failed sends.
  await Promise.allSettled(messages.filter(isPending).map(handle));
  network.failingQueues.clear();
  await close();
  expect(await countRows(network)).toEqual({ commits: 4, pending: 2, writes: 4 });
  return {};
}

async function finish(network: SteppedNetwork): Promise<void> {
  await upgradeBrokers(network);
  const { messages, handle, close } = await receiveInputs(network, "eu", [
    "sent",
    "redelivered",
    "new",
  ]);
  for (const message of messages) await handle(message);
  await close();
  expect(await countRows(network)).toEqual({ commits: 5, pending: 1, writes: 5 });
  await runOutboxSend(network);
  expect(await countRows(network)).toEqual({ commits: 5, pending: 0, writes: 5 });

  const { inbox } = await startConsumers(network, "us", ["invoices", "ledger.fifo"]);
  await network.runFor(4);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  const texts = ["abandoned", "new", "redelivered", "refund", "sent"];
  expect(listTexts(inbox).invoices).toEqual(texts);
  expect(inbox.invoices).toMatchObject(texts.map(() => ({ properties, type: "invoice" })));
  const entries = inbox["ledger.fifo"]?.map(({ bytes = [] }) => Buffer.from(bytes).toString());
  expect(entries?.sort()).toEqual(texts);
}

/**
 * Sends the payments and a refund at `source`, and receives them at `us` with that broker's client.
 * Each broker accepts a deduplication id once, so the second source's messages are duplicates.
 */
async function receiveInputs(network: SteppedNetwork, source: Broker, payments: readonly string[]) {
  const checkout = network.checkoutOf(source);
  const worker = await network.connect("us", { checkout, onProblem: () => {} });
  const inbox: Inbox = {};
  const consumers = [
    await network.runDuring(worker.consume("payments", collectInto(inbox, "payments"))),
    await network.runDuring(worker.subscribe("refunds", collectInto(inbox, "refunds"))),
  ];
  await network.runFor(4);
  const producer = await network.connect(source);
  for (const text of payments) await producer.send("payments", text, { deduplicationId: text });
  await producer.publish("refunds", "refund", { deduplicationId: "refund" });
  expect(await waitForEmptyQueues(network, / q-(invoices|ledger)/)).toEqual([]);
  expect(listTexts(inbox)).toEqual({ payments: payments.toSorted(), refunds: ["refund"] });
  for (const consumer of consumers) await network.runDuring(consumer.close());
  return {
    messages: Object.values(inbox).flat() as Message[],
    handle: await createHandler(checkout, worker),
    close: () => network.runDuring(worker.close()),
  };
}

async function createHandler(checkout: string, connection: Client) {
  const { transactional } = await importFrom(checkout, "client/index.ts");
  return (message: Message) => {
    const scope = message.destination.startsWith("topic:") ? { scope: "billing" } : {};
    const handler = transactional(
      ({ text = "" }, tx) => {
        tx.write({
          Update: {
            TableName: totals,
            Key: { id: { S: "total" } },
            UpdateExpression: "ADD writes :one",
            ExpressionAttributeValues: { ":one": { N: "1" } },
          },
        });
        tx.send("invoices", text, { properties, type: "invoice", timeToLive: 86_400_000 });
        tx.send("ledger.fifo", Buffer.from(text), { groupId: text });
      },
      { table: commits, connection, ...scope },
    );
    return handler(message);
  };
}

async function runOutboxSend(network: SteppedNetwork): Promise<void> {
  const { runCli } = await importFrom(network.checkoutOf("eu"), "cli/program.ts");
  // The network restores the variables when it stops.
  Object.assign(process.env, network.environment("us"));
  const broker = ["--network", "compat", "--broker", "us", "--region", regions.us];
  expect(await runCli(["outbox", "send", "--table", commits, ...broker])).toBe(0);
}

async function countRows(network: SteppedNetwork): Promise<Record<string, number>> {
  const { dynamodb } = network.clients("us");
  const { Items = [] } = await dynamodb.send(new ScanCommand({ TableName: commits }));
  const total = new GetItemCommand({ TableName: totals, Key: { id: { S: "total" } } });
  return {
    commits: Items.length,
    pending: Items.filter(({ outbox }) => outbox).length,
    writes: Number((await dynamodb.send(total)).Item?.writes?.N),
  };
}
