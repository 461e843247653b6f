// What ActiveMQ does alike is in test/brokers/gateway-stomp.test.ts.

import * as fc from "fast-check";
import { describe, expect, onTestFinished, test } from "vitest";
import { Refusal } from "../../../gateway/errors.ts";
import { type GatewayOptions, parseGatewayOptions } from "../../../gateway/options.ts";
import { Listener } from "../../../gateway/server/listener.ts";
import { createStompProtocol } from "../../../gateway/stomp/protocol.ts";
import { numbered } from "../../client/fake-broker.ts";
import { useSteppingClock } from "../../support/stepping-clock.ts";
import {
  connectStomp,
  openStomp,
  type StompHeaders,
  toStompBytes,
} from "../../support/stomp-client.ts";
import { accessDenied, deniedAfterRetry, soon, startGateway } from "../jms/fake-gateway.ts";
import { createCertificate } from "../server/certificate.ts";
import { mutationsOf } from "../server/fuzz.ts";

async function start(options: Partial<GatewayOptions> = {}, policy?: object) {
  const gateway = await startGateway(options, policy);
  const port = await gateway.listener.listen(createStompProtocol(gateway.service), 0);

  async function connect(headers?: StompHeaders) {
    const client = await connectStomp(port, headers);
    onTestFinished(client.crash);
    return client;
  }

  /** Makes AWS hold each call of one action until the result is called. */
  function hold(heldAction: string) {
    const gate = Promise.withResolvers<void>();
    gateway.broker.beforeCall = (action) => action.startsWith(heldAction) && gate.promise;
    onTestFinished(() => gate.resolve());
    return gate.resolve;
  }

  const countCalls = (name: string) =>
    gateway.broker.calls
      .filter(({ action }) => action.startsWith(name))
      .flatMap(({ bodies }) => bodies).length;
  return { ...gateway, connectAmqp: gateway.connect, port, connect, hold, countCalls };
}

/** Resolves once the gateway has handled and answered what another client wrote before. */
async function passRoundTrip({ connect }: Awaited<ReturnType<typeof start>>) {
  await (await connect()).disconnect();
}

describe("a receipt", () => {
  test.for(["BEGIN", "DISCONNECT"])(
    "for a SEND, or for a later %s, waits for AWS",
    async (command) => {
      const gateway = await start();
      const release = gateway.hold("SendMessage");
      const client = await gateway.connect();
      const receipts = [
        client.send("/queue/a", "one"),
        client.request(command, { transaction: "t" }),
      ];
      await soon(() => gateway.countCalls("SendMessage")).toBe(1);
      await passRoundTrip(gateway);
      expect(client.frames).toHaveLength(1);
      release();
      await Promise.all(receipts);
      expect(client.frames.map(({ headers }) => headers["receipt-id"])).toEqual([
        undefined,
        "r1",
        "r2",
      ]);
      expect(gateway.broker.sentBodies).toEqual(["one"]);
    },
  );

  test("for an ACK waits until SQS has deleted the message", async () => {
    const gateway = await start();
    gateway.broker.enqueue(["one"]);
    const client = await gateway.connect();
    const message = await (await client.subscribe("/queue/a", { ack: "client" })).take(1);
    const release = gateway.hold("DeleteMessage");
    const acknowledged = client.ack(message);
    await soon(() => gateway.countCalls("DeleteMessage")).toBe(1);
    await passRoundTrip(gateway);
    expect(client.frames.at(-1)).toBe(message);
    release();
    await acknowledged;
    expect(gateway.broker.queue.size).toBe(0);
    expect(gateway.counters).toMatchObject({ deliveredCount: 1, acknowledgedCount: 1 });
  });

  test.for(["SEND", "COMMIT"])(
    "is never written for a %s whose result is unknown",
    async (command) => {
      const { broker, connect } = await start();
      broker.beforeCall = (action) => {
        if (action.startsWith("SendMessage")) throw deniedAfterRetry();
      };
      const client = await connect();
      await client.request("BEGIN", { transaction: "t" });
      await client.send("/queue/a", "one", { transaction: "t" });
      const headers = command === "SEND" ? { destination: "/queue/a" } : { transaction: "t" };
      await expect(client.request(command, headers)).rejects.toThrow(
        /disconnected.*may or may not/,
      );
    },
  );

  test("is never written after a SEND that failed without one", async () => {
    const { broker, connect, counters } = await start();
    const client = await connect();
    broker.beforeCall = (action) => {
      if (action.startsWith("SendMessage")) throw accessDenied();
    };
    await expect(client.send("/queue/a", "told")).rejects.toThrow(/^(?!disconnected)/);
    client.write("SEND", { destination: "/queue/a" }, "lost");
    await expect(client.disconnect()).rejects.toThrow("disconnected");
    expect(broker.problems.map(String)).toEqual([
      expect.stringContaining("without a receipt failed"),
    ]);
    expect(counters.rejectedCount).toBe(2);
  });

  test("is never written after a COMMIT that failed without one", async () => {
    const { broker, connect } = await start();
    const client = await connect();
    broker.beforeCall = (action) => {
      if (action.startsWith("SendMessage")) throw accessDenied();
    };
    await client.request("BEGIN", { transaction: "t" });
    await client.send("/queue/a", "lost", { transaction: "t" });
    client.write("COMMIT", { transaction: "t" });
    expect(await client.disconnect().then(() => "a receipt", String)).toContain("disconnected");
    expect(broker.problems.map(String)).toContainEqual(
      expect.stringContaining("COMMIT without a receipt failed"),
    );
  });

  test("reaches a client that has ended its side of the socket", async () => {
    const { connect } = await start();
    const client = await connect();
    client.write("SEND", { destination: "/queue/a" }, "one");
    client.socket.end(toStompBytes("DISCONNECT", { receipt: "bye" }));
    await client.closed;
    expect(client.frames.at(-1)?.headers).toEqual({ "receipt-id": "bye" });
  });
});

test("no property can pose as a reserved header", async () => {
  const { broker, connect } = await start();
  const names = ["ack", "content-length", "persistent", "redelivered", "transaction", "note"];
  broker.messageAttributes = Object.fromEntries(
    names.map((name) => [name, { DataType: "String", StringValue: "1" }]),
  );
  broker.enqueue(["one"]);
  const { headers, text } = await (await (await connect()).subscribe("/queue/a")).take(1);
  expect(names.filter((name) => headers[name] === "1")).toEqual(["note"]);
  expect(text).toBe("one");
});

describe("a transaction", () => {
  test("rolls back if one of its sends was refused", async () => {
    const { broker, connect } = await start();
    const client = await connect();
    const transaction = "t";
    await client.request("BEGIN", { transaction });
    await client.send("/queue/a", "good", { transaction });
    await expect(client.send("/queue/a", "bad", { transaction, expires: "soon" })).rejects.toThrow(
      "expires",
    );
    await expect(client.request("COMMIT", { transaction })).rejects.toThrow("rolled back");
    expect(broker.sent).toEqual([]);
  });

  test("makes room for the next message with its ACK, and outlasts the subscription", async () => {
    const { broker, connect } = await start();
    broker.enqueue(["one", "two"]);
    const client = await connect();
    const headers = { ack: "client", "activemq.prefetchSize": 1 };
    const subscription = await client.subscribe("/queue/a", headers);
    await client.request("BEGIN", { transaction: "t" });
    for (const count of [1, 2])
      await client.ack(await subscription.take(count), { transaction: "t" });
    await subscription.unsubscribe();
    expect(broker.queue.size).toBe(2);
    await client.request("COMMIT", { transaction: "t" });
    expect(broker.queue.size).toBe(0);
  });
});

describe("an unacknowledged message", () => {
  test.for([
    ["disconnect", 0],
    ["crash", 1],
  ] as const)("after a %s counts as %d failures", async ([ending, count]) => {
    const redeliveryPolicy = {
      maximumRedeliveries: 5,
      initialRedeliveryDelay: 0,
      redeliveryDelay: 0,
    };
    const { broker, connect } = await start({}, { redeliveryPolicy });
    broker.enqueue(["one", "two"]);
    const client = await connect();
    await (await client.subscribe("/queue/a", { ack: "client" })).take(2);
    await client[ending]();
    const successor = await (await connect()).subscribe("/queue/a", { ack: "client" });
    await successor.take(2);
    expect(successor.received.map(({ headers }) => headers.redelivered)).toEqual(["true", "true"]);
    expect(broker.problems).toHaveLength(count);
  });

  test("does not go to an ack:auto subscription of a client that is disconnecting", async () => {
    const gateway = await start();
    const client = await gateway.connect();
    const automatic = await client.subscribe("/queue/a");
    const release = gateway.hold("SendMessage");
    client.write("SEND", { destination: "/queue/b" }, "slow");
    const disconnected = client.disconnect();
    await soon(() => gateway.countCalls("SendMessage")).toBe(1);
    gateway.broker.enqueue(["one", "two"]);
    await (await (await gateway.connect()).subscribe("/queue/a", { ack: "client" })).take(2);
    release();
    await disconnected;
    expect(automatic.received).toEqual([]);
  });
});

describe("backpressure", () => {
  test("stops reading while many sends wait for AWS", async () => {
    const gateway = await start();
    const release = gateway.hold("SendMessage");
    const client = await gateway.connect();
    for (const body of numbered(1_000)) client.write("SEND", { destination: "/queue/a" }, body);
    client.write("SEND", { receipt: "refused" });
    await soon(() => gateway.countCalls("SendMessage")).toBeGreaterThan(0);
    for (const _ of numbered(20)) await passRoundTrip(gateway);
    expect(gateway.counters.rejectedCount).toBe(0);
    release();
    await client.disconnect();
    expect(gateway.counters).toMatchObject({ sentCount: 1_000, rejectedCount: 1 });
  });

  test("handles the ACK of a client that is far behind with reading", async () => {
    // The running clock would stand still, because a write to the socket never ends.
    useSteppingClock();
    const { broker, connect, service, counters } = await start();
    broker.enqueue(numbered(120).map((name) => name.padEnd(200_000)));
    const client = await connect();
    const first = await (await client.subscribe("/queue/a", { ack: "client" })).take(1);
    client.socket.pause();
    await soon(() => [...service.connections].at(-1)?.canReceive()).toBe(false);
    // The gateway is already waiting for this chunk, so only the next one shows the difference.
    client.write("SEND", { destination: "/queue/b" });
    await soon(() => counters.sentCount).toBe(1);
    client.write("ACK", { id: first.headers.ack ?? "" });
    await soon(() => counters.acknowledgedCount).toBe(1);
    expect(counters.deliveredCount).toBeLessThan(120);
  });
});

describe("the gateway's shared rules", () => {
  const shop = { username: "shop", password: "a:b", send: ["queue://orders"] };
  const login = { login: "shop", passcode: "a:b" };

  test("check the login and its rights", async () => {
    const { connect, listener } = await start({ users: [shop] });
    await expect(connect()).rejects.toThrow("wrong username or password");
    await expect(connect({ ...login, passcode: "guess" })).rejects.toThrow("wrong username");
    expect(listener.violationCount).toBe(2);
    const client = await connect(login);
    await client.send("/queue/orders", "allowed");
    await expect(client.send("/queue/orders,/topic/orders", "")).rejects.toThrow("may not send");
    await expect(client.subscribe("/queue/orders")).rejects.toThrow("may not consume");
    listener.updateAccess({ users: [{ ...shop, password: "new" }] });
    await client.closed;
    expect(client.frames.at(-1)?.headers["error-code"]).toBe("unavailable");
  });

  test("handle no frame behind a refused login", async () => {
    const { port, broker } = await start({ users: [shop] });
    const client = await openStomp(port);
    const send = toStompBytes("SEND", { destination: "/queue/orders" });
    client.socket.write(Buffer.concat([toStompBytes("CONNECT", { login: "shop" }), send]));
    await client.closed;
    expect(client.frames.map(({ command }) => command)).toEqual(["ERROR"]);
    expect(broker.calls).toEqual([]);
  });

  test("serve TLS with the gateway's certificate", async () => {
    const tls = createCertificate();
    const { service, broker } = await start();
    const listener = new Listener(
      parseGatewayOptions({ network: "n", broker: "a", tls }),
      () => {},
    );
    onTestFinished(() => listener.close());
    const port = await listener.listen(createStompProtocol(service), 0);
    const client = await connectStomp(port, {}, { ca: tls.cert, servername: "localhost" });
    await client.send("/queue/a", "secret");
    await client.disconnect();
    expect(broker.sentBodies).toEqual(["secret"]);
    await expect(connectStomp(port)).rejects.toThrow("disconnected");
  });

  test("count connections and client ids across protocols", async () => {
    const { connect, connectAmqp } = await start({ limits: { maxConnections: 3 } });
    await connectAmqp("taken");
    await expect(connect({ "client-id": "taken" })).rejects.toThrow("is in use");
    await connect();
    await expect(connect()).rejects.toThrow("maxConnections");
  });

  test("shorten a long client id alike in each protocol", async () => {
    const { connect, connectAmqp, service } = await start();
    const id = "c".repeat(300);
    await connectAmqp(id);
    await expect(connect({ "client-id": id })).rejects.toThrow("in use");
    expect([...service.connections].at(-1)?.clientID).toHaveLength(100);
  });

  test("limit the subscriptions of one connection", async () => {
    const client = await (await start({ limits: { maxLinks: 1 } })).connect();
    const first = await client.subscribe("/queue/a");
    await expect(client.subscribe("/queue/b")).rejects.toThrow("maxLinks");
    await first.unsubscribe();
    await client.subscribe("/queue/b");
  });

  test("map a name to its FIFO queue, and keep the order of sends", async () => {
    const { broker, connect } = await start({ fifo: ["queue://a"] });
    const client = await connect();
    await Promise.all(numbered(20).map((body) => client.send("/queue/a", body)));
    expect(broker.sentBodies).toEqual(numbered(20));
    expect(broker.sent[0]).toHaveProperty("MessageGroupId");
  });

  test("close a silent client only if it promised heartbeats", async () => {
    const { connect } = await start({ limits: { idleTimeoutMs: 1_000 } });
    const [quiet, silent] = [await connect(), await connect({ "heart-beat": "100,0" })];
    await silent.closed;
    expect(silent.frames.at(-1)?.text).toContain("idleTimeoutMs");
    await quiet.send("/queue/a", "still here");
  });

  test("let a delivery finish before the gateway stops", async () => {
    const { broker, connect, listener } = await start();
    broker.enqueue(["one"]);
    const client = await connect();
    const message = await (await client.subscribe("/queue/a", { ack: "client" })).take(1);
    const stopped = listener.close();
    await client.send("/queue/b", "result");
    await client.ack(message);
    await Promise.all([stopped, client.closed]);
    expect(client.frames.at(-1)?.text).toBe("the gateway is stopping");
    expect(broker.queue.size).toBe(0);
  });

  test("show what each connection consumes, and close one with a reason", async () => {
    const { service, connect, client: amqp } = await start();
    await amqp.createConsumer("a");
    const client = await connect();
    await client.subscribe("/queue/b");
    const connections = [...service.connections];
    expect(connections.map((each) => each.listConsumed().map(({ name }) => name))).toEqual([
      ["a"],
      ["b"],
    ]);
    for (const each of connections) each.close(new Refusal("unavailable", "moved"));
    await client.closed;
    expect(client.frames.at(-1)?.text).toBe("moved");
    expect(await amqp.ended).toMatchObject({
      condition: "amqp:connection:forced",
      description: "moved",
    });
  });
});

test("damaged conversations end only their own connections", async () => {
  const { port, connect, listener, service } = await start();
  const bystander = await connect();
  const conversation = Buffer.concat([
    toStompBytes("CONNECT", { "accept-version": "1.2", "heart-beat": "100,100" }),
    toStompBytes("SUBSCRIBE", { id: 1, destination: "/queue/a", ack: "client", receipt: 1 }),
    toStompBytes("BEGIN", { transaction: "t" }),
    toStompBytes("SEND", { destination: "/queue/b", transaction: "t", "content-length": 1 }, "x"),
    toStompBytes("ACK", { id: 1, transaction: "t" }),
    toStompBytes("COMMIT", { transaction: "t" }),
    toStompBytes("UNSUBSCRIBE", { id: 1 }),
    toStompBytes("DISCONNECT", { receipt: 2 }),
  ]);
  await fc.assert(
    fc.property(mutationsOf(conversation), async (bytes) => {
      const client = await openStomp(port);
      client.socket.end(bytes);
      await client.closed;
      expect(client.frames.map(({ text }) => text).join()).not.toContain("could not handle");
    }),
    { numRuns: 300 },
  );
  await bystander.send("/queue/b", "unharmed");
  expect(listener.violationCount).toBeGreaterThan(50);
  await soon(() => service.connections.size).toBe(2);
});
