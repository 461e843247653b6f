import { describe, expect, test } from "vitest";
import { toTransportRecord } from "../../../aws/transport/codec.ts";
import { sleep } from "../../../client/async/waiting.ts";
import { readHeader } from "../../support/header.ts";
import { decodeSent } from "../decode-sent.ts";
import { advance, FakeBroker, numbered, useFakeClock } from "../fake-broker.ts";
import { errors } from "../transport/direct-network.ts";
import { createRegions, serverError, settle } from "./fake-regions.ts";

useFakeClock();

test.for(["send", "publish"] as const)(
  "repeats a failed %s on the next broker and reports it",
  async (method) => {
    const { a, b, connect, listReports, moves } = createRegions();
    const connection = await connect();
    a.isDown = true;
    const ids = await settle(Promise.all(["1", "2"].map((body) => connection[method]("x", body))));
    expect(b.sentBodies).toEqual(["1", "2"]);
    expect(moves).toHaveLength(1);
    expect(listReports("SEND_IN_DOUBT")).toMatchObject(
      ids.map((messageId) => ({ broker: "a", messageId })),
    );
  },
);

test.for([
  { options: {}, outcome: { reason: { code: "SEND_IN_DOUBT" } }, sent: ["2", "3"] },
  { options: { resendInDoubt: true }, outcome: { status: "fulfilled" }, sent: ["1", "2", "3"] },
])("with $options, a FIFO group continues with $sent", async ({ options, outcome, sent }) => {
  const { a, b, connect, listReports } = createRegions();
  const connection = await connect(options);
  await settle(connection.send("a.fifo", "0"));
  a.isDown = true;
  const sends = ["1", "2", "3"].map((body) => connection.send("a.fifo", body));
  expect((await settle(Promise.allSettled(sends)))[0]).toMatchObject(outcome);
  expect(b.sentBodies).toEqual(sent);
  expect(listReports("ORDER_AT_RISK")).toMatchObject([
    { broker: "a", destination: "queue://a.fifo" },
  ]);
});

test.for(["AccessDenied", "ThrottlingException"])("throws %s without moving", async (name) => {
  const { a, connect, moves } = createRegions();
  const connection = await connect();
  const error = Object.assign(new Error(name), { name, $fault: "client" });
  a.beforeCall = () => Promise.reject(error);
  await expect(settle(connection.send("q", "1"))).rejects.toBe(error);
  expect(moves).toEqual([]);
});

test("does not cycle through brokers that pass health checks but fail every publish", async () => {
  const { a, b, c, connect, moves } = createRegions();
  const connection = await connect();
  for (const region of [a, b, c])
    region.beforeCall = (action) => action === "Publish" && Promise.reject(serverError);
  for (const body of ["1", "2"])
    await expect(settle(connection.publish("t", body))).rejects.toMatchObject({
      code: "SEND_IN_DOUBT",
    });
  expect(moves.map(({ to }) => to)).toEqual(["b", "c"]);
});

test("a send stays in doubt if the next broker rejects it", async () => {
  const { a, b, connect } = createRegions();
  b.settings = { queues: [] };
  const connection = await connect({ resendInDoubt: true });
  a.isDown = true;
  await expect(settle(connection.send("a.fifo", "1"))).rejects.toMatchObject({
    code: "SEND_IN_DOUBT",
    broker: "a",
    cause: { code: "DESTINATION_NOT_FOUND" },
  });
});

test("close waits for a resend, which ignores later changes to the buffer", async () => {
  const { a, b, connect } = createRegions();
  const connection = await connect();
  const body = Buffer.from("abc");
  await settle(connection.send("q", body));
  a.isDown = true;
  void connection.send("q", body);
  body.fill(0);
  await settle(connection.close());
  expect(b.sentBodies).toEqual(a.sentBodies);
});

describe("a direct send whose response is lost", () => {
  /** The destination queue accepts the first direct send, but the client gets no response. */
  async function connectWithDirectRoutes() {
    const regions = createRegions();
    const queue = new FakeBroker();
    regions.a.directTarget = queue;
    regions.b.directTarget = queue;
    const store = queue.send.bind(queue);
    queue.send = async (command) => {
      const response = await store(command);
      if (queue.sent.length === 1) throw errors.timeout();
      return response;
    };
    return { ...regions, queue, connection: await regions.connect() };
  }

  function listIds({ sent }: FakeBroker) {
    return sent.map((entry) => decodeSent(entry).id);
  }

  test("takes the same broker's ingress queue with the same id, without a move", async () => {
    const { a, queue, connection, moves, problems } = await connectWithDirectRoutes();
    const id = await settle(connection.send("jobs", "1"));
    expect([listIds(queue), listIds(a), moves]).toEqual([[id], [id], []]);
    expect(problems).toMatchObject([{ code: "DIRECT_SEND_FAILED" }]);
  });

  test("is repeated on the next broker's route with the same id if that queue fails too", async () => {
    const { a, b, queue, connection, listReports } = await connectWithDirectRoutes();
    a.beforeCall = () => Promise.reject(serverError);
    const id = await settle(connection.send("jobs", "1"));
    expect([connection.broker, queue.sentBodies, b.sent]).toEqual(["b", ["1", "1"], []]);
    expect(listIds(queue)).toEqual([id, id]);
    expect(listReports("SEND_IN_DOUBT")).toMatchObject([
      { broker: "a", messageId: id, message: expect.stringContaining("the same id") },
    ]);
  });
});

test("doubles the failback delay while only SNS fails, and resets it later", async () => {
  const { a, b, connect } = createRegions();
  const movedAt: number[] = [];
  const connection = await connect({ onMove: () => movedAt.push(Date.now() / 1_000) });
  const failSns = (action: string) => action === "Publish" && Promise.reject(serverError);
  a.beforeCall = failSns;
  for (const body of numbered(240)) {
    await connection.publish("t", body);
    await advance(5_000);
  }
  a.beforeCall = () => {};
  await advance(3_000_000);
  expect(movedAt).toEqual([0, 90, 90, 240, 240, 510, 510, 1_020, 1_020, 2_010]);
  expect(b.sentBodies).toEqual(numbered(240));

  a.beforeCall = failSns;
  await connection.publish("t", "next outage");
  await advance(90_000);
  expect(movedAt.slice(10)).toEqual([4_200, 4_290]);
});

describe("a message that still waits in the client at a move", () => {
  test.for([
    ["send", "a.fifo"],
    ["publish", "a.fifo"],
    ["send", "standard"],
    ["send", "jobs"],
  ] as const)("is not in doubt after a lingering %s to %s", async ([method, name]) => {
    const { a, b, connect, problems } = createRegions();
    a.directTarget = a;
    const connection = await connect({ lingerMs: 10_000 });
    await advance(25_000);
    const sends = Promise.all(numbered(3).map((body) => connection[method](name, body)));
    await advance(1_000);
    a.isDown = true;
    await settle(sends);
    expect([a.calls, b.sentBodies]).toEqual([[], numbered(3)]);
    expect(problems).toMatchObject([{ code: "BROKER_UNAVAILABLE" }]);
  });

  test("is not in doubt after it has queued behind calls that hang", async () => {
    const { a, b, connect } = createRegions();
    const connection = await connect();
    await advance(25_000);
    a.beforeCall = async (action) => {
      if (action !== "Announce") await sleep(15_000);
      throw serverError;
    };
    const sends = numbered(330).map((body) => connection.send("a.fifo", body, { groupId: body }));
    await settle(Promise.allSettled(sends));
    expect(b.sentBodies).toEqual(numbered(330).slice(320));
  });
});

test("sends properties that are given as a Map, as a plain connection does", async () => {
  const { a, connect } = createRegions();
  const connection = await connect();
  await settle(connection.send("q", "1", { properties: new Map([["tag", "kept"]]) as never }));
  const header = readHeader(toTransportRecord(a.sent[0] as never).attributes);
  expect(JSON.stringify(header)).toContain("kept");
});
