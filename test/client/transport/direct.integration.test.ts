import { describe, expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { seed } from "../../support/seed.ts";
import { Crash } from "../../support/simulator/disturbance.ts";
import { advance, numbered, useFakeClock } from "../fake-broker.ts";
import { runHistory } from "./direct-history.ts";
import { connectProducer, directNetwork, errors, startDirectNetwork } from "./direct-network.ts";

useFakeClock();

const ingress = "a-sys-ingress";
const remote = "b-q-orders";

/** A producer at a, and a consumer at b. */
async function startPair(input = directNetwork()) {
  const network = await startDirectNetwork(input);
  const consumer = network.connect("b");
  await consumer.consume("orders");
  await network.run(10_000);
  return { network, consumer, producer: connectProducer(network, "a") };
}

describe("the route", () => {
  const onlyAt = (id: string, settings: object) => directNetwork("a <-> b", {}, { [id]: settings });
  const chain = directNetwork("a <-> b, b <-> c", { networkTTL: 2 });
  const staticLink = directNetwork("a -> b", { staticallyIncludedDestinations: ["orders"] });
  const declared = { consumers: [{ destination: "orders" }] };

  test.for([
    ["a local consumer", { a: {} }, "a-q-orders"],
    ["a consumer at the peer", { b: {} }, remote],
    ["a declared consumer at the peer", {}, remote, onlyAt("b", declared)],
    ["a consumer behind a static link", { b: {} }, remote, staticLink],
    ["no consumer", {}, ingress],
    ["no consumer behind a static link", {}, ingress, staticLink],
    ["consumers at both brokers", { a: {}, b: {} }, ingress],
    ["a local selector", { a: { selector: "n = 1" } }, ingress],
    ["a selector at the peer", { b: { selector: "n = 1" } }, ingress],
    ["an exclusive consumer at the peer", { b: { exclusive: true } }, ingress],
    ["a private queue at the peer", { b: { prefetchSize: 1 } }, ingress],
    ["a consumer two links away", { c: {} }, ingress, chain],
    ["consumers at and behind the peer", { b: {}, c: {} }, ingress, chain],
    ["a peer without the policy", { b: {} }, ingress, onlyAt("b", { destinationPolicies: [] })],
    ["a peer in another account", { b: {} }, ingress, onlyAt("b", { account: "111111111111" })],
    ["a hop limit of 0", { b: {} }, ingress, directNetwork("a -> b", { messageTTL: 0 })],
    [
      "a link that excludes the queue",
      { b: {} },
      ingress,
      directNetwork("a -> b", { excludedDestinations: ["orders"] }),
    ],
  ] as const)("with %s", async ([, consumers, queue, input]) => {
    const network = await startDirectNetwork(input);
    for (const [at, options] of Object.entries(consumers))
      await network.connect(at).consume("orders", options);
    await network.run(10_000);
    const producer = connectProducer(network, "a");
    await producer.send("m");
    expect(producer.calls).toEqual([queue]);
  });

  test.for([
    [{ delayMs: 1_000 }, "m"],
    [{ deduplicationId: "d" }, "m"],
    [{ groupId: "g" }, "m"],
    [{}, "m".repeat(1_100_000)],
  ] as const)("is the ingress queue for a message that needs the broker (%#)", async (message) => {
    const large = { largeMessages: true };
    const { producer } = await startPair(directNetwork("a <-> b", {}, { a: large, b: large }));
    await producer.send(message[1], message[0]);
    expect(producer).toMatchObject({ calls: [ingress], reads: 0 });
  });

  test("is not read for a queue without the policy", async () => {
    const { producer } = await startPair();
    await producer.send("m", {}, "other");
    expect(producer).toMatchObject({ calls: [ingress], reads: 0 });
  });

  test("is read once in five seconds, and a busy producer does not wait for that", async () => {
    const { network, producer } = await startPair();
    await Promise.all(numbered(20).map((body) => producer.send(body)));
    await network.run(4_999);
    await producer.send("cached");
    expect(producer.reads).toBe(1);
    producer.beforeRead = () => new Promise(() => {});
    await network.run(1);
    await producer.send("refreshing");
    expect(producer).toMatchObject({ reads: 2, calls: Array(4).fill(remote) });
  });

  test("delays sends only once while the state table hangs", async () => {
    const { network, producer } = await startPair();
    producer.beforeRead = () => new Promise(() => {});
    await Promise.all([producer.send("first"), advance(1_000)]);
    await network.run(60_000);
    producer.beforeRead = () => sleep(500);
    await producer.send("second");
    await advance(500);
    await producer.send("third");
    expect(producer.calls).toEqual([ingress, ingress, remote]);
  });

  test("is not taken from a read that began before the process was frozen", async () => {
    const { network, producer } = await startPair();
    await producer.send("first");
    await network.run(6_000);
    const thaw = Promise.withResolvers<void>();
    producer.beforeRead = () => thaw.promise;
    await producer.send("before the freeze");
    vi.setSystemTime(Date.now() + 3_600_000);
    producer.beforeRead = () => new Promise(() => {});
    const sent = producer.send("after the freeze");
    await advance(0);
    thaw.resolve();
    await Promise.all([sent, advance(1_000)]);
    expect(producer.calls).toEqual([remote, remote, ingress]);
  });

  test("ends for the messages of a burst that still wait in the client", async () => {
    const { network, producer } = await startPair();
    const response = Promise.withResolvers<void>();
    producer.onDirectCall = (store) => response.promise.then(store);
    const sent = Promise.all(numbered(1_000).map((body) => producer.send(body)));
    await advance(0);
    producer.calls.length = 0;
    await network.command("a", "to-b", "stop");
    await network.run(10_000);
    response.resolve();
    await sent;
    expect(new Set(producer.calls)).toEqual(new Set([ingress]));
    expect(producer.problems).toEqual([]);
  });

  test("ends for an open connection when the peer moves to another region", async () => {
    const { network, consumer, producer } = await startPair();
    await producer.send("before");
    await consumer.close();
    consumer.goSilent();
    await network.run();
    const moved = onlyAt("b", { region: "eu-west-2" });
    for (const id of ["b", "a"]) await network.redeploy(id, moved);
    await network.connect("b").consume("orders");
    await network.run();
    await producer.send("after");
    expect(producer.calls).toEqual([remote, ingress]);
    const restarted = connectProducer(network, "a");
    await restarted.send("after a restart");
    expect(restarted.calls).toEqual([remote]);
  });

  test("ends within ten seconds when the link stops, and returns when it starts", async () => {
    const { network, consumer, producer } = await startPair();
    await producer.send("before");
    await network.command("a", "to-b", "stop");
    await network.run(10_000);
    await producer.send("stopped");
    await network.run();
    expect(consumer.bodies()).toEqual(["before"]);
    await network.command("a", "to-b", "start");
    await network.run();
    await producer.send("after");
    expect(producer.calls).toEqual([remote, ingress, remote]);
  });

  test("ends while the peer is stalled, and returns when it recovers", async () => {
    const { network, consumer, producer } = await startPair();
    network.stall("b");
    await network.run(150_000);
    await producer.send("stalled");
    network.resume("b");
    await network.run();
    await producer.send("after");
    await network.run(0);
    expect(producer.calls).toEqual([ingress, remote]);
    expect(consumer.bodies()).toEqual(["stalled", "after"]);
  });

  test("ends when a send over the link fails, and returns when a probe succeeds", async () => {
    const { network, producer } = await startPair();
    network.cut("a", "b");
    network.send("a", "orders", ["routed"]);
    await network.run(0);
    await producer.send("interrupted");
    network.heal("a", "b");
    await network.run(10_000);
    await producer.send("after");
    expect(producer.calls).toEqual([ingress, remote]);
  });

  test("returns although control fails after it has recorded the link's recovery", async () => {
    const { network, producer } = await startPair();
    network.cut("a", "b");
    network.send("a", "orders", ["routed"]);
    await network.run(0);
    const { stateStore } = network.broker("a");
    const { write } = stateStore;
    const writes = vi
      .spyOn(stateStore, "write")
      .mockImplementation((...args) =>
        args[0] === "view" ? Promise.reject(new Crash("write")) : write(...args),
      );
    network.heal("a", "b");
    // Later replies arrive before the failed one succeeds.
    await network.run(90_000);
    writes.mockRestore();
    await network.run(20 * 60_000);
    await producer.send("after");
    expect(producer.calls).toEqual([remote]);
  });

  test.for([
    ["a", { destinationPolicies: [] }],
    ["b", { destinationPolicies: [] }],
    ["b", { queues: [{ name: "orders", removed: true }] }],
  ] as const)("ends for an open connection when %s is deployed with %j", async ([id, settings]) => {
    const { network, producer } = await startPair();
    await producer.send("before");
    await network.redeploy(id, onlyAt(id, settings));
    await network.run(10_000);
    await producer.send("after");
    expect(producer.calls).toEqual([remote, ingress]);
  });
});

describe("a direct message", () => {
  test("has the id that the send returned, and its fields", async () => {
    const { network, consumer, producer } = await startPair();
    const fields = { type: "order", correlationId: "c", replyTo: "queue://replies", priority: 7 };
    const id = await producer.send("m", { ...fields, properties: { n: 1 }, timeToLive: 60_000 });
    const expiration = network.now() + 60_000;
    await network.run(0);
    expect(consumer.received.map(({ message }) => message)).toMatchObject([
      { ...fields, id, expiration, properties: { n: { type: "int", value: 1 } }, brokerPath: [] },
    ]);
    expect(network.crossings("a", "b")).toBe(0);
  });

  test.for([
    ["a", {}],
    ["b", { selector: "n = 1" }],
  ] as const)("on a stale route follows the consumer to %s %j", async ([at, options]) => {
    const { network, consumer, producer } = await startPair();
    await producer.send("early");
    await network.run(0);
    await consumer.close();
    const successor = network.connect(at);
    await successor.consume("orders", options);
    await network.run(4_000);
    const id = await producer.send("late", { properties: { n: 1 } });
    expect(producer.calls).toEqual([remote, remote]);
    await network.run(120_000);
    expect(successor.received.map(({ message }) => message.id)).toEqual([id]);
  });

  test("can be moved to the ingress queue for another delivery, more than once", async () => {
    const { network, consumer, producer } = await startPair();
    const id = await producer.send("m");
    const [wire] = network.peekQueue("b", "orders");
    const { own } = network.broker("b").where;
    for (const _ of [1, 2]) {
      network.cloud.queues.send(own.queueArn(own.ingressQueue), wire as never);
      await network.run();
    }
    expect(consumer.received.map(({ message }) => message.id)).toEqual([id, id, id]);
  });

  test("cannot take an id that AWS or a broker assigns", async () => {
    const { network, consumer } = await startPair();
    network.sendDirect("b", "orders", ["m"], { directId: "dedup-1" });
    await network.run(0);
    expect(consumer.received.map(({ message }) => message.id)).toEqual([
      expect.not.stringContaining("dedup"),
    ]);
  });
});

test("a destroy waits for stale routes to end before it counts the messages", async () => {
  async function measureDestroy(settings: object) {
    const { network } = await startPair(directNetwork("a <-> b", {}, { b: settings }));
    const startedAt = network.now();
    await network.destroy("b");
    return network.now() - startedAt;
  }
  expect((await measureDestroy({})) - (await measureDestroy({ destinationPolicies: [] }))).toBe(
    10_000,
  );
});

test.for([
  ["over the link", { destinationPolicies: [] }],
  ["with the direct policy", {}],
] as const)(
  "a late send %s stays at a peer that a destroyed broker could not notify",
  async ([, settings]) => {
    const input = directNetwork("a <-> b", {}, { a: settings });
    const { network, consumer, producer } = await startPair(input);
    // The brokers cannot reach each other, but the producer still reaches both regions.
    network.cut("a", "b");
    await network.run();
    expect(await network.broker("b").tearDown(network.run)).toEqual([]);
    await producer.send("after the last count");
    consumer.goSilent();
    network.broker("b").removeStack();
    await network.run();
    expect(network.depth("a", "orders")).toBe(1);
  },
);

describe("deleting a direct queue", () => {
  const atB = (settings: object) => directNetwork("a <-> b", {}, { b: settings });
  const marked = atB({ queues: [{ name: "orders", removed: true }] });
  const deleted = atB({ queues: [], destinationPolicies: [] });

  test.for(["in one step", "after marking it"])(
    "%s is refused until the sender has confirmed the end of its route",
    async (steps) => {
      const { network } = await startPair();
      network.stall("a");
      if (steps === "after marking it") await network.redeploy("b", marked);
      expect(await network.redeploy("b", deleted)).toContain(
        "link a:to-b may still lead clients straight to queue://orders",
      );
      network.resume("a");
      await network.run();
      expect(await network.redeploy("b", deleted)).toBeUndefined();
    },
  );

  test.for(["running", "stopped"])("succeeds at once with a %s link", async (state) => {
    const { network } = await startPair();
    if (state === "stopped") await network.command("a", "to-b", "stop");
    await network.run();
    expect(await network.redeploy("b", deleted)).toBeUndefined();
  });

  test("needs no confirmation of later changes that the sender ignores", async () => {
    const { network, consumer } = await startPair();
    await consumer.close();
    await network.run();
    await network.connect("a").consume("orders");
    await network.run();
    expect(await network.redeploy("b", deleted)).toBeUndefined();
  });
});

describe("a failed direct send", () => {
  test("takes the ingress queue with the same id and body after a lost response", async () => {
    const { network, consumer, producer } = await startPair();
    producer.onDirectCall = async (store) => {
      store();
      throw errors.timeout();
    };
    const buffer = Uint8Array.of(1);
    const sent = producer.send(buffer);
    buffer[0] = 2;
    const message = { id: await sent, body: { bytes: Uint8Array.of(1) } };
    await network.run();
    expect(consumer.received).toMatchObject([{ message }, { message }]);
    expect(producer.problems).toMatchObject([
      { code: "DIRECT_SEND_FAILED", message: expect.stringContaining("twice, with the same id") },
    ]);
  });

  test("warns once about a missing permission, and recovers when it is granted", async () => {
    const { network, consumer, producer } = await startPair();
    producer.onDirectCall = () => Promise.reject(errors.denied());
    for (const body of numbered(4)) {
      await producer.send(body);
      await network.run(20_000);
    }
    expect(consumer.bodies()).toEqual(numbered(4));
    expect(producer.calls.splice(0)).toEqual([remote, ingress, ingress, remote, ingress, ingress]);
    expect(producer.problems).toMatchObject([{ message: expect.stringContaining("grants") }]);
    producer.onDirectCall = async (store) => store();
    await producer.send("granted");
    await producer.send("next");
    expect(producer.calls).toEqual([remote, remote]);
  });

  test("delays a burst by one timeout while the peer hangs, and then one send at a time", async () => {
    const { network, producer } = await startPair();
    producer.onDirectCall = () => sleep(3_000).then(() => Promise.reject(errors.timeout()));
    let accepted = 0;
    const sendAll = (count: number) => {
      for (const body of numbered(count)) void producer.send(body).then(() => accepted++);
    };
    sendAll(1_000);
    await advance(3_000);
    expect(accepted).toBe(1_000);
    await network.run(40_000);
    sendAll(10);
    await advance(0);
    expect(accepted).toBe(1_009);
  });
});

test("no random history loses, strands or needlessly repeats a message", async () => {
  const occurred = new Set<string>();
  // With the fixed seed, CI's two runs have every kind of incident.
  for (const run of runsReleaseTests ? Array(10).keys() : [0, 8])
    await runHistory(seed + run, occurred);
  expect([...occurred].sort()).toEqual([
    "a backlog",
    "a direct send",
    "a duplicate",
    "a fallback",
    "a stale route",
  ]);
});
