// Each scenario runs against a real ActiveMQ and against the gateway, with the same expectations.

import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, test, vi } from "vitest";
import type { LocalNetwork } from "../../local/network.ts";
import { installPythonTool } from "../support/e2e/install.ts";
import { longWait } from "../support/eventually.ts";
import {
  connectStomp,
  openStomp,
  type StompClient,
  type StompHeaders,
} from "../support/stomp-client.ts";
import { findFreePort } from "./support/broker.ts";
import { type JavaProcess, startJava } from "./support/java.ts";
import { startTwoRegions } from "./support/two-regions.ts";

const require = createRequire(import.meta.url);
const stompit = require("stompit");
const ports = { ActiveMQ: 0, "the gateway": 0 };
const clients: StompClient[] = [];
const persistent = { persistent: true };
let activeMq: JavaProcess;
let network: LocalNetwork;
let python: string;

beforeAll(async () => {
  ports.ActiveMQ = await findFreePort();
  [activeMq, network, python] = await Promise.all([
    startJava("StompBroker", { port: ports.ActiveMQ }, { project: "stomp" }),
    startTwoRegions({ gateway: { stompPort: 0, onProblem() {} } }),
    installPythonTool("stomp.py", "9.0.0", "python3"),
  ]);
  ports["the gateway"] = Number(new URL(network.stompUrls.us ?? "").port);
}, 600_000);

afterAll(async () => {
  for (const client of clients) client.crash();
  await Promise.all([activeMq?.kill(), network?.stop()]);
});

describe.concurrent.for(["ActiveMQ", "the gateway"] as const)("%s", (server) => {
  const isGateway = server === "the gateway";

  async function connect(headers?: StompHeaders) {
    const client = await connectStomp(ports[server], headers);
    clients.push(client);
    return client;
  }

  /** Returns a subscription that holds the three messages, and their order of arrival. */
  async function receiveThree(client: StompClient, queue: string, ack: string) {
    const subscription = await client.subscribe(queue, { ack });
    for (const [index, body] of ["1", "2", "3"].entries()) {
      await client.send(queue, body, persistent);
      await subscription.take(index + 1);
    }
    return subscription;
  }

  /** Returns what the queue still has, up to a marker that is sent after the expected messages. */
  async function readRest(queue: string, expectedCount: number) {
    const client = await connect();
    const rest = await client.subscribe(queue);
    if (expectedCount > 0) await rest.take(expectedCount);
    await client.send(queue, "marker");
    await client.waitFor(() => rest.received.find(({ text }) => text === "marker"));
    const messages = rest.received.filter(({ text }) => text !== "marker");
    return messages.map(({ text, headers }) => `${text} ${headers.redelivered}`).sort();
  }

  let deadLetters: Promise<Awaited<ReturnType<StompClient["subscribe"]>>> | undefined;

  /** Waits for a queue's dead letters. The tests share one subscription, so none steals another's. */
  async function readDeadLetters(queue: string, count: number): Promise<string[]> {
    deadLetters ??= connect().then((client) => client.subscribe("/queue/ActiveMQ.DLQ"));
    const { received } = await deadLetters;
    const list = () => received.filter(({ headers }) => headers["original-destination"] === queue);
    await vi.waitUntil(() => list().length >= count, longWait);
    return list()
      .map(({ text }) => text)
      .sort();
  }

  test.for([
    ["1.0,1.1,1.2", "1.2"],
    ["1.1,1.0", "1.1"],
    ["1.0", "1.0"],
  ])("answers the versions %s with %s", async ([offered = "", version], { expect }) => {
    const id = `version-${version}`;
    const client = await connect({ "accept-version": offered, "client-id": id, "request-id": 7 });
    const headers = { version, session: id, "heart-beat": "0,0", "response-id": "7" };
    expect(client.frames[0]?.headers).toMatchObject(headers);
  });

  test.for([{ "accept-version": "2.0" }, { "heart-beat": "often" }])(
    "refuses CONNECT with %j",
    async (headers, { expect }) => {
      await expect(connect(headers)).rejects.toThrow(/version|STOMP|heart-beat/);
    },
  );

  test("refuses a client id that is in use", async ({ expect }) => {
    await connect({ "client-id": "taken" });
    await expect(connect({ "client-id": "taken" })).rejects.toThrow("taken");
  });

  test("sends heartbeats", async ({ expect }) => {
    const client = await connect({ "heart-beat": "0,200" });
    expect(client.frames[0]?.headers["heart-beat"]).toBe("200,0");
    await client.waitFor(() => client.countHeartbeats() > 3 || undefined);
  });

  test("passes on the standard headers and properties", async ({ expect }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/headers");
    const headers = {
      "correlation-id": "c1",
      "reply-to": "/topic/answers",
      type: "order",
      priority: "7",
      persistent: "true",
      expires: String(Date.now() + 3_600_000),
      timestamp: String(Date.now() - 5_000),
      "content-type": "text/plain",
      escaped: " a\\cb\\nc\\\\d é ",
      empty: "",
    };
    await client.send("/queue/headers", "héllo", {
      ...headers,
      redelivered: true,
      "message-id": "mine",
    });
    const message = await subscription.take(1);
    expect(message.text).toBe("héllo");
    expect(message.headers).toEqual({
      ...headers,
      destination: "/queue/headers",
      subscription: subscription.id,
      "message-id": expect.not.stringContaining("mine"),
    });
  });

  test("gives a bare message its defaults, and takes a bare name for a queue", async ({
    expect,
  }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/bare");
    await client.send("bare", "", { "reply-to": "my-address" });
    const { text, headers } = await subscription.take(1);
    expect(text).toBe("");
    expect(headers).toEqual({
      destination: "/queue/bare",
      subscription: subscription.id,
      "message-id": expect.any(String),
      timestamp: expect.stringMatching(/^\d{13}$/),
      expires: "0",
      priority: "4",
      "reply-to": "my-address",
    });
  });

  test("keeps a body with content-length as bytes", async ({ expect }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/bytes");
    const body = Buffer.from([0, 255, 10, 0]);
    await client.send("/queue/bytes", body, { "content-length": 4 });
    expect(await subscription.take(1)).toMatchObject({ body, headers: { "content-length": "4" } });
  });

  test("accepts lines that end in CRLF, and uses the first of repeated headers", async ({
    expect,
  }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/crlf");
    client.socket.write("\r\nSEND\r\ndestination:/queue/crlf\r\na:1\r\na:2\r\n\r\nbody\0\r\n");
    expect(await subscription.take(1)).toMatchObject({ text: "body", headers: { a: "1" } });
  });

  test.for([
    ["1.0", "client", ["3 true"]],
    ["1.1", "client", ["3 true"]],
    ["1.2", "client", ["3 true"]],
    ["1.1", "client-individual", ["1 true", "3 true"]],
    ["1.2", "client-individual", ["1 true", "3 true"]],
  ] as const)(
    "in %s with ack:%s, an ACK of the second of three leaves %j",
    async ([version, mode, rest], { expect }) => {
      const queue = `/queue/ack.${version}.${mode}`;
      const client = await connect({ "accept-version": version });
      const subscription = await receiveThree(client, queue, mode);
      await client.ack(await subscription.take(2));
      await client.disconnect();
      expect(await readRest(queue, rest.length)).toEqual(rest);
    },
  );

  test("with ack:auto, nothing returns", async ({ expect }) => {
    const client = await connect();
    await (await receiveThree(client, "/queue/auto", "auto")).unsubscribe();
    expect(await readRest("/queue/auto", 0)).toEqual([]);
  });

  test("redelivers after a lost connection", async ({ expect }) => {
    const client = await connect();
    await receiveThree(client, "/queue/lost", "client");
    client.crash();
    expect(await readRest("/queue/lost", 3)).toEqual(["1 true", "2 true", "3 true"]);
  });

  test("dead-letters only the message that a NACK names", async ({ expect }) => {
    const client = await connect();
    const subscription = await receiveThree(client, "/queue/nack", "client-individual");
    await client.nack(await subscription.take(2));
    expect(await readDeadLetters("/queue/nack", 1)).toEqual(["2"]);
    await client.disconnect();
    expect(await readRest("/queue/nack", 2)).toEqual(["1 true", "3 true"]);
  });

  test("delivers no more than the prefetch size", async ({ expect }) => {
    const [client, other] = [await connect(), await connect()];
    const headers = { ack: "client", "activemq.prefetchSize": 1 };
    const subscription = await client.subscribe("/queue/prefetch", headers);
    await client.send("/queue/prefetch", "1");
    await subscription.take(1);
    await client.send("/queue/prefetch", "2");
    const competitor = await other.subscribe("/queue/prefetch");
    expect((await competitor.take(1)).text).toBe("2");
    await competitor.unsubscribe();
    await client.send("/queue/prefetch", "3");
    await client.ack(await subscription.take(1));
    expect((await subscription.take(2)).text).toBe("3");
  });

  test("sends at a COMMIT, and not after an ABORT", async ({ expect }) => {
    const client = await connect();
    for (const [transaction, end] of Object.entries({ a: "ABORT", b: "COMMIT" })) {
      await client.request("BEGIN", { transaction });
      await client.send("/queue/commit", transaction, { transaction });
      await client.request(end, { transaction });
    }
    expect(await readRest("/queue/commit", 1)).toEqual(["b undefined"]);
  });

  test.for(["client", "client-individual"])(
    "with ack:%s, an aborted ACK can be repeated, and its message is not sent again",
    async (mode, { expect }) => {
      const client = await connect();
      const subscription = await receiveThree(client, `/queue/abort.${mode}`, mode);
      for (const [transaction, end] of Object.entries({ a: "ABORT", b: "COMMIT" })) {
        await client.request("BEGIN", { transaction });
        await client.ack(await subscription.take(1), { transaction });
        await client.request(end, { transaction });
      }
      await client.disconnect();
      expect(subscription.texts()).toEqual(["1", "2", "3"]);
      expect(await readRest(`/queue/abort.${mode}`, 2)).toEqual(["2 true", "3 true"]);
    },
  );

  test("compares a header with a number in a selector", async ({ expect }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/selected", { selector: "n > 5" });
    for (const n of ["3", "10"]) await client.send("/queue/selected", n, { n });
    expect((await subscription.take(1)).text).toBe("10");
    // The broker may scan the queue while the message waits, and SQS counts that as a receive.
    const rest = isGateway ? /^3 (undefined|true)$/ : /^3 undefined$/;
    expect(await readRest("/queue/selected", 1)).toEqual([expect.stringMatching(rest)]);
    expect(subscription.texts()).toEqual(["10"]);
  });

  test.for([
    ["/topic/selected", "n > 5"],
    ["/temp-queue/selected", "n > 5"],
    ["/queue/shared.replies", "JMSCorrelationID = '10'"],
  ])("applies a selector to %s", async ([destination = "", selector = ""], { expect }) => {
    const client = await connect();
    const subscription = await client.subscribe(destination, { selector });
    for (const n of ["3", "10"]) await client.send(destination, n, { n, "correlation-id": n });
    expect((await subscription.take(1)).text).toBe("10");
  });

  test("gives an exclusive consumer every message", async ({ expect }) => {
    const [client, other] = [await connect(), await connect()];
    const exclusive = await client.subscribe("/queue/exclusive", { "activemq.exclusive": true });
    await client.send("/queue/exclusive", "first");
    await exclusive.take(1);
    const standby = await other.subscribe("/queue/exclusive", { "activemq.exclusive": true });
    for (const body of "abcd") await client.send("/queue/exclusive", body);
    await exclusive.take(5);
    expect(standby.received).toEqual([]);
  });

  test("unsubscribes by destination in version 1.0", async ({ expect }) => {
    const client = await connect({ "accept-version": "1.0" });
    const destination = "/queue/anonymous";
    await client.request("SUBSCRIBE", { destination });
    await client.request("UNSUBSCRIBE", { destination });
    await client.send(destination, "kept");
    expect(await readRest(destination, 1)).toEqual(["kept undefined"]);
  });

  test("delivers what follows a SUBSCRIBE without a receipt, also through a wildcard", async ({
    expect,
  }) => {
    const client = await connect();
    client.write("SUBSCRIBE", { id: "w", destination: "/topic/prices.>" });
    client.write("SEND", { destination: "/topic/prices.gold" }, "7");
    const message = await client.waitFor(() => client.frames[1]);
    expect(message).toMatchObject({ text: "7", headers: { destination: "/topic/prices.gold" } });
  });

  test("keeps a connection's own messages from a noLocal subscriber", async ({ expect }) => {
    const [client, other] = [await connect(), await connect()];
    const [foreign, all] = await Promise.all([
      client.subscribe("/topic/chat", { "activemq.noLocal": true }),
      client.subscribe("/topic/chat"),
    ]);
    await client.send("/topic/chat", "own");
    await all.take(1);
    await other.send("/topic/chat", "other");
    expect((await foreign.take(1)).text).toBe("other");
  });

  test("sends to each part of a composite name", async ({ expect }) => {
    const client = await connect();
    const parts = ["/queue/part", "/topic/part"];
    const subscriptions = await Promise.all(parts.map((name) => client.subscribe(name)));
    await client.send(parts.join(","), "both");
    const messages = await Promise.all(subscriptions.map(({ take }) => take(1)));
    expect(messages.map(({ headers }) => headers.destination)).toEqual(parts);
  });

  test("keeps a durable subscription's messages until it is deleted", async ({ expect }) => {
    const durable = { "activemq.subscriptionName": "audit" };
    const first = await connect({ "client-id": "durable" });
    const active = await first.subscribe("/topic/events", durable);
    const remove = (client: StompClient) =>
      client.request("UNSUBSCRIBE", { id: active.id, ...durable });
    await expect(remove(first)).rejects.toThrow(/in use|has a subscriber/);
    await first.disconnect();
    await (await connect()).send("/topic/events", "while away", persistent);
    const second = await vi.waitFor(() => connect({ "client-id": "durable" }), longWait);
    const resumed = await second.subscribe("/topic/events", durable);
    expect((await resumed.take(1)).text).toBe("while away");
    await resumed.unsubscribe();
    await remove(second);
  });

  test.for(["queue", "topic"])("carries a reply to a temporary %s", async (kind, { expect }) => {
    const [requester, responder] = [await connect(), await connect()];
    const name = `/temp-${kind}/replies`;
    const replies = await requester.subscribe(name);
    const requests = await responder.subscribe(`/queue/ask.${kind}`);
    await requester.send(`/queue/ask.${kind}`, "question", { "reply-to": name });
    const replyTo = (await requests.take(1)).headers["reply-to"] ?? "";
    expect(replyTo).toMatch(new RegExp(`^/remote-temp-${kind}/.`));
    await responder.send(replyTo, "answer");
    expect(await replies.take(1)).toMatchObject({ text: "answer", headers: { destination: name } });
  });

  test("browses a queue without consuming it", async ({ expect }) => {
    const client = await connect();
    await client.send("/queue/browsed", "kept", persistent);
    const browse = async () => {
      const browser = await client.subscribe("/queue/browsed", { browser: true });
      await client.waitFor(() => browser.received.find(({ headers }) => headers.browser === "end"));
      await browser.unsubscribe();
      expect(browser.texts()).toEqual(["kept", ""]);
    };
    await vi.waitFor(browse, longWait);
    expect(await readRest("/queue/browsed", 1)).toEqual(["kept undefined"]);
  });

  test("delays a message with AMQ_SCHEDULED_DELAY, and drops an expired one", async ({
    expect,
  }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/timed");
    const sentAt = Date.now();
    await client.send("/queue/timed", "expired", { expires: sentAt - 60_000 });
    await client.send("/queue/timed", "late", { AMQ_SCHEDULED_DELAY: 3_000 });
    expect((await subscription.take(1)).text).toBe("late");
    expect(Date.now() - sentAt).toBeGreaterThan(2_500);
  });

  test.for([
    ["SEND", {}],
    ["SEND", { destination: "/queue/a", transaction: "unknown" }],
    ["SEND", { destination: "/queue/a", "amq-msg-type": "map" }],
    ["SUBSCRIBE", { destination: "/queue/a" }],
    ["SUBSCRIBE", { id: 1, destination: "/queue/a", selector: "a >" }],
    ["SUBSCRIBE", { id: 1, destination: "/queue/a", "activemq.subscriptionName": "a" }],
    ["UNSUBSCRIBE", { id: "unknown" }],
    ["ACK", { id: "unknown" }],
    ["COMMIT", { transaction: "unknown" }],
  ] as const)(
    "refuses %s with %j, and keeps the connection",
    async ([command, headers], { expect }) => {
      const client = await connect({ "client-id": crypto.randomUUID() });
      await expect(client.request(command, headers)).rejects.not.toThrow("disconnected");
      await client.request("BEGIN", { transaction: "next" });
    },
  );

  test.for(["HELLO\n\n\0", "CONNECT\n\n\0", "SEND\ndestination:a\ncontent-length:1\n\nab\0"])(
    "closes the connection after %j",
    async (bytes, { expect }) => {
      const client = await connect();
      client.socket.write(bytes);
      await client.closed;
      expect(client.frames.at(-1)?.command).toBe("ERROR");
    },
  );

  test("ignores the content-length of an ACK, and accepts a header without a colon", async ({
    expect,
  }) => {
    const client = await connect();
    const subscription = await client.subscribe("/queue/lengths", { ack: "client" });
    client.socket.write("SEND\ndestination:/queue/lengths\nurgent\ncontent-length:3\n\none\0");
    const message = await subscription.take(1);
    await client.ack(message, { "content-length": 400 });
    await subscription.unsubscribe();
    expect(message.headers.urgent).toBe("");
    expect(await readRest("/queue/lengths", 0)).toEqual([]);
  });

  test("keeps a durable subscription with a long client id and name", async ({ expect }) => {
    const id = { "client-id": "c".repeat(300) };
    const name = { "activemq.subscriptionName": "n".repeat(300) };
    const first = await connect(id);
    await (await first.subscribe("/topic/long", name)).unsubscribe();
    await first.send("/topic/long", "kept", persistent);
    await first.disconnect();
    const subscription = await (await connect(id)).subscribe("/topic/long", name);
    expect(first.frames[0]?.headers.session).toBe(id["client-id"]);
    expect((await subscription.take(1)).text).toBe("kept");
  });

  test("accepts a retroactive subscription", async ({ expect }) => {
    const client = await connect();
    const subscription = await client.subscribe("/topic/past", { "activemq.retroactive": true });
    await client.send("/topic/past", "new");
    expect((await subscription.take(1)).text).toBe("new");
  });

  describe("with jms-map-json", () => {
    const transformation = "jms-map-json";
    const entries = [
      '{"string":["a","é 日本"]},{"string":["b",12]},{"string":["c","1.50"]},{"string":["d",""]}',
      '{"string":"e","int":1},{"string":"f","long":9223372036854775807},{"string":"g","float":1.1}',
      '{"string":"h","double":"NaN"},{"string":"i","boolean":true},{"string":"j","char":"x"}',
      '{"string":"k","byte-array":"AQI="},{"string":"l","null":""},{"string":"m","short":3}',
    ];

    test.for([
      ["every type", transformation, `{"map":{"entry":[${entries}]}}`],
      ["one entry", "jms-json", '{"map":{"entry":{"string":["a","b"]}}}'],
      ["no entry", transformation, '{"map":""}'],
    ])("converts a map with %s for %s", async ([name = "", wanted = "", body = ""], { expect }) => {
      const client = await connect();
      const queue = `/queue/map.${name.replace(" ", "-")}`;
      const subscription = await client.subscribe(queue, { transformation: wanted });
      await client.send(queue, body.replace(":", " : "), { transformation });
      const { text, headers } = await subscription.take(1);
      expect([text, headers.transformation]).toEqual([body, transformation]);
      expect(headers).not.toHaveProperty("SpanMQ_BodyType");
    });

    test("leaves malformed text, and a frame with content-length, as they are", async ({
      expect,
    }) => {
      const client = await connect();
      const subscription = await client.subscribe("/queue/no-map", { transformation });
      await client.send("/queue/no-map", "Hello", { transformation });
      const malformed = await subscription.take(1);
      const sized = { transformation, "content-length": 10, "amq-msg-type": "text" };
      await client.send("/queue/no-map", '{"map":{}}', sized);
      expect(malformed.headers["transformation-error"]).toBeDefined();
      expect([malformed.text, (await subscription.take(2)).text]).toEqual(["Hello", '{"map":{}}']);
    });
  });

  describe("differs as the manual says", () => {
    test("after a failed SEND without a receipt", async ({ expect }) => {
      const client = await connect();
      client.write("SEND", {});
      const next = client.request("BEGIN", { transaction: "next" });
      await (isGateway ? expect(next).rejects.toThrow("disconnected") : next);
      expect(client.frames[1]?.command).toBe("ERROR");
    });

    test.for([{ ack: "client_individual" }, { "activemq.subscriptionName": "a" }])(
      "for a SUBSCRIBE with %j",
      async (headers, { expect }) => {
        const subscription = (await connect()).subscribe("/topic/doubtful", headers);
        await (isGateway ? expect(subscription).rejects.toThrow(/ack|client-id/) : subscription);
      },
    );

    test("for a NACK of a message without the header persistent", async ({ expect }) => {
      const client = await connect();
      const subscription = await client.subscribe("/queue/failed", { ack: "client-individual" });
      await client.send("/queue/failed", "bare");
      await client.nack(await subscription.take(1));
      await client.send("/queue/failed", "persistent", persistent);
      await client.nack(await subscription.take(2));
      const kept = isGateway ? ["bare", "persistent"] : ["persistent"];
      expect(await readDeadLetters("/queue/failed", kept.length)).toEqual(kept);
    });

    test("for the headers of a message group", async ({ expect }) => {
      const client = await connect();
      const subscription = await client.subscribe("/queue/grouped", {
        selector: "JMSXGroupID = 'g'",
      });
      await client.send("/queue/grouped", "", { JMSXGroupID: "g", JMSXGroupSeq: 2 });
      const { JMSXGroupID, JMSXGroupSeq } = (await subscription.take(1)).headers;
      expect([JMSXGroupID, JMSXGroupSeq]).toEqual(isGateway ? ["g", "2"] : [undefined, undefined]);
    });

    test("for a transformation", async ({ expect }) => {
      const client = await connect();
      const subscription = await client.subscribe("/queue/transformed");
      const body = "<map><entry><string>a</string><string>b</string></entry></map>";
      await client.send("/queue/transformed", body, { transformation: "jms-map-xml" });
      const { text, headers } = await subscription.take(1);
      expect(headers["transformation-error"]).toBeUndefined();
      expect(text).toBe(isGateway ? body : "");
    });

    test("for a backslash in version 1.0", async ({ expect }) => {
      const [sender, receiver] = [await connect({ "accept-version": "1.0" }), await connect()];
      const subscription = await receiver.subscribe("/queue/backslash");
      await sender.send("/queue/backslash", "", { path: "a\\nb" });
      expect((await subscription.take(1)).headers.path).toBe(isGateway ? "a\\\\nb" : "a\\nb");
    });

    test("for a frame before CONNECT", async ({ expect }) => {
      const client = await openStomp(ports[server]);
      clients.push(client);
      client.write("BEGIN", { transaction: "early" });
      expect((await client.waitFor(() => client.frames[0])).command).toBe("ERROR");
      if (isGateway) await client.closed;
    });
  });

  test("serves stomp.py in each version", async ({ expect }) => {
    const script = join(import.meta.dirname, "stomp/client.py");
    const { stdout } = await promisify(execFile)(python, [script, String(ports[server])]);
    const result = {
      request: "00ff",
      note: "é:b",
      reply: "héllo",
      correlationId: "c:1",
      otherFrames: 0,
    };
    expect(JSON.parse(stdout)).toEqual([result, result, result]);
  });

  test("serves stompit", async ({ expect }) => {
    const address = { host: "127.0.0.1", port: ports[server] };
    const client = await promisify(stompit.connect)({
      ...address,
      connectHeaders: { "heart-beat": "10000,10000" },
    });
    const received = Promise.withResolvers<object>();
    client.on("error", received.reject);
    const source = { destination: "/queue/stompit", ack: "client-individual" };
    client.subscribe(source, async (error: Error | null, message: never) => {
      if (error) return received.reject(error);
      const { headers } = message as { headers: Record<string, string> };
      const text = await readText(message);
      client.ack(message);
      received.resolve({ text, note: headers.note });
    });
    const transaction = client.begin();
    transaction.send({ destination: source.destination, note: "a:b\nc" }).end("héllo");
    transaction.commit();
    expect(await received.promise).toEqual({ text: "héllo", note: "a:b\nc" });
    await promisify(client.disconnect.bind(client))();
    expect(await readRest(source.destination, 0)).toEqual([]);
  });
});
