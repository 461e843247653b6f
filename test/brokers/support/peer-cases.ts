import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { Gateway } from "../../../gateway/index.ts";
import {
  createTexts,
  expectOnce,
  type PeerNetwork,
  type PeerNetworkOptions,
  startPeerNetwork,
  wait,
} from "./peer.ts";

export type Setup = Awaited<ReturnType<typeof startConnected>>;
export type Cases = Record<string, (setup: Setup) => Promise<void>>;

/** Runs the cases at the same time, on one ActiveMQ broker and one network. */
export function testCases(version: 5 | 6, cases: Cases, options?: PeerNetworkOptions): void {
  let setup: Setup;
  beforeAll(async () => {
    setup = await startConnected(version, options);
  });
  afterAll(() => setup?.stop());
  for (const [title, run] of Object.entries(cases))
    test.concurrent(title, { timeout: 600_000 }, () => run(setup));
}

/** The connector `main` carries everything but `solo.>`, for which a case adds its own connector. */
async function startConnected(version: 5 | 6, options?: PeerNetworkOptions) {
  const setup = await startPeerNetwork(version, options);
  const gateway = await setup.startGateway({ fifo: ["queue://ledger"] });
  const excluded = ["queue://solo.>", "topic://solo.>"];
  await setup.dc1.connect("main", gateway.openwireUrl ?? "", { excluded });
  return { ...setup, gateway };
}

export const sampleCases: Cases = {
  async "messages follow consumers that start later, and stop when they leave"(setup) {
    const { dc1, consume, send, admin } = setup;
    const [inbound, outbound] = [createTexts("in", 20), createTexts("out", 20)];
    await dc1.send("queue://late.in", inbound);
    await send("eu", "queue://late.out", outbound);

    const spanMq = await consume("eu", "queue://late.in");
    const activeMq = await dc1.consume("late", "queue://late.out");
    await expectOnce(() => spanMq.texts, inbound);
    await expectOnce(activeMq.read, outbound);
    const listConsumers = async () =>
      (await admin.listConsumers({ broker: "us", destination: "queue://late.out" })).items;
    expect((await listConsumers())[0]?.name).toBe("ActiveMQ peer dc1/main");

    await Promise.all([spanMq.connection.close(), activeMq.close()]);
    await dc1.waitFor("queue://late.in", { subscriptions: 0, messages: 0 });
    await vi.waitFor(async () => expect(await listConsumers()).toEqual([]), wait);
  },

  async "each subscriber on both sides gets each topic message once"(setup) {
    const { dc1, consume, send, waitForPeerConsumer } = setup;
    const exact = await consume("us", "topic://prices.tea");
    await dc1.waitFor("topic://prices.tea", { subscriptions: 1 });
    const wildcard = await consume("eu", "topic://prices.>");
    const activeMq = [
      await dc1.consume("exact", "topic://prices.tea"),
      await dc1.consume("wildcard", "topic://prices.*"),
    ];
    await dc1.waitFor("topic://prices.tea", { subscriptions: 2 });
    await waitForPeerConsumer("topic://prices.tea");
    await waitForPeerConsumer("topic://prices.*");
    const texts = ["dc1", "us", "eu"].map((source) => createTexts(source, 10));

    await dc1.send("topic://prices.tea", texts[0] ?? []);
    await send("us", "topic://prices.tea", texts[1] ?? []);
    await send("eu", "topic://prices.tea", texts[2] ?? []);

    const readers = [() => exact.texts, () => wildcard.texts, ...activeMq.map(({ read }) => read)];
    for (const read of readers) await expectOnce(read, texts.flat());
    // A duplicate would arrive before these.
    await dc1.send("topic://prices.tea", ["last-dc1"]);
    await send("eu", "topic://prices.tea", ["last-eu"]);
    for (const read of readers) await expectOnce(read, [...texts.flat(), "last-dc1", "last-eu"]);
  },

  async "requests get their replies in both directions"({ dc1, open, waitForPeerConsumer }) {
    const eu = await open("eu");
    await eu.consume("quotes.spanmq", (request) => eu.reply(request, request.text.toUpperCase()));
    await dc1.consume("replier", "queue://quotes.activemq");
    await waitForPeerConsumer("queue://quotes.activemq");

    for (const text of ["tea", "rice"]) {
      expect(await dc1.request("queue://quotes.spanmq", text)).toBe(text.toUpperCase());
      const reply = await eu.request("quotes.activemq", text, { timeout: wait.timeout });
      expect(reply.text).toBe(text.toUpperCase());
    }
  },

  async "ActiveMQ dead-letters a message that is too large, and the rest continue"(setup) {
    const { dc1, consume, gateway } = setup;
    const { texts } = await consume("us", "queue://sizes");

    await dc1.send("queue://sizes", ["before", "x".repeat(1_100_000), "after"]);

    await expectOnce(() => texts, ["before", "after"]);
    await dc1.waitFor("queue://sizes", { messages: 0 });
    expect(readCounters(gateway).refusedCount).toBe(1);
    expect(setup.problems).toContainEqual(
      expect.stringContaining("ActiveMQ dead-letters a message of queue://sizes"),
    );
    const deadLetters = await dc1.consume("dead", "queue://ActiveMQ.DLQ");
    await vi.waitUntil(async () => (await deadLetters.read()).includes("x".repeat(100)), wait);
    const causes = (await deadLetters.readMessages()).map(
      ({ text, properties }) => `${text}: ${properties.dlqDeliveryFailureCause}`,
    );
    expect(causes).toEqual([expect.stringContaining("largeMessages")]);
  },
};

export const otherCases: Cases = {
  async "a one-way connector serves earlier consumers, and forwards nothing back"(setup) {
    const { dc1, consume, send, gateway, admin } = setup;
    const { texts } = await consume("eu", "queue://solo.oneway.in");
    const activeMq = await dc1.consume("oneway", "queue://solo.oneway.out");
    await send("us", "queue://solo.oneway.out", ["stays"]);
    await dc1.send("queue://solo.oneway.in", createTexts("in", 20));

    await dc1.connect("oneway", gateway.openwireUrl ?? "", {
      options: { duplex: false, syncDurableSubs: true },
      included: ["queue://solo.oneway.>"],
    });

    await expectOnce(() => texts, createTexts("in", 20));
    expect(await activeMq.read()).toEqual([]);
    const consumers = await admin.listConsumers({ destination: "queue://solo.oneway.out" });
    expect(consumers.items).toEqual([]);
    expect(setup.problems).toContainEqual(expect.stringMatching(/oneway: .*syncDurableSubs/));
  },

  async "a queue with consumers on both sides has each message cross at most once"(setup) {
    const { dc1, consume, send, waitForPeerConsumer, gateway } = setup;
    const address = "queue://solo.shared";
    const spanMq = await consume("us", address);
    const activeMq = await dc1.consume("shared", address);
    await dc1.connect("shared", gateway.openwireUrl ?? "", {
      included: [address],
      options: { decreaseNetworkConsumerPriority: false },
    });
    await dc1.waitFor(address, { subscriptions: 1 });
    await waitForPeerConsumer(address);
    const [fromActiveMq, fromSpanMq] = [createTexts("dc1", 50), createTexts("eu", 50)];

    await Promise.all([dc1.send(address, fromActiveMq), send("eu", address, fromSpanMq)]);

    const read = async () => [...spanMq.texts, ...(await activeMq.read())];
    await expectOnce(read, [...fromActiveMq, ...fromSpanMq]);
    const crossed = {
      receivedCount: spanMq.texts.filter((text) => text.startsWith("dc1")).length,
      forwardedCount: (await activeMq.read()).filter((text) => text.startsWith("eu")).length,
    };
    expect(Math.min(...Object.values(crossed))).toBeGreaterThan(0);
    await vi.waitFor(() => expect(readCounters(gateway, "shared")).toMatchObject(crossed), wait);
  },

  async "a backlog returns to ActiveMQ from the gateway's broker"(setup) {
    await returnBacklog(setup, "us", "queue://backlog");
  },

  async "a backlog returns from another broker with replayWhenNoConsumers"(setup) {
    await returnBacklog(setup, "eu", "queue://backlog.replayed");
  },

  async "durable subscribers miss nothing while they or the connector are down"(setup) {
    const { dc1, consume, send, waitForPeerConsumer, gateway, admin } = setup;
    const address = "topic://solo.audit.x";
    const connect = () =>
      dc1.connect("durable", gateway.openwireUrl ?? "", { included: ["topic://solo.audit.>"] });
    await connect();
    // ActiveMQ would fold the durable subscription into this one.
    const wildcard = await consume("us", "topic://solo.audit.>");
    await dc1.waitFor(address, { subscriptions: 1 });
    const first = await consume("eu", address, "auditor");
    const activeMq = await dc1.consume("auditor", address, true);
    await dc1.waitFor(address, { durables: 1 });
    await waitForPeerConsumer(address);
    await Promise.all([first.connection.close(), activeMq.close()]);
    const texts = ["dc1-up", "eu-up", "dc1-down", "eu-down"].map((name) => createTexts(name, 10));

    await dc1.send(address, texts[0] ?? []);
    await send("eu", address, texts[1] ?? []);
    await expectOnce(() => wildcard.texts, texts.slice(0, 2).flat());
    await vi.waitFor(() => expect(readCounters(gateway, "durable").forwardedCount).toBe(10), wait);
    await dc1.disconnect("durable");
    await dc1.send(address, texts[2] ?? []);
    await send("eu", address, texts[3] ?? []);
    await vi.waitFor(async () => {
      expect((await admin.status()).problems).toContainEqual(
        expect.objectContaining({
          message: expect.stringMatching(/^ActiveMQ peer dc1\/durable .* holds 10 messages/),
          command: ["durable", "delete", "activemq-peer/dc1/durable", "solo.audit.x"].concat(
            "--broker",
            "us",
          ),
        }),
      );
    }, wait);
    await connect();

    await vi.waitFor(() => expect(readCounters(gateway, "durable").forwardedCount).toBe(20), wait);
    const second = await consume("eu", address, "auditor");
    await expectOnce(() => second.texts, texts.flat());
    await expectOnce((await dc1.consume("auditor", address, true)).read, texts.flat());
  },

  async "unsubscribing removes the subscription on the other side"(setup) {
    const { dc1, consume, admin, waitForPeerConsumer } = setup;
    const address = "topic://news";
    const durable = await consume("us", address, "reader");
    await dc1.waitFor(address, { durables: 1 });
    const ordinary = await consume("us", address);
    const activeMq = await dc1.consume("reader", address, true);
    await waitForPeerConsumer(address);
    const listDurables = async () => (await admin.listDurables({ destination: address })).items;
    expect(await listDurables()).toHaveLength(2);

    await Promise.all([durable.connection.close(), activeMq.close()]);
    await activeMq.unsubscribe();
    const key = { broker: "us", clientID: "reader", subscriptionName: "audit" };
    await vi.waitFor(() => admin.deleteDurable(key), wait);

    await vi.waitFor(async () => expect(await listDurables()).toEqual([]), wait);
    await dc1.waitFor(address, { durables: 0, subscriptions: 1 });
    await dc1.send(address, ["still subscribed"]);
    await expectOnce(() => ordinary.texts, ["still subscribed"]);
  },

  async "the connector's filters apply in both directions"(setup) {
    const { dc1, consume, send, gateway, admin, waitForPeerConsumer } = setup;
    const toQueue = (name: string) => `queue://solo.${name}`;
    await dc1.connect("filters", gateway.openwireUrl ?? "", {
      included: [toQueue("f.>"), "topic://solo.f.>"],
      excluded: [toQueue("f.no.>"), "topic://solo.f.no"],
      statics: [toQueue("static.in"), toQueue("static.out")],
    });
    const blocked = await Promise.all(
      ["f.no.in", "other.in"].map((name) => consume("us", toQueue(name))),
    );
    for (const name of ["f.no.out", "other.out"]) await dc1.consume(name, toQueue(name));
    const spanMq = await consume("us", toQueue("f.in"));
    const activeMq = await dc1.consume("f.out", toQueue("f.out"));
    const subscriber = await dc1.consume("f.topics", "topic://solo.f.>");
    await waitForPeerConsumer("topic://solo.f.>");
    await waitForPeerConsumer(toQueue("static.out"));

    for (const name of ["f.no", "other", "static", "f"]) {
      await dc1.send(toQueue(`${name}.in`), [name]);
      await send("us", toQueue(`${name}.out`), [name]);
    }
    await send("us", "topic://solo.f.no", ["excluded"]);
    await send("us", "topic://solo.f.yes", ["included"]);

    await expectOnce(() => spanMq.texts, ["f"]);
    await expectOnce(activeMq.read, ["f"]);
    await expectOnce(subscriber.read, ["included"]);
    await dc1.waitFor(toQueue("static.out"), { messages: 1 });
    await dc1.waitFor(toQueue("static.in"), { messages: 0 });
    const late = await consume("us", toQueue("static.in"));
    await expectOnce(() => late.texts, ["static"]);
    expect(blocked.flatMap(({ texts }) => texts)).toEqual([]);
    for (const name of ["f.no", "other"]) {
      expect(await dc1.inspect(toQueue(`${name}.in`))).toMatchObject({ subscriptions: 0 });
      const consumers = await admin.listConsumers({ destination: toQueue(`${name}.out`) });
      expect(consumers.items).toEqual([]);
    }
    const stuck = async () => (await admin.status()).backlogs.map(({ destination }) => destination);
    await vi.waitFor(async () => expect(await stuck()).not.toContain("topic://solo.f.>"), wait);
  },

  async "a FIFO queue keeps its order on the way to ActiveMQ"({ dc1, open }) {
    const us = await open("us");
    const texts = createTexts("entry", 20);
    for (const text of texts) await us.send("ledger.fifo", text, { groupId: "account" });

    const { read } = await dc1.consume("ledger", "queue://ledger");

    await vi.waitFor(async () => expect(await read()).toEqual(texts), wait);
  },

  async "a handler that copies every property can send to ActiveMQ"(setup) {
    const { dc1, open, waitForPeerConsumer } = setup;
    const us = await open("us");
    await us.consume("copy.in", ({ text, properties }) =>
      us.send("copy.out", text, { properties }),
    );
    const { read, readMessages } = await dc1.consume("copy", "queue://copy.out");
    // Without a local consumer, the gateway would take the copies as a backlog.
    await us.consume("copy.out", () => {}, { selector: "never = TRUE" });
    await waitForPeerConsumer("queue://copy.out");

    await dc1.send("queue://copy.in", createTexts("copy", 5));

    await expectOnce(read, createTexts("copy", 5));
    expect((await readMessages())[0]?.properties).not.toHaveProperty("SpanMQ_PeerMessageID");
  },
};

export function readCounters(gateway: Gateway, connector = "main") {
  return gateway.getStatus().peers?.[`dc1/${connector}`] ?? expect.unreachable("no such peer");
}

/** The consumer attracts ActiveMQ's messages, and leaves without handling any. */
async function returnBacklog({ dc1, open }: PeerNetwork, broker: "us" | "eu", address: string) {
  const connection = await open(broker);
  await connection.consume(address, () => ({ later: 1_000 }));
  await connection.ready({ timeout: wait.timeout });
  const texts = createTexts("order", 20);
  await dc1.send(address, texts);
  await dc1.waitFor(address, { subscriptions: 1, messages: 0 });
  const { read } = await dc1.consume(address, address);

  await connection.close();

  await expectOnce(read, texts);
}
