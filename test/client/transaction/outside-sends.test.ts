import { expect, test, vi } from "vitest";
import {
  cancelScheduled,
  createHandler,
  publish,
  reply,
  request,
  send,
  transact,
  transactional,
} from "../../../client/index.ts";
import { createFakeConnection, createQueueEvent, invokeHandler } from "../../../local/index.ts";

const options = { table: "once" };
const event = () => createQueueEvent("payments", [{ body: "1" }, { body: "2" }]);

async function invoke(handler: Parameters<typeof invokeHandler>[0]) {
  const connection = await createFakeConnection({ onProblem() {} });
  const { sent } = await invokeHandler(handler, event(), { connection });
  return { sentCount: sent.length, problems: connection.problems };
}

const received = { id: "r-1", replyTo: "queue://invoices" };

test.for<[string, () => unknown]>([
  ["send", () => send("invoices", "i-1")],
  ["publish", () => publish("invoices", "i-1")],
  ["reply", () => reply(received, "i-1")],
  ["send without await", () => void send("invoices", "i-1")],
  ["send with catch", () => send("invoices", "i-1").catch(() => {})],
])("the imported %s fails a transaction, which sends nothing", async ([, submit]) => {
  const pay = transactional(async (_, tx) => {
    tx.send("receipts", "r-1");
    await Promise.resolve();
    await submit();
  }, options);
  const onProblem = vi.fn();
  const { sent, retried } = await invokeHandler(createHandler(pay, { onProblem }), event());
  expect([sent, retried.length]).toEqual([[], 2]);
  expect(onProblem.mock.lastCall?.[0].cause).toMatchObject({
    code: "SEND_OUTSIDE_TRANSACTION",
    message: expect.stringMatching(/invoices.*tx\.send/),
  });
});

test.for<[string, () => Promise<unknown>, string]>([
  ["request", () => request("quotes", "q-1"), "before the transaction"],
  ["cancelScheduled", () => cancelScheduled("timeouts", crypto.randomUUID()), "after the commit"],
])("the imported %s fails a transaction, even if it is caught", async ([name, call, advice]) => {
  const connection = await createFakeConnection({ onRequest: () => "reply" });
  const handler = () => transact(() => call().catch(() => {}), options);
  await expect(invokeHandler(handler, {}, { connection })).rejects.toMatchObject({
    code: "SEND_OUTSIDE_TRANSACTION",
    message: expect.stringMatching(`imported ${name} .*${advice}`),
  });
  expect([connection.sent, connection.cancelled]).toEqual([[], []]);
});

test("transact throws the refusal", async () => {
  const handler = () => transact(() => send("invoices", "i-1"), options);
  await expect(invokeHandler(handler, {})).rejects.toMatchObject({
    code: "SEND_OUTSIDE_TRANSACTION",
  });
});

test("a connection's send goes out, although nothing commits", async () => {
  const connection = await createFakeConnection();
  const error = new Error("the balance is too low");
  const attempt = () => connection.send("attempts", "a-1").then(() => Promise.reject(error));
  await expect(transact(attempt, { ...options, connection })).rejects.toBe(error);
  expect(connection.sent).toHaveLength(1);
});

test("refuses no send through tx, beside the function or after it", async () => {
  async function handler() {
    const [started, resumed, ended] = [
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
    ];
    let lateSend: Promise<string> | undefined;
    const committed = transact((tx) => {
      tx.send("invoices", "inside");
      lateSend = ended.promise.then(() => send("invoices", "after"));
      started.resolve();
      return resumed.promise;
    }, options);
    await started.promise;
    await send("invoices", "beside");
    resumed.resolve();
    await committed;
    ended.resolve();
    await lateSend;
  }
  expect(await invoke(handler)).toEqual({ sentCount: 3, problems: [] });
});
