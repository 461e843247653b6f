import { randomUUID } from "node:crypto";
import {
  type DynamoDBClient,
  paginateScan,
  type TransactionCanceledException,
  type TransactWriteItem,
  TransactWriteItemsCommand,
} from "@aws-sdk/client-dynamodb";
import { expect } from "vitest";
import { createTable } from "../../../local/tables.ts";

/** A new table of accounts, with builders for the actions on it. */
export async function createAccounts(dynamo: DynamoDBClient, TableName: string = randomUUID()) {
  await createTable(dynamo, { name: TableName, partitionKey: "id" });
  const at = (id: string) => ({ TableName, Key: { id: { S: id } } });
  const accounts = {
    TableName,
    at,
    put: (id: string, balance: number, note = "") => ({
      Put: { TableName, Item: { id: { S: id }, balance: { N: `${balance}` }, note: { S: note } } },
    }),
    add: (id: string, amount: number) => ({
      Update: {
        ...at(id),
        UpdateExpression: "SET balance = balance + :amount",
        ExpressionAttributeValues: { ":amount": { N: `${amount}` } },
      },
    }),
    write: (TransactItems: TransactWriteItem[], ClientRequestToken?: string) =>
      dynamo.send(new TransactWriteItemsCommand({ TransactItems, ClientRequestToken })),
    async readBalances() {
      const balances: Record<string, number> = {};
      for await (const { Items = [] } of paginateScan({ client: dynamo }, { TableName }))
        for (const { id, balance } of Items) balances[`${id?.S}`] = Number(balance?.N);
      return balances;
    },
  };
  await accounts.write([accounts.put("a", 10), accounts.put("b", 20)]);
  return accounts;
}

interface TransactionCase {
  readonly title: string;
  readonly run: (accounts: Awaited<ReturnType<typeof createAccounts>>) => Promise<unknown>;
  readonly error?: string;
  readonly reasons?: readonly object[];
  /** @default the opening balances */
  readonly balances?: Readonly<Record<string, number>>;
}

export async function checkCase(dynamo: DynamoDBClient, expected: TransactionCase): Promise<void> {
  const accounts = await createAccounts(dynamo);
  const error = await expected.run(accounts).then(
    () => undefined,
    (error: TransactionCanceledException) => error,
  );
  expect(error?.name).toBe(expected.reasons ? "TransactionCanceledException" : expected.error);
  expect(error?.CancellationReasons).toEqual(expected.reasons);
  expect(await accounts.readBalances()).toEqual(expected.balances ?? { a: 10, b: 20 });
}

const exists = { ConditionExpression: "attribute_exists(id)" };
const isNew = { ConditionExpression: "attribute_not_exists(id)" };
const none = { Code: "None" };
const failed = { Code: "ConditionalCheckFailed", Message: "The conditional request failed" };
const invalid = "ValidationException";
const listIds = (length: number) => Array.from({ length }, (_, index) => `new-${index}`);

export const transactionCases: readonly TransactionCase[] = [
  {
    title: "applies a put, an update and a deletion",
    run: ({ write, put, add, at }) => write([put("c", 1), add("a", 5), { Delete: at("b") }]),
    balances: { a: 15, c: 1 },
  },
  {
    title: "leaves checked items unchanged",
    run: ({ write, add, at }) =>
      write([
        add("a", 1),
        { ConditionCheck: { ...at("b"), ...exists } },
        { ConditionCheck: { ...at("c"), ...isNew } },
      ]),
    balances: { a: 11, b: 20 },
  },
  {
    title: "writes nothing if the last condition fails",
    run: ({ write, put, add, at }) =>
      write([
        put("c", 1),
        add("a", 5),
        { Delete: at("b") },
        { ConditionCheck: { ...at("d"), ...exists } },
      ]),
    reasons: [none, none, none, failed],
  },
  {
    title: "reports every failed condition, in order",
    run: ({ write, put, add, at }) =>
      write([
        { Put: { ...put("a", 1).Put, ...isNew } },
        put("c", 1),
        { Update: { ...add("b", 1).Update, ...isNew } },
        { Delete: { ...at("d"), ...exists } },
      ]),
    reasons: [failed, none, failed, failed],
  },
  {
    title: "returns the item that failed a condition, on request",
    run: ({ write, put }) =>
      write([
        { Put: { ...put("a", 1).Put, ...isNew, ReturnValuesOnConditionCheckFailure: "ALL_OLD" } },
      ]),
    reasons: [{ ...failed, Item: { id: { S: "a" }, balance: { N: "10" }, note: { S: "" } } }],
  },
  {
    title: "cancels an update that does not suit the stored item",
    run: ({ write, add }) => write([add("a", 1), add("missing", 1)]),
    reasons: [none, { Code: "ValidationError", Message: expect.stringContaining("not exist") }],
  },
  {
    title: "accepts 100 actions",
    run: ({ write, add, at }) =>
      write([add("a", 1), ...listIds(99).map((id) => ({ Delete: at(id) }))]),
    balances: { a: 11, b: 20 },
  },
  {
    title: "refuses 101 actions",
    run: ({ write, put }) => write(listIds(101).map((id) => put(id, 1))),
    error: invalid,
  },
  { title: "refuses no actions", run: ({ write }) => write([]), error: invalid },
  {
    title: "refuses two actions on one item",
    run: ({ write, put, add }) => write([put("a", 1), add("a", 1)]),
    error: invalid,
  },
  {
    title: "refuses a malformed expression",
    run: ({ write, add, at }) =>
      write([add("a", 1), { Update: { ...at("b"), UpdateExpression: "SET balance = :x" } }]),
    error: invalid,
  },
  {
    title: "refuses an item above 400 KB",
    run: ({ write, put, add }) => write([add("a", 1), put("c", 1, "x".repeat(400 * 1024))]),
    error: invalid,
  },
  {
    title: "refuses more than 4 MB",
    run: ({ write, put }) => write(listIds(11).map((id) => put(id, 1, "x".repeat(390 * 1024)))),
    error: invalid,
  },
  {
    title: "cancels a key of the wrong type",
    run: ({ write, add, TableName }) =>
      write([add("a", 1), { Delete: { TableName, Key: { id: { N: "1" } } } }]),
    reasons: [none, { Code: "ValidationError", Message: expect.stringContaining("schema") }],
  },
  {
    title: "refuses a missing table",
    run: ({ write, add, at }) =>
      write([add("a", 1), { Delete: { ...at("b"), TableName: "missing" } }]),
    error: "ResourceNotFoundException",
  },
  {
    title: "applies a repeated token once",
    async run({ write, add }) {
      await write([add("a", 1)], "repeated");
      await write([add("a", 1)], "repeated");
    },
    balances: { a: 11, b: 20 },
  },
  {
    title: "refuses a token that another request has used",
    async run({ write, add }) {
      await write([add("a", 1)], "reused");
      await write([add("b", 1)], "reused");
    },
    error: "IdempotentParameterMismatchException",
    balances: { a: 11, b: 20 },
  },
  {
    title: "does not take a cancelled request's token for a commit",
    async run({ write, at }) {
      const actions = [{ Delete: { ...at("a"), ...isNew } }];
      await expect(write(actions, "cancelled")).rejects.toThrow("ConditionalCheckFailed");
      await write(actions, "cancelled");
    },
    reasons: [failed],
  },
  {
    title: "commits one of several concurrent claims",
    run: ({ write, put, add }) =>
      Promise.allSettled(
        listIds(8).map(() => write([add("a", 1), { Put: { ...put("c", 0).Put, ...isNew } }])),
      ),
    balances: { a: 11, b: 20, c: 0 },
  },
];
