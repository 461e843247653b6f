import { describe, expect, test, vi } from "vitest";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { toTransportRecord } from "../../../aws/transport/codec.ts";
import { createConnection } from "../../../client/connection/connection.ts";
import { UnprotectedError } from "../../../client/index.ts";
import { createHealthRecords } from "../../../client/standby/health.ts";
import { brokerId } from "../../../core/ids.ts";
import { decodeIngress } from "../../../core/message/decode/decode.ts";
import { getStayName } from "../../../core/standby/stay.ts";
import { settle } from "../failover/fake-regions.ts";
import { advance, numbered, useFakeClock } from "../fake-broker.ts";
import { connectProtected } from "./fake-standby.ts";

useFakeClock();
const sync = { mode: "sync" } as const;

test("copies a message as dispatch decodes it, whatever time SQS gives it", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://jobs": sync });
  const body = new Uint8Array([0, 255]);
  await advance(5_000);
  const sent = connection.send("jobs", body, { properties: { n: 1n }, correlationId: "c" });
  body.fill(7);
  const MessageId = await sent;

  const { MessageBody: Body, MessageAttributes } = broker.sent[0] as never;
  const Attributes = { SentTimestamp: "9000" };
  const record = toTransportRecord({ MessageId, Body, MessageAttributes, Attributes });
  const self = standby.config.broker;
  const arrival = decodeIngress(record, { self, hash: sha256, verify: () => "invalid" });
  if (arrival.arrival !== "message") throw new Error("undecodable");
  expect(standby.copies).toEqual([arrival.message]);
  expect(standby.copies.map((copy) => getStayName(copy, sha256))).toEqual([
    getStayName(arrival.message, sha256),
  ]);
  expect([...standby.urls]).toEqual([expect.stringMatching(/-b-sys-journal.client.a$/)]);
});

test("copies only the sync parts of a composite, and sync topics", async () => {
  const { broker, standby, connection } = connectProtected({
    "queue://jobs": sync,
    "queue://logs": {},
    "topic://prices": sync,
  });
  await connection.send("queue://jobs,logs,other", "m");
  await connection.send("logs", "m");
  await connection.publish("prices", "p");
  expect(standby.copies).toMatchObject([
    { id: broker.idOf("m"), destination: { kind: "queue", name: "jobs" } },
    { id: broker.idOf("p"), destination: { kind: "topic", name: "prices" }, body: { text: "p" } },
  ]);
});

test("does not delay a copy if the broker's record has no interval", async () => {
  const { standby, connection } = connectProtected({ "queue://jobs": sync });
  vi.setSystemTime(0);
  await settle(connection.send("jobs", "m"));
  expect(standby.delaysSeconds).toEqual([0]);
});

test("adds one round trip to concurrent sends, which share a call", async () => {
  const { standby, connection } = connectProtected({ "queue://jobs": sync });
  standby.latencyMs = 100;
  let resolved = 0;
  for (const body of numbered(10)) void connection.send("jobs", body).then(() => resolved++);
  await advance(99);
  expect(resolved).toBe(0);
  await advance(1);
  expect([resolved, standby.calls, standby.copies.length]).toEqual([10, 1, 10]);
});

test("records a FIFO message's position, and does not hold its group for the copy", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://a.fifo": sync });
  standby.latencyMs = 100;
  const sends = numbered(3).map((body) => connection.send("a.fifo", body));
  await advance(0);
  expect(broker.sentBodies).toEqual(numbered(3));
  await advance(100);
  await Promise.all(sends);
  expect(standby.copies.map(({ position }) => position)).toEqual(
    [1, 2, 3].map((sequence) => `a/ingress:${sequence}`),
  );
});

test.for(["down", "hanging"] as const)(
  "rejects as unprotected if the standby is %s",
  async (state) => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": sync });
    standby.journal = state;
    const result = connection.send("jobs", "m").catch((error: unknown) => error);
    await advance(5_000);
    expect(await result).toBeInstanceOf(UnprotectedError);
    expect(await result).toMatchObject({ code: "UNPROTECTED", messageId: broker.idOf("m") });
    expect(broker.sentBodies).toEqual(["m"]);
  },
);

test("waits for the reply to a request whose copy fails", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://jobs": sync });
  standby.journal = "down";
  const request = connection.request("jobs", "m", { replyTo: "queue://replies", timeout: 8_000 });
  await expect(settle(request)).rejects.toMatchObject({ code: "TIMEOUT" });
  expect(broker.problems).toMatchObject([{ code: "UNPROTECTED", messageId: broker.idOf("m") }]);
});

test("resolves a reply whose copy fails, so that its handler does not run again", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://replies": sync });
  standby.journal = "down";
  const reply = connection.reply({ id: "request", replyTo: "queue://replies" }, "m");
  expect(await settle(reply)).toBe(broker.idOf("m"));
  expect(broker.problems).toMatchObject([{ code: "UNPROTECTED", messageId: broker.idOf("m") }]);
});

test("with continue, reports each message and waits for a hanging standby only once", async () => {
  const { broker, standby, connection } = connectProtected({
    "queue://jobs": { ...sync, onFailure: "continue" },
  });
  standby.journal = "hanging";
  await settle(connection.send("jobs", "m0"));
  standby.journal = "up";
  standby.latencyMs = 100;
  expect(await connection.send("jobs", "m1")).toBe(broker.idOf("m1"));
  await advance(100);
  await settle(connection.send("jobs", "m2"));
  expect(broker.problems).toMatchObject([
    { messageId: broker.idOf("m0") },
    { messageId: broker.idOf("m1") },
  ]);
  expect(standby.copies).toHaveLength(2);
});

test("sends no copy of a message that the broker rejected", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://jobs": sync });
  broker.beforeCall = () => Promise.reject(new Error("denied"));
  await expect(connection.send("jobs", "m")).rejects.toThrow("denied");
  expect(standby.calls).toBe(0);
});

test("notices within a minute that a deployment added or removed a standby", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://other": sync });
  standby.protect({ "queue://jobs": sync });
  await advance(60_000);
  expect(standby.reads).toBe(0);
  await connection.send("jobs", "m0");
  standby.protect({});
  await advance(60_000);
  await connection.send("jobs", "m1");
  expect(standby.copies).toMatchObject([{ id: broker.idOf("m0") }]);
});

describe("a standby that hangs", () => {
  async function connectAfterFailure(onFailure: "fail" | "continue" = "fail") {
    const { broker, standby, connection } = connectProtected({
      "queue://jobs": { ...sync, onFailure },
    });
    async function send() {
      const startedAt = Date.now();
      broker.problems.length = 0;
      const sending = connection.send("jobs", "m").catch(broker.onProblem);
      const waitedMs = await settle(sending.then(() => Date.now() - startedAt));
      return { waitedMs, codes: broker.problemCodes };
    }
    standby.journal = "hanging";
    standby.latencyMs = 100;
    const waitedMs = onFailure === "fail" ? 5_000 : 1_500;
    expect(await send()).toEqual({ waitedMs, codes: ["UNPROTECTED"] });
    return { standby, send };
  }

  test.for(["fail", "continue"] as const)("delays no later send with %s", async (onFailure) => {
    const { standby, send } = await connectAfterFailure(onFailure);
    for (const gapMs of [0, 15_000, 600_000]) {
      await advance(gapMs);
      expect(await send()).toEqual({ waitedMs: 0, codes: ["UNPROTECTED"] });
    }
    standby.journal = "up";
    await advance(10_000);
    expect(await send()).toEqual({ waitedMs: 100, codes: [] });
    const { calls } = standby;
    await advance(60_000);
    expect(standby.calls).toBe(calls);
  });

  test("gets one second after each freeze, in which it may have recovered", async () => {
    const { standby, send } = await connectAfterFailure();
    vi.setSystemTime(Date.now() + 60_000);
    expect(await send()).toEqual({ waitedMs: 1_000, codes: ["UNPROTECTED"] });
    expect(await send()).toEqual({ waitedMs: 0, codes: ["UNPROTECTED"] });
    standby.journal = "up";
    vi.setSystemTime(Date.now() + 60_000);
    expect(await send()).toEqual({ waitedMs: 100, codes: [] });
  });

  test("is no longer probed after the connection has closed", async () => {
    const disconnect = new AbortController();
    const hang = vi.fn(() => new Promise<undefined>(() => {}));
    const health = createHealthRecords("test")(brokerId("b"), "journal");
    await settle(health.call(hang, { disconnected: disconnect.signal }));
    await advance(3_000);
    disconnect.abort();
    await advance(60_000);
    expect([hang.mock.calls.length, vi.getTimerCount()]).toEqual([2, 0]);
  });
});

test("protects the next send after a copy that failed quickly", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://jobs": sync });
  standby.journal = "down";
  await expect(connection.send("jobs", "m0")).rejects.toBeInstanceOf(UnprotectedError);
  standby.journal = "up";
  expect(await connection.send("jobs", "m1")).toBe(broker.idOf("m1"));
});

test.for([
  {
    hanging: "S3",
    sizes: ["large", "large", "small"],
    results: ["60000 fails", "0 fails", "0 ok"],
  },
  { hanging: "region", sizes: ["small", "large"], results: ["5000 fails", "0 fails"] },
])(
  "large messages wait once at most for a hanging $hanging",
  async ({ hanging, sizes, results }) => {
    const { broker, standby } = connectProtected({ "queue://jobs": sync });
    standby.config = {
      ...standby.config,
      largeMessageBrokers: standby.config.brokers.map(({ id }) => id),
    };
    const { bodies } = standby;
    const connection = createConnection({
      ...broker.context,
      bodies,
      ...standby.createClient(() => {}),
    });
    function send(size: string): Promise<string> {
      const startedAt = Date.now();
      const sending = connection.send("jobs", "x".repeat(size === "large" ? 2 ** 20 : 1));
      const report = (outcome: string) => () => `${Date.now() - startedAt} ${outcome}`;
      return settle(sending.then(report("ok"), report("fails")));
    }
    const working = { ...bodies };
    bodies.copy = bodies.readWriteTime = () => new Promise<never>(() => {});
    if (hanging === "region") standby.journal = "hanging";
    for (const [index, size] of sizes.entries()) expect(await send(size)).toBe(results[index]);
    Object.assign(bodies, working);
    standby.journal = "up";
    await advance(10_000);
    expect(await send("large")).toBe("0 ok");
  },
);
