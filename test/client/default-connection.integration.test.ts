import { randomUUID } from "node:crypto";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import * as z from "zod";
import { runHandler } from "../../client/handling/closing.ts";
import {
  connect,
  createHandler,
  defineQueue,
  type Message,
  publish,
  send,
  sweepOutbox,
  transact,
  transactional,
} from "../../client/index.ts";
import { createQueueEvent } from "../../local/index.ts";
import { type StubAws, startStubAws, stubBroker } from "./stub-aws.ts";

/** The stub has no rows in a table of this name, so each message commits. */
const table = "absent";
let aws: StubAws;

beforeEach(async () => {
  for (const name of Object.keys(process.env))
    if (/^(AWS|SPANMQ)_/.test(name)) vi.stubEnv(name, undefined);
  aws = await useNewNetwork();
});

afterEach(() => void vi.unstubAllEnvs());

function environmentOf({ port }: StubAws) {
  return {
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
    // A port can be used again, and this keeps two tests from sharing a connection then.
    AWS_ACCESS_KEY_ID: randomUUID().replaceAll("-", ""),
    AWS_SECRET_ACCESS_KEY: "secret",
    SPANMQ_NETWORK: stubBroker.network,
    SPANMQ_BROKER: stubBroker.broker,
    SPANMQ_REGION: stubBroker.region,
  };
}

async function useNewNetwork(): Promise<StubAws> {
  const stub = await startStubAws();
  for (const [name, value] of Object.entries(environmentOf(stub))) vi.stubEnv(name, value);
  return stub;
}

const listCalls = ({ calls }: StubAws, action: RegExp) =>
  calls.filter((call) => action.test(call.action));
const listBodies = (stub: StubAws) =>
  listCalls(stub, /^SendMessage/).flatMap(({ body }) => {
    const input = JSON.parse(body);
    return (input.Entries ?? [input]).map(({ MessageBody }: never) => MessageBody);
  });
const countBrokerReads = (stub: StubAws) =>
  listCalls(stub, /GetItem/).filter(({ body }) => body.includes("brain")).length;

/** A copy through JSON is an event as Lambda passes it, without the test broker. */
const aLambdaEvent = (...bodies: string[]) =>
  JSON.parse(
    JSON.stringify(
      createQueueEvent(
        "payments",
        bodies.map((body) => ({ body })),
      ),
    ),
  );

test("sends, publishes and transactions share one connection", async () => {
  await Promise.all([
    ...Array.from({ length: 20 }, (_, index) => send("jobs", index)),
    transact((tx) => tx.send("jobs", "committed"), { table }),
  ]);
  await publish("news,sport", "later");
  expect(await sweepOutbox({ table })).toEqual({ sent: 0, unsent: 0 });
  expect(countBrokerReads(aws)).toBe(1);
  expect(listBodies(aws)).toHaveLength(22);
});

test("opens again after a failed start", async () => {
  aws.isDenying = true;
  await expect(send("jobs", "refused")).rejects.toMatchObject({ name: "AccessDeniedException" });
  aws.isDenying = false;
  await send("jobs", "accepted");
  expect(listBodies(aws)).toEqual(["accepted"]);
});

test("follows the environment to the next network", async () => {
  await send("jobs", "first");
  const next = await useNewNetwork();
  await transact((tx) => tx.send("jobs", "second"), { table });
  expect([listBodies(aws), listBodies(next)]).toEqual([["first"], ["second"]]);
});

test("says how to name a broker if the environment names none", async () => {
  vi.stubEnv("SPANMQ_BROKER", undefined);
  await expect(send("jobs", "text")).rejects.toThrow("set SPANMQ_BROKER");
  vi.stubEnv("AWS_LAMBDA_FUNCTION_NAME", "api");
  await expect(send("jobs", "text")).rejects.toThrow("addProducer");
});

test("sends what the caller passed, even if that changes while the connection opens", async () => {
  const [row, bytes, properties] = [{ n: 1 }, Buffer.from("old"), { state: "before" }];
  const sends = [send("jobs", row, { properties }), send("jobs", bytes)];
  row.n = 2;
  bytes.write("new");
  properties.state = "after";
  await Promise.all(sends);
  expect(listBodies(aws)).toEqual(['{"n":1}', btoa("old")]);
  expect(listCalls(aws, /^SendMessage/)[0]?.body).toContain("before");
});

test("validates a definition's body", async () => {
  const jobs = defineQueue("jobs", z.number().positive());
  await expect(send(jobs, -1)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  expect(listBodies(aws)).toEqual([]);
});

test("a signal ends the wait for the connection", async () => {
  const controller = new AbortController();
  const sending = send("jobs", "aborted", { signal: controller.signal });
  controller.abort();
  await expect(sending).rejects.toMatchObject({ code: "ABORTED" });
  expect(aws.calls).toEqual([]);
  await send("jobs", "next");
  expect(listBodies(aws)).toEqual(["next"]);
});

test("each function in a process uses its own broker, and reads it once", async () => {
  const commit = transactional(({ text }, tx) => tx.send("invoices", `committed ${text}`), {
    table,
  });
  async function pay(message: Message) {
    await send("log", `sent ${message.text}`);
    return commit(message);
  }
  const stubs = [await startStubAws(), await startStubAws()];
  const responses = stubs.map((stub, index) =>
    createHandler(pay, { env: environmentOf(stub), onProblem() {} })(aLambdaEvent(`${index}`)),
  );
  expect(await Promise.all(responses)).toEqual(stubs.map(() => ({ batchItemFailures: [] })));
  expect(stubs.map(listBodies)).toEqual([
    ["sent 0", "committed 0"],
    ["sent 1", "committed 1"],
  ]);
  expect(stubs.map(countBrokerReads)).toEqual([1, 1]);
  expect(aws.calls).toEqual([]);
});

test("a worker's handler uses its connection's broker", async () => {
  const own = await startStubAws();
  await using connection = await connect({ env: environmentOf(own) });
  const handled = Promise.withResolvers<string>();
  own.messages.push({ MessageId: "m", ReceiptHandle: "r", Body: "text" });
  await connection.consume("jobs", ({ text }) => handled.resolve(send("log", text)));
  await handled.promise;
  expect(listBodies(own)).toContain("text");
  expect(aws.calls).toEqual([]);
});

test("a handler of a failover connection uses the environment's broker", async () => {
  await runHandler(() => send("jobs", "text"), new AbortController().signal, {} as never);
  expect(listBodies(aws)).toEqual(["text"]);
});

test("a test event never reaches the environment's broker", async () => {
  const onProblem = vi.fn();
  await createHandler(() => send("jobs", "text"), { onProblem })(
    createQueueEvent("payments", [{ body: "" }]),
  );
  expect(onProblem.mock.lastCall?.[0].cause.message).toContain("invokeHandler");
  expect(aws.calls).toEqual([]);
});
