import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createConnection } from "../../client/connection/connection.ts";
import { withDefinitions } from "../../client/connection/definitions.ts";
import {
  type Client,
  type SpanMqError,
  type SpanMqErrorCode,
  sweepOutbox,
  type TransactionContext,
  transact,
} from "../../client/index.ts";
import { createFakeConnection } from "../../local/fake/connection.ts";
import { advance, FakeBroker, useFakeClock } from "../client/fake-broker.ts";

type Call = (connection: Client) => Promise<unknown>;

useFakeClock();

const env = {
  AWS_REGION: "eu-west-1",
  AWS_ACCESS_KEY_ID: "test",
  AWS_SECRET_ACCESS_KEY: "test",
  AWS_ENDPOINT_URL: "http://127.0.0.1:1",
};
const ignore = () => {};
const typo = { typo: 1 } as never;
const Key = { id: { S: "a" } };
const update = { Update: { TableName: "t", Key, UpdateExpression: "REMOVE a" } };
const put = (id: string, bytes = 0) => ({
  Put: { TableName: "t", Item: { id: { S: id }, data: { L: [{ S: "x".repeat(bytes) }] } } },
});
const commit =
  (fill: (tx: TransactionContext) => unknown, options = {}): Call =>
  (connection) =>
    transact(fill, { table: "once", connection, ...options });
const write = (...items: object[]) => commit((tx) => items.forEach(tx.write));
const puts = (count: number, bytes = 0) =>
  write(...Array.from({ length: count }, (_, index) => put(`${index}`, bytes)));
const afterClose =
  (call: Call): Call =>
  (connection) =>
    connection.close().then(() => call(connection));

/** Each call, under the code that it throws or reports. */
const calls: Partial<Record<SpanMqErrorCode | "nothing", Record<string, Call>>> = {
  nothing: {
    "a send": (c) => c.send("q", "m"),
    "null options": (c) => c.consume("q", ignore, null as never),
    "99 writes": puts(99),
    "a result of 64 KiB": commit(() => "x".repeat(64 * 1_024 - 2), { storeResult: true }),
    "a result that is not JSON, and not stored": commit(() => new Map()),
    "an item of 399 KiB": puts(1, 399 * 1_024),
    "one key in two tables": write(update, { Delete: { TableName: "u", Key } }),
  },
  INVALID_ARGUMENT: {
    "an unknown option of send": (c) => c.send("q", "m", typo),
    "an unknown option of consume": (c) => c.consume("q", ignore, typo),
    "an unknown option of request": (c) => c.request("q", "m", typo),
    "an unknown option of browse": (c) => c.browse("q", typo),
    "an unknown option of ready": (c) => c.ready(typo),
    "an unknown option of transact": commit(ignore, typo),
    "an unknown option of an output": commit((tx) => tx.send("q", "m", typo)),
    "a deduplicationId to cancel": (c) => c.cancelScheduled("q", "order-42"),
    "a body that is not JSON": (c) => c.send("q", new Map()),
    "a negative delay": (c) => c.send("q", "m", { delayMs: -1 }),
    "a delayed FIFO message": (c) => c.send("a.fifo", "m", { delayMs: 1_000 }),
    "a priority of 10": (c) => c.publish("t", "m", { priority: 10 }),
    "an empty deduplicationId": (c) => c.send("q", "m", { deduplicationId: "" }),
    "a reply without replyTo": (c) => c.reply({ id: "m1" }, "m"),
    "a negative request timeout": (c) => c.request("q", "m", { timeout: -1 }),
    "an empty id to cancel": (c) => c.cancelScheduled("q", ""),
    "a consumer without a handler": (c) => c.consume("q", undefined as never),
    "a concurrency of 0": (c) => c.consume("q", ignore, { concurrency: 0 }),
    "a batch of 1,001": (c) => c.consumeBatch("q", ignore, { maxMessages: 1_001 }),
    "a negative maxWaitMs": (c) => c.consumeBatch("q", ignore, { maxWaitMs: -1 }),
    "a browse of -1 messages": (c) => c.browse("q", { maxMessages: -1 }),
    "a durable subscription without a name": (c) => c.subscribeDurable("t", "", ignore),
    "a shared noLocal subscription": (c) =>
      c.subscribe("t", ignore, { shared: "s", noLocal: true }),
    "unsubscribing without a name": (c) => c.unsubscribe(""),
    "a negative close timeout": (c) => c.close({ timeout: -1 }),
    "a write without an action": write(update.Update),
    "a plain value in a write": write({ Put: { TableName: "t", Item: { id: "a" } } }),
    "two alternatives": commit((tx) => [ignore, ignore].forEach(tx.onConditionFailed)),
    "a fingerprint that is not JSON": commit(ignore, { fingerprint: { amount: 1n } }),
    "a storeResult that is not a boolean": commit(ignore, { storeResult: "false" }),
    "an empty transaction id": commit(ignore, { id: "" }),
    "a transaction id of 257 characters": commit(ignore, { id: "x".repeat(257) }),
    "a sweep without a table": (connection) => sweepOutbox({ connection } as never),
  },
  INVALID_DESTINATION: {
    "a send to a topic": (c) => c.send("topic://t", "m"),
    "a send to a pattern": (c) => c.send("orders.>", "m"),
    "a destination that is not a string": (c) => c.publish(null as never, "m"),
    "consuming a topic": (c) => c.consume("topic://t", ignore),
    "a batch from a FIFO queue": (c) => c.consumeBatch("a.fifo", ignore),
    "browsing a topic": (c) => c.browse("topic://t"),
    "browsing a pattern": (c) => c.browse("orders.>"),
    "cancelling on a pattern": (c) => c.cancelScheduled("orders.>", crypto.randomUUID()),
    "a durable subscription to a queue": (c) => c.subscribeDurable("t,queue://q", "s", ignore),
    "a shared subscription to a queue": (c) => c.subscribe("t,queue://q", ignore, { shared: "s" }),
    "an output to a pattern": commit((tx) => tx.send("orders.>", "m")),
  },
  INVALID_SELECTOR: {
    "a consumer's selector": (c) => c.consume("q", ignore, { selector: "a =" }),
    "a subscriber's selector": (c) => c.subscribe("t", ignore, { selector: "a =" }),
    "a browser's selector": (c) => c.browse("q", { selector: "a =" }),
  },
  INVALID_RESULT: {
    "postponing a transaction": commit(() => ({ later: 1 })),
    "a stored result that is not JSON": commit(() => new Map(), { storeResult: true }),
  },
  MESSAGE_TOO_LARGE: {
    "a send of 1 MiB": (c) => c.send("q", "x".repeat(1_024 * 1_024)),
    "a publish of 250 kB": (c) => c.publish("t", "x".repeat(250_000)),
    "an output of 250 kB for a topic": commit((tx) => tx.publish("t", "x".repeat(250_000))),
  },
  TRANSACTION_REFUSED: {
    "two updates of one item": write(update, update),
    "a put and an update of one item": write(put("a"), update),
    "two equal puts": write(put("a"), put("a")),
    "a result above 64 KiB": commit(() => "é".repeat(32 * 1_024), { storeResult: true }),
    "outputs and a result above 390 KiB": commit(
      (tx) => tx.sendAndGetId("q", "x".repeat(350_000)) + "x".repeat(60_000),
      { storeResult: true },
    ),
    "100 writes": puts(100),
    "an item of 401 KiB": puts(1, 401 * 1_024),
    "writes above 4 MiB": puts(11, 399 * 1_024),
    "outputs above 390 KiB": commit((tx) => tx.send("q", "x".repeat(400_000))),
  },
  ABORTED: { "an aborted send": (c) => c.send("q", "m", { signal: AbortSignal.abort() }) },
  TIMEOUT: {
    "an unanswered request": (c) => c.request("q", "m", { timeout: 1_000, replyTo: "r" }),
  },
  CONNECTION_CLOSED: {
    send: afterClose((c) => c.send("q", "m")),
    publish: afterClose((c) => c.publish("t", "m")),
    request: afterClose((c) => c.request("q", "m")),
    cancelScheduled: afterClose((c) => c.cancelScheduled("q", crypto.randomUUID())),
    browse: afterClose((c) => c.browse("q")),
    consume: afterClose((c) => c.consume("q", ignore)),
    subscribe: afterClose((c) => c.subscribe("t", ignore)),
    unsubscribe: afterClose((c) => c.unsubscribe("s")),
    createTemporaryQueue: afterClose((c) => c.createTemporaryQueue()),
    createTemporaryTopic: afterClose((c) => c.createTemporaryTopic()),
    ready: afterClose((c) => c.ready()),
  },
  SUSPICIOUS_DESTINATION: {
    send: (c) => c.send("qeue://q", "m"),
    consume: (c) => c.consume("qeue://q", ignore),
    subscribe: (c) => c.subscribe("topc://t", ignore),
  },
  UNSUPPORTED_PROPERTY: {
    "a last-value key": (c) => c.send("q", "m", { properties: { _AMQ_LVQ_NAME: "a" } }),
  },
};

function openFake() {
  const connection = createFakeConnection({ clientID: "app", onRequest: () => undefined });
  return { connection, problems: connection.problems as SpanMqError[] };
}

function openReal() {
  const spy = vi.spyOn(DynamoDBClient.prototype, "send").mockImplementation(async () => ({}));
  onTestFinished(() => spy.mockRestore());
  const { context, problems, shutdown } = new FakeBroker();
  onTestFinished(() => shutdown.abort());
  const options = { clientID: "app", awsOptions: { env } };
  const base = createConnection({ ...context, ...options }, shutdown.signal);
  const connection = withDefinitions({ ...base, broker: context.config.broker }, context.onProblem);
  return { connection, problems };
}

const rows = Object.entries(calls).flatMap(([code, group]) =>
  Object.entries(group).map(([name, call]) => ({ code, name, call })),
);

describe.for([
  ["fake", openFake],
  ["real", openReal],
] as const)("the %s connection", ([, open]) => {
  test.for(rows)("answers $name with $code", async ({ code, call }) => {
    const { connection, problems } = open();
    const outcome = call(connection).then(
      () => problems[0]?.code ?? "nothing",
      (error: SpanMqError) => error.code ?? error,
    );
    await advance(5_000);
    expect(await outcome).toBe(code);
  });
});
