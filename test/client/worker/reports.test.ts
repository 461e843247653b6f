import { expect, onTestFinished, test } from "vitest";
import type { BatchHandler } from "../../../client/index.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";

function open() {
  const connection = createFakeConnection({});
  onTestFinished(() => connection.close());
  return connection;
}

test.for([20_000, { timeoutMs: 20_000 }])(
  "refuses close(%o), which would set no deadline",
  async (options) => {
    const connection = open();
    await expect(connection.close(options as never)).rejects.toThrow(/timeout\b/);
  },
);

test.for([
  "SIGTERM",
  0,
  1,
  null,
  new Event("abort"),
  Object.assign(new Error("closed"), { code: "EPIPE" }),
])("ignores the argument %s, which close gets as a listener", async (argument) => {
  const connection = open();
  await connection.close(argument as never);
  expect(connection.problems).toEqual([]);
});

test("lists the batch options when consumeBatch gets an unknown one", async () => {
  const connection = open();
  await expect(connection.consumeBatch("a", () => {}, { batchSize: 5 } as object)).rejects.toThrow(
    /"batchSize".*maxMessages/,
  );
});

test.for<[string, BatchHandler]>([
  ["throws", ({ length }) => length > 1 && Promise.reject(new Error("too many"))],
  ["returns failed messages", (failed) => ({ failed })],
])("names the queue when a batch handler %s", async ([, handler]) => {
  const connection = open();
  await connection.consumeBatch("clicks", handler);
  await connection.deliver("clicks", [{ body: 1 }, { body: 2 }]);
  expect(connection.problems).toMatchObject([
    { message: expect.stringContaining("queue://clicks") },
  ]);
});
