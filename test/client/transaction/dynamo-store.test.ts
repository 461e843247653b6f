import { DynamoDBClient, type TransactWriteItem } from "@aws-sdk/client-dynamodb";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { Row } from "../../../aws/dynamodb/rows.ts";
import { createConnection } from "../../../client/connection/connection.ts";
import {
  connect,
  type SpanMqMessage,
  type TransactionContext,
  transactional,
} from "../../../client/index.ts";
import { createGatewayOutput } from "../../../client/transaction/gateway-output.ts";
import { openOutbox } from "../../../client/transaction/outbox.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { decodeSent } from "../decode-sent.ts";
import { FakeBroker } from "../fake-broker.ts";
import { startStubAws, stubBroker } from "../stub-aws.ts";

interface Input {
  readonly TransactItems?: TransactWriteItem[];
  readonly IndexName?: string;
  readonly Item?: Row;
}

const message = { id: "m1", destination: "queue://payments" } as SpanMqMessage;
const env = {
  AWS_REGION: "eu-west-1",
  AWS_ACCESS_KEY_ID: "test",
  AWS_SECRET_ACCESS_KEY: "test",
  AWS_ENDPOINT_URL: "http://127.0.0.1:1",
};
const now = Date.UTC(2030, 0);

function pay(tx: TransactionContext): void {
  tx.write({ Delete: { TableName: "bills", Key: { id: { S: "a" } }, ConditionExpression: "c" } });
  tx.send("invoices", "invoice");
}

function cancelled(...codes: string[]): Error {
  return Object.assign(new Error("cancelled"), {
    CancellationReasons: codes.map((Code) => ({ Code })),
  });
}

function named(name: string): Error {
  return Object.assign(new Error(name), { name });
}

/** A real connection, and a scripted table with room for one row. */
function setUp(run = pay) {
  vi.useFakeTimers({ now, toFake: ["Date", "setInterval", "clearInterval"] });
  const table = {
    row: undefined as Row | undefined,
    beforeCommit: vi.fn(),
    afterCommit: vi.fn(),
    onScan: vi.fn(),
  };
  async function answer({ input }: { readonly input: Input }): Promise<object> {
    if (input.IndexName) table.onScan();
    if (input.Item) table.row = input.Item;
    if (input.TransactItems) {
      await table.beforeCommit();
      table.row = input.TransactItems.at(-1)?.Put?.Item;
      await table.afterCommit();
    }
    return { Item: table.row, Items: table.row?.pendingSince ? [table.row] : [] };
  }
  const spy = vi.spyOn(DynamoDBClient.prototype, "send").mockImplementation(answer as never);
  onTestFinished(() => {
    spy.mockRestore();
    vi.useRealTimers();
  });
  const broker = new FakeBroker();
  const context = { ...broker.context, awsOptions: { env }, disconnected: broker.shutdown.signal };
  const connection = createConnection(context);
  const handler = transactional<SpanMqMessage>((_, tx) => run(tx), { table: "once", connection });
  const handle = () => handler(message);
  async function leavePending(): Promise<void> {
    vi.spyOn(connection, "send").mockRejectedValueOnce(new Error("throttled"));
    await expect(handle()).rejects.toMatchObject({ code: "OUTPUTS_PENDING" });
  }
  return { table, broker, connection, handle, leavePending };
}

test.for<[string, Error, string]>([
  ["a failed condition", cancelled("ConditionalCheckFailed", "None"), "CONDITION_FAILED"],
  ["an item that grows too large", cancelled("ValidationError", "None"), "TRANSACTION_REFUSED"],
  ["an invalid request", named("ValidationException"), "TRANSACTION_REFUSED"],
  ["a denial", named("AccessDeniedException"), "STORE_UNAVAILABLE"],
  ["a timeout", named("TimeoutError"), "STORE_UNAVAILABLE"],
])("fails and sends nothing after %s", async ([, error, code]) => {
  const { table, broker, handle } = setUp();
  table.beforeCommit.mockRejectedValue(error);
  await expect(handle()).rejects.toMatchObject({ code });
  expect(broker.sent).toEqual([]);
});

test("names a table without transactions as a cause of an invalid request", async () => {
  const { table, handle } = setUp();
  table.beforeCommit.mockRejectedValue(named("ValidationException"));
  await expect(handle()).rejects.toThrow("strongly consistent global table");
});

test.for([
  ["a conflict", "beforeCommit", cancelled("TransactionConflict", "None")],
  ["a lost response", "afterCommit", named("TimeoutError")],
  ["a duplicate's failed condition", "afterCommit", cancelled("ConditionalCheckFailed", "None")],
] as const)("commits once and sends after %s", async ([, step, error]) => {
  const { table, broker, handle } = setUp();
  table[step].mockRejectedValueOnce(error);
  await handle();
  expect(table.afterCommit).toHaveBeenCalledOnce();
  expect(broker.sentBodies).toEqual(["invoice"]);
  expect(table.row).toEqual({
    claim: { S: "tx|bfef8d63dd307ceff1eff2f42ca3388b97937472d64be4c4c8c586f7c0de238e" },
    expires: { N: `${now / 1_000 + 15 * 86_400}` },
  });
});

test("does not ask for a refusal if a duplicate's commit made a condition fail", async () => {
  const onRefusal = vi.fn();
  const { table, broker, handle } = setUp((tx) => {
    pay(tx);
    (tx as TransactionContext).onConditionFailed(onRefusal);
  });
  table.afterCommit.mockRejectedValueOnce(
    cancelled("ConditionalCheckFailed", "ConditionalCheckFailed"),
  );
  await handle();
  expect(onRefusal).not.toHaveBeenCalled();
  expect(broker.sentBodies).toEqual(["invoice"]);
});

test("names the handler's tables when DynamoDB cannot find a table", async () => {
  const { table, handle } = setUp();
  table.beforeCommit.mockRejectedValue(named("ResourceNotFoundException"));
  await expect(handle()).rejects.toThrow("a transaction that writes to bills");
});

test("sends a stored output an hour later with its body, options and delivery time", async () => {
  const body = Uint8Array.of(0, 255);
  const properties = { long: 2n ** 60n, nan: Number.NaN, zero: -0, none: null, int: 1 };
  const options = { properties, deduplicationId: "d", type: "t" };
  const { broker, connection, handle, leavePending } = setUp((tx) =>
    tx.send("q", body, { ...options, delayMs: 60_000 }),
  );
  await leavePending();
  vi.setSystemTime(now + 3_600_000);
  await connection.send("q", body, { ...options, deliverAt: now + 60_000 });
  await handle();
  const [direct, output] = broker.sent.map(decodeSent);
  // It has the time of its commit and is still scheduled, so that a cancellation covers it.
  expect(output).toEqual({ ...direct, timestamp: now, deliveryTime: Date.now() + 1 });
});

test.for([
  { pendingMs: 0, expiresAfterMs: 90_000 },
  { pendingMs: 30_000, expiresAfterMs: 90_000 },
  { pendingMs: 3_600_000, expiresAfterMs: 3_600_001 },
])(
  "does not restart the timeToLive of an output that is pending for $pendingMs ms",
  async ({ pendingMs, expiresAfterMs }) => {
    const { broker, handle, leavePending } = setUp((tx) =>
      tx.send("q", "m", { timeToLive: 90_000, delayMs: 60_000 }),
    );
    await leavePending();
    vi.setSystemTime(now + pendingMs);
    await handle();
    // A sweep sends an overdue output too.
    const expirations = broker.sent.map((sent) => decodeSent(sent).expiration);
    expect(new Set(expirations)).toEqual(new Set([now + expiresAfterMs]));
  },
);

test("sends outputs whose message never returns, until the connection closes", async () => {
  const { table, broker, leavePending } = setUp();
  await leavePending();
  expect(table.row).not.toHaveProperty("expires");
  await vi.advanceTimersByTimeAsync(59_000);
  expect(broker.sent).toEqual([]);
  await vi.advanceTimersByTimeAsync(120_000);
  expect(broker).toMatchObject({ sentBodies: ["invoice"], problems: [] });
  broker.shutdown.abort();
  table.onScan.mockClear();
  await vi.advanceTimersByTimeAsync(120_000);
  expect(table.onScan).not.toHaveBeenCalled();
});

test("reports a failed check for pending outputs, and still handles the message", async () => {
  const { table, broker, handle } = setUp();
  table.onScan.mockImplementation(() => {
    throw named("AccessDeniedException");
  });
  await handle();
  expect(broker.problems).toMatchObject([{ code: "STORE_UNAVAILABLE" }]);
  expect(broker.sentBodies).toEqual(["invoice"]);
});

test("leaves outputs to the broker through which they committed", async () => {
  const { broker, handle, leavePending } = setUp();
  await leavePending();
  Object.assign(broker.context.config, { broker: "b" });
  await handle();
  expect(broker.problems).toMatchObject([
    { message: expect.stringMatching(/another broker.*--broker a$/) },
  ]);
  expect(broker.sent).toEqual([]);
});

test.for([
  ["undeclared.fifo", "DESTINATION_NOT_FOUND"],
  ["unaudited", "INVALID_ARGUMENT"],
] as const)("refuses an output for %s before the commit", async ([queue, code]) => {
  const { table, broker, handle } = setUp((tx) => tx.send(queue, ""));
  const destinationPolicies = [{ destination: "queue://unaudited", enableAudit: false }];
  Object.assign(broker.context.config, { destinationPolicies });
  await expect(handle()).rejects.toMatchObject({ code });
  expect(table.row).toBeUndefined();
});

describe("a gateway's commit", () => {
  const output = createGatewayOutput(toDestination("queue://invoices"), "invoice", {});
  const origin = { network: "test", broker: "a", scope: "gateway", messageId: "m1" };
  const commit = { key: "k", pending: { ...origin, committedAt: now, outputs: [output] } };

  async function storeCommit() {
    const { table, connection } = setUp();
    const { store } = openOutbox(connection, "once");
    await store.commit(commit, []);
    return { table, store, outbox: JSON.parse(table.row?.outbox?.S ?? "") };
  }

  test("keeps its outputs beside the outbox", async () => {
    const { table, store, outbox } = await storeCommit();
    expect([outbox.outputs, table.row?.rows]).toEqual([[], { N: "1" }]);
    expect(await store.read("k")).toEqual(commit);
  });

  test("opens with the decoy output that releases up to 0.12 stored", async () => {
    const { table, store, outbox } = await storeCommit();
    const outputs = [{ ...output, body: { text: "" }, options: { priority: "decoy" } }];
    table.row = { ...table.row, outbox: { S: JSON.stringify({ ...outbox, outputs }) } };
    expect(await store.read("k")).toEqual(commit);
  });
});

test("refuses a failover connection", async () => {
  const { port } = await startStubAws();
  const { network, ...broker } = stubBroker;
  const connection = await connect({
    network,
    brokers: [broker],
    env: { ...env, AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` },
  });
  onTestFinished(() => connection.close());
  expect(() => transactional(() => {}, { table: "once", connection })).toThrow("failover");
});
