// Programs written against 0.5 and later. `tsc` checks their types, and the tests run them.
import { expect, expectTypeOf, onTestFinished, test, vi } from "vitest";
import * as z from "zod";
import type { Commit, CommitStore } from "../../client/connection/commit-store.ts";
import { exposeHost, getHost } from "../../client/connection/transaction-host.ts";
import {
  type Client,
  createHandler,
  defineQueue,
  type Message,
  type RefusalHandler,
  type TransactionalOptions,
  type TransactionContext,
  type TransactionHandler,
  type TransactOptions,
  type TransactResult,
  transact,
  transactional,
} from "../../client/index.ts";
import { createFakeConnection } from "../../local/fake/connection.ts";

/** Its store keeps only the fields that version 0.6 knows, as that version's sweeps do. */
function setUp() {
  const rows = new Map<string, Commit>();
  const put = ({ key, pending, topic, attempt, isRefused }: Commit) =>
    void rows.set(key, JSON.parse(JSON.stringify({ key, pending, topic, attempt, isRefused })));
  const store: CommitStore = {
    read: async (key) => rows.get(key),
    commit: async (commit) => put(commit),
    markSent: async ({ pending: _sent, ...commit }) => put(commit),
    listPending: async () => [],
  };
  const fake = createFakeConnection({});
  onTestFinished(() => fake.close());
  const connection = { ...fake, ...exposeHost({ ...getHost(fake), createStore: () => store }) };
  return { rows, connection, options: { table: "once", connection } };
}

test("a handler returns a send, which has no value", async () => {
  const { connection, options } = setUp();
  const returned: unknown[] = [];
  const decline: RefusalHandler = (tx): void => tx.send("declines", "m");
  await transact((tx): void => tx.send("q", "1"), options);
  await transact(async (tx): Promise<void> => tx.publish("t", "2"), options);
  await transact((tx) => tx.onConditionFailed(decline), options);
  await transact((tx) => tx.onConditionFailed((refusal): void => refusal.send("q", "m")), options);
  await transact((tx) => returned.push(tx.send("q", "3"), tx.publish("t", "4")), options);
  await connection.consume(
    "in",
    transactional(async (_, tx): Promise<void> => tx.send("q", "5"), options),
  );
  await connection.deliver("in", { body: "" });
  expect(returned).toEqual([undefined, undefined]);
  expect(connection.sent.map(({ text }) => text)).toEqual([..."12345"]);
});

test("a unit test implements the transaction that it passes to a handler", async () => {
  const { connection, options } = setUp();
  const send = vi.fn<() => void>();
  const own: TransactionContext = { write() {}, send, publish() {} };
  const builder: TransactionContext = { ...own, send, publish() {}, onConditionFailed() {} };
  const pay: TransactionHandler<unknown> = (_, tx) => tx.send("q", "m");
  const order = (tx: TransactionContext): void => tx.send("q", "m");
  pay({}, own);
  order(builder);
  expect(send).toHaveBeenCalledTimes(2);
  await transact(order, options);
  await connection.consume("in", transactional(pay, options));
  await connection.deliver("in", { body: "" });
  expect(connection.sent).toHaveLength(2);
});

test("a handler declares its typed message, and options can require their connection", async () => {
  const { connection } = setUp();
  const options: TransactionalOptions & { connection: Client } = { table: "once", connection };
  const orders = defineQueue("orders", z.object({ id: z.string() }));
  const pay = transactional(
    (message: Message<{ id: string }>, tx) => tx.send("paid", message.data.id),
    options,
  );
  expectTypeOf(pay).parameter(0).toEqualTypeOf<Message<{ id: string }>>();
  expectTypeOf(() => createHandler(orders, pay)).returns.toBeFunction();
  await options.connection.consume(orders, pay);
  await connection.deliver("orders", { body: '{"id":"o-1"}' });
  expect(connection.sent).toMatchObject([{ text: "o-1" }]);
});

test("a wrapper keeps the types and the three fields of the result", async () => {
  const options: TransactOptions = setUp().options;
  const wrap = (...call: Parameters<typeof transact>) => transact(...call);
  expectTypeOf<ReturnType<typeof transact>>().toEqualTypeOf<Promise<TransactResult>>();
  const expected: TransactResult = { isNew: true, isRefused: false, hasPendingOutputs: false };
  expect(await wrap(() => new Map([[1n, Symbol()]]), options)).toStrictEqual(expected);
});

test("a store of 0.6 keeps a result and a fingerprint, in this format", async () => {
  const { rows, options } = setUp();
  const call = (seat: string, fingerprint: object) =>
    transact((tx) => [tx.send("q", "m"), { seat }][1], {
      ...options,
      id: "r-1",
      storeResult: true,
      fingerprint,
    });
  await call("1A", { b: 2, a: 1 });
  expect([...rows.values()].map(({ attempt = "" }) => JSON.parse(attempt))).toEqual([
    {
      attempt: expect.any(String),
      fingerprint: "ae1f3d18005d90996846b8e458844a0d58ae1f4964c84fbcba5bfe37fa1d0538",
      result: { value: { seat: "1A" } },
    },
  ]);
  expect((await call("2A", { a: 1, b: 2 })).value).toEqual({ seat: "1A" });
  await expect(call("2A", {})).rejects.toMatchObject({ code: "FINGERPRINT_MISMATCH" });
});
