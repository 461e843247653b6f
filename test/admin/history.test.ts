import type { Message } from "@aws-sdk/client-sqs";
import { afterEach, expect, test, vi } from "vitest";
import { createAdmin } from "../../admin/connect.ts";
import type { MessageHistory } from "../../admin/index.ts";
import { searchScheduled } from "../../admin/scheduled/search.ts";
import { toAttributes } from "../../aws/transport/codec.ts";
import { readBrokerRecord } from "../../core/broker/state/rows.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { hourMs } from "../support/durations.ts";
import { type SimulatedNetwork, simulate } from "../support/simulator/network.ts";
import { cancelScheduled, recordDeliveries } from "../support/simulator/scheduled.ts";
import { chain, mesh, networkOf, pair } from "../support/simulator/topologies.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const destination = "queue://orders";

afterEach(() => void vi.restoreAllMocks());

async function start(input: NetworkInput): Promise<SimulatedNetwork> {
  const net = await simulate(input, { maxStepsAtOnce: 10_000 });
  vi.spyOn(Date, "now").mockImplementation(net.now);
  return net;
}

async function open(net: SimulatedNetwork) {
  const brokers = net.brokers().map(async ({ config, stateStore, retained }) => {
    const { claims, cancellations } = retained;
    const input = { network: "test", brokers: { [config.broker]: { region } } };
    const fake = createFakeBroker(input, config.broker, () => ({}));
    const record = (await readBrokerRecord(stateStore)) ?? fake.record;
    return {
      ...fake,
      config,
      stateStore,
      cancellations,
      record,
      readClaim: async (key: string) => claims.get(key),
    };
  });
  return toNetwork(await Promise.all(brokers));
}

async function ask(net: SimulatedNetwork, id = "", name = destination): Promise<MessageHistory> {
  return createAdmin(await open(net)).whyMessage({ destination: name, id });
}

/** Lists each broker's findings, and its gaps with a question mark. */
function summarize({ brokers }: MessageHistory): Record<string, string> {
  return Object.fromEntries(
    brokers.map(({ broker, findings, unknown }) => [
      broker,
      [...findings.map(({ code }) => code), ...unknown.map(({ code }) => `${code}?`)].join(" "),
    ]),
  );
}

/** Sends at a, and returns the id of the first message that the consumer gets. */
async function deliver(net: SimulatedNetwork, to: string, count = 1, name = destination) {
  const deliveries = await recordDeliveries(net, to, name);
  await net.run();
  net.send("a", name, new Array(count).fill("m"));
  await net.run();
  return deliveries[0]?.message.id;
}

test("follows a message over two links, and claims no more than each record shows", async () => {
  const net = await start(networkOf(chain(4), { networkTTL: 3 }));
  const id = await deliver(net, "c");
  const history = await ask(net, id);
  expect(summarize(history)).toEqual({ a: "routed", b: "routed", c: "routed", d: "" });
  expect(history.brokers[0]?.findings[0]?.message).toBe("Forwarded it to b.");
  expect(history.brokers[2]?.findings).toMatchObject([{ visited: ["a", "b"] }]);
  expect(history.unknown.map(({ code }) => code)).toEqual(["consumption", "no-record"]);

  net.broker("b").retained.claims.clear();
  expect((await ask(net, id)).brokers[0]?.findings).toMatchObject([
    { code: "claimed", message: expect.stringContaining("Only a record at b confirms") },
  ]);
});

test("counts a claim as routed if its batch is settled", async () => {
  const net = await start(networkOf(pair));
  expect(summarize(await ask(net, await deliver(net, "a", 5)))).toEqual({ a: "routed", b: "" });
});

test("finds both visits of a replayed message", async () => {
  const destinationPolicies = [{ destination, replayWhenNoConsumers: true }];
  const brokers = { a: { destinationPolicies }, b: { destinationPolicies } };
  const net = await start(networkOf(pair, { networkTTL: 2 }, { brokers }));
  const absent = net.connect("b");
  await absent.consume(destination, {});
  absent.pause();
  await net.run();
  net.send("a", destination, ["m"]);
  await net.run();
  await absent.close();
  const deliveries = await recordDeliveries(net, "a", destination);
  await net.run(600_000);
  const {
    brokers: [a],
  } = await ask(net, deliveries[0]?.message.id);
  expect(a?.findings.map(({ visited }) => visited)).toEqual([[], ["a", "b"]]);
});

test("finds a topic message at the broker that it reached over a link", async () => {
  const net = await start(networkOf(pair));
  const history = await ask(net, await deliver(net, "b", 1, "topic://t"), "topic://t");
  expect(summarize(history).b).toBe("routed");
  expect(history.unknown).toContainEqual(expect.objectContaining({ code: "topic" }));
});

test("says which brokers keep no records, and that direct sends leave none", async () => {
  const brokers = {
    a: { queues: ["fast"], destinationPolicies: [{ destination: "queue://fast", direct: true }] },
    b: { destinationPolicies: [{ destination, enableAudit: false }] },
  };
  const net = await start(networkOf(pair, {}, { brokers }));
  expect(summarize(await ask(net, await deliver(net, "b")))).toEqual({
    a: "routed",
    b: "unaudited?",
  });
  expect((await ask(net, "x", "fast")).unknown.map(({ code }) => code)).toContain("direct");
});

test("says that it has not checked every path of a mesh", async () => {
  const net = await start(networkOf(mesh(4)));
  expect(summarize(await ask(net, await deliver(net, "b")))).toMatchObject({
    b: "routed",
    c: "search-incomplete?",
  });
});

test("reads few records in a large network, and still follows a long route", async () => {
  const net = await start(networkOf(chain(10), { networkTTL: 9 }));
  const id = (await deliver(net, "j")) ?? "";
  const reads = net.brokers().map(({ retained }) => vi.spyOn(retained.claims, "get"));
  const history = await ask(net, id);
  expect(history.brokers.at(-1)?.findings).toMatchObject([{ visited: [..."abcdefghi"] }]);
  expect(history.brokers.flatMap(({ findings }) => findings)).toHaveLength(10);
  expect(reads.flatMap(({ mock }) => mock.calls).length).toBeLessThan(450);
});

test("shows scheduled messages in why and purge, until they are cancelled", async () => {
  const net = await start(networkOf(pair));
  net.send("a", destination, ["1", "2"], { deliveryTime: net.now() + hourMs });
  net.send("a", "queue://other", ["3"], { deliveryTime: net.now() + hourMs });
  await net.run();
  const admin = createAdmin(await open(net));
  const id = (await admin.listScheduled({ destination })).items[0]?.id ?? "";
  expect(summarize(await ask(net, id))).toEqual({ a: "scheduled", b: "" });
  const { routes } = await admin.why({ destination, from: "b" });
  expect(routes[0]?.causes.at(-1)).toMatchObject({
    code: "scheduled",
    blocking: false,
    message: expect.stringMatching(/a holds 2 scheduled messages.* 2026-01-01T01:03:00.000Z/),
  });
  expect(routes[0]?.causes.at(-1)?.message).toContain("due within 15 minutes");
  expect(await admin.purge({ broker: "a", destination })).toEqual({ purged: 0, scheduled: 2 });

  await cancelScheduled(net, "a", [id]);
  expect(summarize(await ask(net, id)).a).toBe("cancelled");
  expect(await admin.purge({ broker: "a", destination })).toEqual({ purged: 0, scheduled: 1 });

  const other = (await admin.listScheduled({ destination })).items[0]?.id ?? "";
  await net.broker("a").retained.cancellations.write({ id: other, at: net.now() });
  expect(summarize(await ask(net, other)).a).toBe("cancelled");
  expect(await admin.purge({ broker: "a", destination })).toEqual({ purged: 0 });
  await net.run(2 * hourMs);
  expect(summarize(await ask(net, other)).a).toBe("cancel-requested");
});

test("stops a search of scheduled rows at its bound, and says so", async () => {
  const net = await start(networkOf(pair));
  net.send("a", destination, new Array(1_000).fill("m"), { deliveryTime: net.now() + hourMs });
  await net.run();
  const broker = await (await open(net)).open("a");
  const { records, isComplete } = await searchScheduled(broker, () => true, 800);
  expect([records.length, isComplete]).toEqual([800, false]);
  expect((await searchScheduled(broker, () => true, 8_000)).isComplete).toBe(true);
});

/** Creates a broker whose `system` queue holds expired messages with the ids m0, m1 and so on. */
function createBrokerWithLetters(count: number, hidden = 0, originalId?: string) {
  const why = "Message Expired. Expiration:1798312039287";
  const value = JSON.stringify({ reason: "expired", why, destination, originalId });
  const MessageAttributes = toAttributes({ "SpanMQ.deadLetter": { type: "String", value } });
  const waiting = Array.from(
    { length: count },
    (_, index): Message => ({
      MessageId: `m${index}`,
      ReceiptHandle: "r",
      Body: "x",
      MessageAttributes,
    }),
  );
  const input = { network: "n", brokers: { a: { region }, b: { region } } };
  return createFakeBroker(
    input,
    "a",
    (request: { QueueUrl: string; MaxNumberOfMessages?: number }) => {
      if (!request.QueueUrl.endsWith("dead-letters")) return {};
      if (request.MaxNumberOfMessages)
        return { Messages: waiting.splice(0, request.MaxNumberOfMessages) };
      return { Attributes: { ApproximateNumberOfMessages: count + hidden } };
    },
  );
}

test.for([
  { count: 20, hidden: 0, id: "m15", expected: "dead-lettered" },
  { count: 20, hidden: 0, id: "other", expected: "" },
  { count: 20, hidden: 1, id: "other", expected: "search-incomplete?" },
  { count: 1_001, hidden: 0, id: "m1000", expected: "search-incomplete?" },
])("reports '$expected' for $id among $count dead letters and $hidden hidden", async (row) => {
  const admin = createAdmin(toNetwork([createBrokerWithLetters(row.count, row.hidden)]));
  expect(summarize(await admin.whyMessage({ destination, id: row.id })).a).toBe(row.expected);
});

test("finds a subscriber's dead letter by the id with which it was published", async () => {
  const admin = createAdmin(toNetwork([createBrokerWithLetters(1, 0, "published")]));
  expect(summarize(await admin.whyMessage({ destination, id: "published" })).a).toBe(
    "dead-lettered",
  );
});

test("reports a dead letter although the audit and another broker cannot be read", async () => {
  const denied = () => Promise.reject(new Error("denied"));
  const broker = { ...createBrokerWithLetters(1), readClaim: denied };
  const history = await createAdmin({
    ...toNetwork([]),
    brokers: ["a", "b"].map((name) => ({ broker: name, region })),
    open: async (name) => (name === "a" ? broker : denied()),
  }).whyMessage({ destination, id: "m0" });
  expect(summarize(history)).toEqual({ a: "dead-lettered read-failed?" });
  expect(history.unreachable).toMatchObject([{ broker: "b" }]);
  expect(history.brokers[0]?.findings).toMatchObject([
    {
      message: "It is in system (expired): Expired at 2026-12-26T19:07:19.287Z",
      deadLetter: { explanation: "Message Expired. Expiration:1798312039287" },
    },
  ]);
});

test.for([
  { destination, id: " " },
  { destination: "orders.>", id: "m" },
])("refuses the request %j", async (request) => {
  await expect(createAdmin(toNetwork([])).whyMessage(request)).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
  });
});
