import { randomUUID } from "node:crypto";
import { DynamoDB, type TransactWriteItem } from "@aws-sdk/client-dynamodb";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { Commit, CommitStore } from "../../../client/connection/commit-store.ts";
import { exposeHost, getHost } from "../../../client/connection/transaction-host.ts";
import { type SpanMqMessage, transact, transactional } from "../../../client/index.ts";
import { createDynamoCommitStore } from "../../../client/transaction/dynamo-store.ts";
import { createDynamoServer } from "../../../local/dynamodb/server.ts";
import { createMemoryCommitStore } from "../../../local/fake/commit-store.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";
import { close, listen } from "../../../local/http/listen.ts";
import { createOnceTable, createTable } from "../../../local/tables.ts";

interface Subject {
  readonly store: CommitStore;
  /** A write that adds one to the count. */
  readonly increment: TransactWriteItem;
  readCount(): Promise<number>;
}

const server = createDynamoServer();
const endpoint = await listen(server, 0);
const credentials = { accessKeyId: "test", secretAccessKey: "test" };
const dynamo = new DynamoDB({ endpoint, region: "us-east-1", credentials });
const env = {
  AWS_REGION: "us-east-1",
  AWS_ACCESS_KEY_ID: "test",
  AWS_SECRET_ACCESS_KEY: "test",
  AWS_ENDPOINT_URL: endpoint,
};
await createTable(dynamo, { name: "counts", partitionKey: "id" });
afterAll(() => close(server));

function createIncrement() {
  const item = { TableName: "counts", Key: { id: { S: randomUUID() } } };
  const values = { ":one": { N: "1" } };
  const Update = { ...item, UpdateExpression: "ADD n :one", ExpressionAttributeValues: values };
  return { item, increment: { Update } };
}

async function openMemory(): Promise<Subject> {
  let count = 0;
  const store = createMemoryCommitStore((writes) => {
    count += writes.length;
  });
  return { store, increment: createIncrement().increment, readCount: async () => count };
}

async function openDynamo(): Promise<Subject> {
  const table = randomUUID();
  await createOnceTable(dynamo, table);
  const { item, increment } = createIncrement();
  // A page of the index holds 1 MB. This limit gives a few rows several pages.
  const { send } = Object.getPrototypeOf(DynamoDB.prototype);
  const spy = vi
    .spyOn(Object.getPrototypeOf(DynamoDB.prototype), "send")
    .mockImplementation(function (this: unknown, command: unknown) {
      const { input } = command as { input: { IndexName?: string; Limit?: number } };
      if (input.IndexName) input.Limit = 2;
      return send.call(this, command);
    });
  onTestFinished(() => spy.mockRestore());
  return {
    store: createDynamoCommitStore({ awsOptions: { env } } as never, table),
    increment,
    readCount: async () => Number((await dynamo.getItem(item)).Item?.n?.N ?? 0),
  };
}

function aPendingCommit(key: string, committedAt: number): Commit {
  const source = { network: "n", broker: "b", scope: "s", messageId: key };
  return { key, pending: { ...source, committedAt, outputs: [] } };
}

function connectTo(store: CommitStore) {
  const fake = createFakeConnection({});
  onTestFinished(() => fake.close());
  const connection = { ...fake, ...exposeHost({ ...getHost(fake), createStore: () => store }) };
  return { table: "once", connection };
}

/** Returns a function that waits until it has been called `count` times. */
function createBarrier(count: number): () => Promise<void> {
  const all = Promise.withResolvers<void>();
  let arrived = 0;
  return () => {
    if (++arrived === count) all.resolve();
    return all.promise;
  };
}

describe.for([
  ["memory", openMemory],
  ["DynamoDB", openDynamo],
] as const)("the %s store", ([, open]) => {
  test("refuses a second commit of a key, with its writes", async () => {
    const { store, increment, readCount } = await open();
    await store.commit({ key: "k", attempt: "first" }, [increment]);
    await expect(store.commit({ key: "k", attempt: "second" }, [increment])).rejects.toThrow();
    expect(await store.read("k")).toEqual({ key: "k", attempt: "first" });
    expect(await store.read("other")).toBeUndefined();
    expect(await readCount()).toBe(1);
  });

  test("keeps all but the outputs of a commit that is marked as sent", async () => {
    const { store } = await open();
    const details = { key: "k", topic: "topic://a", attempt: "1", isRefused: true } as const;
    const commit = { ...aPendingCommit("k", 1), ...details };
    await store.commit(commit, []);
    expect(await store.read("k")).toEqual(commit);
    await store.markSent(commit);
    expect(await store.read("k")).toEqual(details);
    expect(await store.listPending(1)).toEqual([]);
  });

  test("lists every pending commit up to a time, oldest first", async () => {
    const { store } = await open();
    for (const time of [3, 6, 1, 5, 2, 4]) await store.commit(aPendingCommit(`k${time}`, time), []);
    expect(await store.listPending(5)).toEqual(["k1", "k2", "k3", "k4", "k5"]);
  });

  test("commits five concurrent deliveries of a message once", async () => {
    const { store, increment, readCount } = await open();
    const options = connectTo(store);
    const waitForAll = createBarrier(5);
    const handler = transactional<SpanMqMessage>(async (_, tx) => {
      tx.write(increment);
      tx.send("invoices", randomUUID());
      await waitForAll();
    }, options);
    const message = { id: "m1", destination: "queue://payments" } as SpanMqMessage;
    await Promise.all(Array.from({ length: 5 }, () => handler(message)));
    expect(await readCount()).toBe(1);
    expect(new Set(options.connection.sent.map(({ text }) => text)).size).toBe(1);
  });

  test("tells exactly one of five concurrent calls that it is new", async () => {
    const { store, increment, readCount } = await open();
    const options = { ...connectTo(store), id: "o-1" };
    const waitForAll = createBarrier(5);
    const call = () => transact((tx) => waitForAll().then(() => tx.write(increment)), options);
    const results = await Promise.all(Array.from({ length: 5 }, call));
    expect(results.filter(({ isNew }) => isNew)).toHaveLength(1);
    expect(await readCount()).toBe(1);
  });

  test("commits once for each topic of a composite, also concurrently", async () => {
    const { store, increment, readCount } = await open();
    const waitForAll = createBarrier(6);
    const handler = transactional<SpanMqMessage>(
      (_, tx) => waitForAll().then(() => tx.write(increment)),
      {
        ...connectTo(store),
        scope: "audit",
      },
    );
    const deliverAll = () =>
      Promise.all(
        [..."abcabc"].map((name) =>
          handler({ id: "m1", destination: `topic://u.${name}` } as SpanMqMessage),
        ),
      );
    await deliverAll();
    await deliverAll();
    expect(await readCount()).toBe(3);
  });
});

test("DynamoDB commits the alternative of the write whose condition failed", async () => {
  const { store, increment, readCount } = await openDynamo();
  const { Update } = createIncrement().increment;
  const result = await transact((tx) => {
    tx.write(createIncrement().increment);
    tx.write({ Update: { ...Update, ConditionExpression: "attribute_exists(id)" } });
    tx.onConditionFailed((refusal, failedWrites) => {
      expect(failedWrites).toEqual([1]);
      refusal.write(increment);
    });
  }, connectTo(store));
  expect(result).toMatchObject({ isNew: true, isRefused: true });
  expect(await readCount()).toBe(1);
});
