import { beforeEach, describe, expect, test } from "vitest";
import { runHandler } from "../../../client/handling/closing.ts";
import { request } from "../../../client/index.ts";
import { createSqsError } from "../../aws/fixtures.ts";
import { createRegions, settle } from "../failover/fake-regions.ts";
import { advance, useFakeClock } from "../fake-broker.ts";
import { FakeInbox } from "./fake-inbox.ts";

useFakeClock();
let broker: FakeInbox;
beforeEach(() => {
  broker = new FakeInbox();
});

/** Waits for the request with this body, and replies without a correlation id. */
async function answer(body: string, text = `re ${body}`): Promise<void> {
  while (!broker.sentBodies.includes(body)) await advance(50);
  broker.deliver(broker.readHeader(body).replyTo, text);
}

async function ask(body: string): Promise<string> {
  const reply = broker.connection.request("quotes", body);
  await answer(body);
  return (await settle(reply)).text;
}

describe("request", () => {
  test("shares one inbox, matches replies in any order and discards repeats", async () => {
    const replies = Promise.all(["a", "b"].map((body) => broker.connection.request("q", body)));
    await answer("b");
    await answer("a");
    expect((await settle(replies)).map(({ text }) => text)).toEqual(["re a", "re b"]);
    await answer("a", "again");
    await advance(1_000);
    expect([broker.events.length, broker.queue.size, broker.problems]).toEqual([1, 0, []]);
  });

  test("stops polling while idle, but keeps its lease until it closes", async () => {
    await ask("a");
    await advance(5_000);
    broker.calls.length = 0;
    await advance(60_000);
    expect(broker.calls).toEqual([]);
    expect(await ask("b")).toBe("re b");
    await settle(broker.connection.close());
    expect(broker.events).toMatchObject(
      [false, false, true].map((closed) => ({ state: { inbox: true, closed } })),
    );
  });

  test.for(["ReceiveMessage", "SendMessage"])(
    "names grantRequest if %s is denied",
    async (call) => {
      const send = broker.send.bind(broker);
      broker.send = async (command, options) => {
        if (command.constructor.name.startsWith(call)) throw createSqsError("AccessDenied");
        return send(command, options);
      };
      const start = Date.now();
      expect(await settle(broker.connection.request("quotes", "a").catch((e) => e))).toMatchObject({
        code: "ACCESS_DENIED",
        message: expect.stringMatching(/quotes.*grantRequest/),
      });
      expect(Date.now() - start).toBeLessThan(2_000);
    },
  );

  test("a worker's handler can import it, and that inbox expires after the worker", async () => {
    const disconnected = new AbortController();
    const context = { ...broker.inboxContext, awsOptions: {}, disconnected: disconnected.signal };
    const reply = runHandler(() => request("quotes", "a"), disconnected.signal, context);
    await answer("a");
    expect(await settle(reply)).toMatchObject({ text: "re a" });
    disconnected.abort();
    await advance(180_000);
    expect(broker.events).toHaveLength(1);
  });

  test("renews an expired lease before it sends", async () => {
    await ask("a");
    await advance(61_000);
    broker.record = { leaseUntil: Date.now() };
    const announcements = broker.events.length;
    await ask("b");
    expect(broker.events).toHaveLength(announcements + 1);
  });

  test.for(["a request", "a failed poll"])("follows a replaced inbox after %s", async (trigger) => {
    const polled: string[] = [];
    const send = broker.send.bind(broker);
    let deleted = "none";
    broker.send = async (command, options) => {
      const { QueueUrl = "", WaitTimeSeconds } = command.input;
      if (WaitTimeSeconds) polled.push(QueueUrl.split("-s-")[1] ?? "");
      if (QueueUrl.endsWith(deleted)) throw createSqsError("QueueDoesNotExist");
      return send(command, options);
    };
    await settle(broker.connection.createTemporaryQueue());
    await advance(61_000);
    broker.record = { ...broker.record, inboxGeneration: 1 };
    if (trigger === "a request") await ask("a");
    else deleted = "inbox";
    await advance(25_000);
    expect([...new Set(polled)]).toEqual(["c-inbox", "c-inbox-1"]);
  });

  test("times out, and never sends a request that timed out before its inbox existed", async () => {
    const request = (body: string) =>
      settle(broker.connection.request("q", body, { timeout: 900 }));
    broker.record = { counter: 0 };
    await expect(request("early")).rejects.toThrow("the request was not sent");
    broker.record = {};
    await expect(request("unanswered")).rejects.toMatchObject({ code: "TIMEOUT" });
    expect(broker.sentBodies).toEqual(["unanswered"]);
  });

  test("names the brokers that cannot reply when it times out", async () => {
    Object.assign(broker.context.config, { connectors: [] });
    await expect(settle(broker.connection.request("q", "a", { timeout: 500 }))).rejects.toThrow(
      "Replies from broker b cannot reach a",
    );
  });

  test("names the broker's batching window when it times out", async () => {
    Object.assign(broker.context.config, { deployment: { batchWindowSeconds: 1 } });
    await expect(settle(broker.connection.request("q", "a", { timeout: 500 }))).rejects.toThrow(
      "sets batchWindowSeconds, which can delay a request by 20 s",
    );
  });

  test.for([
    ["q", { timeout: 0 }, "INVALID_ARGUMENT"],
    ["q", { timeout: 2 ** 31 }, "INVALID_ARGUMENT"],
    ["q", { priority: 10 }, "INVALID_ARGUMENT"],
    ["q", { replyTo: "replies.>" }, "INVALID_DESTINATION"],
    ["q", { signal: AbortSignal.abort() }, "ABORTED"],
    ["q.>", {}, "INVALID_DESTINATION"],
    ["temp-queue://x", {}, "INVALID_DESTINATION"],
  ] as const)("rejects %s with %j before any call", async ([destination, options, code]) => {
    await expect(broker.connection.request(destination, "a", options)).rejects.toMatchObject({
      code,
    });
    expect([broker.events, broker.calls]).toEqual([[], []]);
  });

  test("on close, lets a handler get its reply and rejects other requests", async () => {
    const { connection } = broker;
    const { name } = await settle(connection.createTemporaryQueue());
    const texts: string[] = [];
    await connection.consume(
      name,
      async () => texts.push((await connection.request("q", "inner")).text),
      { concurrency: 1 },
    );
    const outer = connection.request("q", "outer").catch(({ code }) => code);
    broker.deliver(name, "work");
    await advance(1_000);
    const closed = connection.close();
    await answer("inner");
    await settle(closed);
    expect([texts, await outer]).toEqual([["re inner"], "CONNECTION_CLOSED"]);
  });

  test.for(["correlation id", "message id"])(
    "accepts a reply with the request's %s on a named queue",
    async (kind) => {
      const reply = broker.connection.request("q", "a", {
        replyTo: "replies",
        correlationId: "mine",
      });
      await advance(0);
      const correlationId = kind === "message id" ? broker.idOf("a") : "mine";
      broker.deliver("queue://replies", "foreign", { correlationId: "other" });
      broker.deliver("queue://replies", "answer", { correlationId });
      expect((await settle(reply)).text).toBe("answer");
      expect(broker.queue.has("foreign")).toBe(true);
      await advance(120_000);
      expect([broker.queue.size, broker.problemCodes]).toEqual([0, ["UNMATCHED_REPLY"]]);
    },
  );

  test("goes to the next broker if the first cannot create an inbox", async () => {
    const { a, b, connect, listReports } = createRegions();
    const connection = await connect();
    a.isDown = true;
    await expect(settle(connection.request("q", "a", { timeout: 2_000 }))).rejects.toThrow(
      "may still be processed",
    );
    expect([b.sentBodies, listReports("SEND_IN_DOUBT")]).toEqual([["a"], []]);
  });
});

describe("reply", () => {
  test.for([
    [{}, "id"],
    [{ correlationId: "c" }, "c"],
    [{ correlationId: "c", properties: { AMQ_BRIDGE_MSG_ID_LIST: "first,second" } }, "first"],
    [{ properties: { ACTIVEMQ_BRIDGE_MSG_ID_LIST: "first" } }, "first"],
  ] as const)("correlates %j with %s", async ([fields, expected]) => {
    await settle(broker.connection.reply({ id: "id", replyTo: "replies", ...fields }, "answer"));
    expect(broker.readHeader("answer").correlationId).toBe(expected);
  });

  test("rejects a message without replyTo", async () => {
    await expect(broker.connection.reply({ id: "id" }, "answer")).rejects.toThrow("has no replyTo");
  });
});

describe("temporary destinations", () => {
  test("a queue keeps messages until a matching consumer opens, and consumers take turns", async () => {
    const { name } = await settle(broker.connection.createTemporaryQueue());
    for (const body of ["a", "b"]) broker.deliver(name, body, { type: "wanted" });
    broker.deliver(name, "unwanted");
    await advance(2_000);
    const received: string[][] = [[], []];
    for (const texts of received)
      await broker.connection.consume(name, ({ text }) => texts.push(text), {
        selector: "JMSType = 'wanted'",
      });
    await advance(5_000);
    expect([received, [...broker.queue.keys()]]).toEqual([[["a"], ["b"]], ["unwanted"]]);
  });

  test("a topic redelivers only to the subscriber that failed", async () => {
    const { name } = await settle(broker.connection.createTemporaryTopic());
    const calls: string[] = [];
    await broker.connection.subscribe(name, () => calls.push("steady"));
    await broker.connection.subscribe(name, ({ redelivered }) => {
      calls.push("failing");
      if (!redelivered) throw new Error("first attempt");
    });
    broker.deliver(name, "a");
    await advance(35_000);
    expect([calls, broker.queue.size]).toEqual([["steady", "failing", "failing"], 0]);
  });

  test("a deleted or foreign queue cannot be consumed", async () => {
    const queue = await settle(broker.connection.createTemporaryQueue());
    await queue.delete();
    for (const name of [queue.name, "temp-queue://ID:a:other:1"])
      await expect(broker.connection.consume(name, () => {})).rejects.toMatchObject({
        code: "DESTINATION_NOT_FOUND",
      });
  });
});
