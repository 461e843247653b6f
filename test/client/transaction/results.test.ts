import { describe, expect, expectTypeOf, onTestFinished, test, vi } from "vitest";
import { type TransactionContext, transact, transactional } from "../../../client/index.ts";
import { openOutbox } from "../../../client/transaction/outbox.ts";
import { toSendOptions } from "../../../client/transaction/output.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";

const put = { Put: { TableName: "seats", Item: { id: { S: "1A" } }, ConditionExpression: "free" } };
const ignore = () => {};

function setUp() {
  const failsCondition = vi.fn(() => false);
  const connection = createFakeConnection({ failsCondition });
  onTestFinished(() => connection.close());
  const { store } = openOutbox(connection, "once");
  const options = { table: "once", connection, id: "r-1" };
  const stored = { ...options, storeResult: true } as const;
  return { connection, failsCondition, store, commit: vi.spyOn(store, "commit"), options, stored };
}

describe("storeResult", () => {
  test("gives concurrent and later calls the value of the attempt that committed", async () => {
    const { connection, stored } = setUp();
    let attempts = 0;
    const call = () =>
      transact(async (tx) => {
        const attempt = ++attempts;
        tx.send("q", attempt);
        return { attempt };
      }, stored);
    const results = [...(await Promise.all([call(), call()])), await call()];
    expect(attempts).toBe(2);
    expect(results.filter(({ isNew }) => isNew)).toHaveLength(1);
    const value = { attempt: connection.sent[0]?.json() };
    expect(results).toMatchObject([{ value }, { value }, { value }]);
  });

  test.for([undefined, null, false, 0, "", "{", [1, "a"]].map((value) => ({ value })))(
    "keeps $value",
    async ({ value }) => {
      const { stored } = setUp();
      for (const returned of [value, "other"])
        expect((await transact(() => returned, stored)).value).toEqual(value);
    },
  );

  test("gives the first call the same JSON form as a repeat, and types it so", async () => {
    const { stored } = setUp();
    const { value } = await transact(async () => ({ at: [new Date(0)], seat: 1 }), stored);
    expectTypeOf(value).toEqualTypeOf<{ at: string[]; seat: number }>();
    expect(value).toEqual({ at: ["1970-01-01T00:00:00.000Z"], seat: 1 });
    value.seat = 2;
    expect((await transact(ignore, stored)).value).toMatchObject({ seat: 1 });
  });

  test("keeps a refusal's own value", async () => {
    const { stored, failsCondition } = setUp();
    failsCondition.mockReturnValueOnce(true);
    for (const isNew of [true, false]) {
      const result = await transact<{ seat: string }, { failed: readonly number[] }>((tx) => {
        tx.write(put);
        tx.onConditionFailed(async (_, failed) => ({ failed }));
        return { seat: "1A" };
      }, stored);
      expect(result).toMatchObject({ isNew, isRefused: true });
      expect(result.value).toEqual({ failed: [0] });
      if (!result.isRefused) expectTypeOf(result.value).toEqualTypeOf<{ seat: string }>();
    }
    // @ts-expect-error The refusal's type must be named, or `value` would have a wrong type.
    await transact((tx) => tx.onConditionFailed(() => "taken"), stored);
  });

  test("recognises its own commit after a lost response", async () => {
    const { stored, store, commit } = setUp();
    commit.mockImplementationOnce(async (...rest) => {
      await store.commit(...rest);
      throw new Error("timeout");
    });
    expect(await transact(() => 7, stored)).toMatchObject({ isNew: true, value: 7 });
  });

  test("commits nothing, and names the field, if the value is not JSON", async () => {
    const { stored, commit } = setUp();
    await expect(transact(() => ({ seats: [1n] }), stored)).rejects.toThrow("result.seats[0] is");
    expect(commit).not.toHaveBeenCalled();
  });

  test("stores and returns nothing without the option", async () => {
    const { options, commit } = setUp();
    expect(await transact(() => "secret", options)).not.toHaveProperty("value");
    expect(commit.mock.calls[0]?.[0].attempt).toMatch(/^[0-9a-f-]{36}$/);
  });
});

describe("fingerprint", () => {
  test.for<[unknown, unknown]>([
    ["a", "b"],
    ["", "a"],
    [Uint8Array.of(255), Uint8Array.of(254)],
    [{ a: { b: 1 } }, { a: { b: 2 } }],
    [
      [1, 2],
      [2, 1],
    ],
  ])("rejects a repeat of %j with %j", async ([first, second]) => {
    const { options } = setUp();
    const handler = vi.fn();
    await transact(handler, { ...options, fingerprint: first });
    await expect(transact(handler, { ...options, fingerprint: second })).rejects.toMatchObject({
      code: "FINGERPRINT_MISMATCH",
    });
    expect(handler).toHaveBeenCalledOnce();
  });

  test.for<[unknown, unknown]>([
    [
      { a: 1, b: { c: 2, d: 3 } },
      { b: { d: 3, c: 2 }, a: 1 },
    ],
    [undefined, "a"],
    ["a", undefined],
  ])("accepts a repeat of %j with %j", async ([first, second]) => {
    const { options } = setUp();
    await transact(ignore, { ...options, fingerprint: first });
    expect((await transact(ignore, { ...options, fingerprint: second })).isNew).toBe(false);
  });

  test("rejects the loser of two concurrent requests, also after a refusal", async () => {
    const { options, failsCondition } = setUp();
    failsCondition.mockReturnValue(true);
    const book = (tx: TransactionContext) => [tx.write(put), tx.onConditionFailed(ignore)];
    const calls = ["a", "b"].map((fingerprint) => transact(book, { ...options, fingerprint }));
    expect(await Promise.allSettled(calls)).toMatchObject([
      { value: { isNew: true, isRefused: true } },
      { reason: { code: "FINGERPRINT_MISMATCH" } },
    ]);
  });

  test("stores only a hash", async () => {
    const { options, commit } = setUp();
    await transact(ignore, { ...options, fingerprint: { card: "secret" } });
    expect(JSON.stringify(commit.mock.calls)).not.toContain("secret");
  });
});

describe("outputs", () => {
  test("have the ids that the handler got, in the order of its calls", async () => {
    const { connection } = setUp();
    const ids: string[] = [];
    const handler = transactional(
      (_, tx) => {
        ids.push(
          tx.sendAndGetId("q.fifo", "1"),
          tx.sendAndGetId("q.fifo", "2"),
          tx.publishAndGetId("t", "3"),
          tx.sendAndGetId("Queue://a,topic://b", "4", { deduplicationId: "mine" }),
          tx.sendAndGetId("q", "5", { delayMs: 60_000 }),
        );
      },
      { table: "once", connection },
    );
    await connection.consume("in", handler);
    await connection.deliver("in", { body: "" });
    expect(connection.sent.map(({ text }) => text)).toEqual([..."12345"]);
    expect(connection.sent.map(({ id }) => id)).toEqual(ids);
  });

  test("of concurrent sends are listed in the order of the calls", async () => {
    const { connection } = setUp();
    const names = ["q.fifo", "q.fifo", "q", "q.fifo", "q"];
    const ids = await Promise.all(
      names.flatMap((name) => [connection.publish(name, "m"), connection.send(name, "m")]),
    );
    expect(connection.sent.map(({ id }) => id)).toEqual(ids);
  });
});

test.for([1, false])("says that the key later is reserved, given %j", async (later) => {
  const { stored, commit } = setUp();
  await expect(transact(() => ({ later }), stored)).rejects.toMatchObject({
    code: "INVALID_RESULT",
    message: expect.stringContaining('the key "later" is reserved'),
  });
  expect(commit).not.toHaveBeenCalled();
});

test("commits every call without an id, and returns its own value", async () => {
  const options = { ...setUp().stored, id: undefined, fingerprint: "same" };
  for (const value of [1, 2])
    expect(await transact(() => value, options)).toMatchObject({ isNew: true, value });
});

test("refuses a misspelt option", async () => {
  const { options } = setUp();
  await expect(transact(ignore, { ...options, storeResults: true } as never)).rejects.toThrow(
    'unknown transact option "storeResults": did you mean "storeResult"?',
  );
});

test("commits nothing if an output has an unknown option", async () => {
  const { connection, options } = setUp();
  const committing = transact((tx) => {
    tx.write({ Put: { TableName: "orders", Item: { id: { S: "o-1" } } } });
    tx.send("a", "m", { delaySeconds: 60 } as never);
  }, options);
  await expect(committing).rejects.toThrow('"delaySeconds"');
  expect([connection.writes, connection.sent]).toEqual([[], []]);
});

test("sends an output that an earlier release stored with an unknown option", async () => {
  const { connection } = setUp();
  const options = { type: "invoice", delaySeconds: 60 };
  const output = { destination: "queue://a", body: { text: "m" }, properties: {}, options };
  await connection.send("a", "m", toSendOptions({ ...output, createdAt: 0 }));
  expect(connection.sent).toMatchObject([{ type: "invoice" }]);
});
