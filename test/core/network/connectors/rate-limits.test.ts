import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { secondMs } from "../../../support/durations.ts";
import { runsReleaseTests } from "../../../support/release-only.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { type Connector, networkOf, star } from "../../../support/simulator/topologies.ts";

const queue = "queue://TEST.FOO";

/** Creates a network in which broker a rate-limits the forwarding of all queues. */
function limitedTo(
  rateLimit: number,
  rateDuration: number,
  connector: Connector = {},
  topology = "a -> b",
): Promise<SimulatedNetwork> {
  const destinationPolicies = [
    {
      destination: "queue://>",
      conditionalNetworkBridgeFilterFactory: { rateLimit, rateDuration },
    },
  ];
  return simulate(networkOf(topology, connector, { brokers: { a: { destinationPolicies } } }));
}

async function readerAt(net: SimulatedNetwork, at: string, options: object = {}, delayMs = 0) {
  return net.startConsumer(at, queue, options, { acks: true, ...(delayMs > 0 && { delayMs }) });
}

describe("REP-4 a rate limit", () => {
  test("forwards up to the limit per window, and the remainder in order in later windows", async () => {
    const net = await limitedTo(5, 10 * secondMs);
    const reader = await readerAt(net, "b");
    net.send("a", queue, bodies("m", 17));
    const counts: number[] = [];
    await net.run(9 * secondMs);
    for (let window = 0; window < 5; window += 1) {
      counts.push(reader.received.length);
      await net.run(10 * secondMs);
    }
    expect(counts).toEqual([5, 10, 15, 17, 17]);
    expect(reader.bodies()).toEqual(bodies("m", 17));
    expect([net.depth("a", queue), net.problems()]).toEqual([0, []]);
  });

  test("counts only forwarded messages, so a later window has its full allowance", async () => {
    const net = await limitedTo(5, 10 * secondMs);
    const reader = await readerAt(net, "b");
    net.send("a", queue, bodies("m", 5));
    await net.run(25 * secondMs);
    net.send("a", queue, bodies("n", 5));
    await net.run(secondMs);
    expect(reader.bodies()).toEqual([...bodies("m", 5), ...bodies("n", 5)]);
  });

  test("of 0 means unlimited", async () => {
    const net = await limitedTo(0, 10 * secondMs);
    const reader = await readerAt(net, "b");
    net.send("a", queue, bodies("m", 50));
    await net.run(secondMs);
    expect(reader.received.length).toBe(50);
  });

  test("applies separately to each link and destination", async () => {
    const net = await limitedTo(5, 60 * secondMs, {}, star(3));
    const [b, c] = [await readerAt(net, "b"), await readerAt(net, "c")];
    const another = await net.startConsumer("b", "queue://ANOTHER");
    net.send("a", queue, bodies("m", 40));
    net.send("a", "queue://ANOTHER", bodies("m", 40));
    await net.run(10 * secondMs);
    expect([b, c, another].map(({ received }) => received.length)).toEqual([5, 5, 5]);
  });

  test("resumes on a tick when its window exceeds the maximum event delay", async () => {
    const net = await limitedTo(5, 3_600 * secondMs);
    const reader = await readerAt(net, "b");
    net.send("a", queue, bodies("m", 12));
    await net.run(3_599 * secondMs);
    expect(reader.received.length).toBe(5);
    await net.run(120 * secondMs);
    expect(reader.received.length).toBe(10);
  });

  test("keeps new messages behind the backlog", async () => {
    const net = await limitedTo(5, 2 * secondMs);
    const reader = await readerAt(net, "b");
    for (const body of bodies("m", 30)) {
      net.send("a", queue, [body]);
      await net.run(100);
    }
    await net.run(60 * secondMs);
    expect(reader.bodies()).toEqual(bodies("m", 30));
  });

  test("keeps the order of a FIFO queue's groups", async () => {
    const fifo = "queue://orders.fifo";
    const destinationPolicies = [
      { destination: "queue://>", rateLimit: 5, rateDuration: 10 * secondMs },
    ];
    const declared = { queues: ["orders.fifo"] };
    const net = await simulate(
      networkOf(
        "a -> b",
        {},
        { brokers: { a: { ...declared, destinationPolicies }, b: declared } },
      ),
    );
    const reader = await net.startConsumer("b", fifo);
    const groups = ["x", "y", "z"];
    for (let round = 0; round < 6; round += 1) {
      net.sendInOrder(
        "a",
        fifo,
        groups.map((group) => `${group}-${round}`),
      );
      await net.run(3 * secondMs);
    }
    expect(reader.received.length).toBeLessThanOrEqual(10);
    await net.run(300 * secondMs);
    for (const group of groups)
      expect(reader.bodies().filter((body) => body.startsWith(group))).toEqual(bodies(group, 6));
    expect(net.problems()).toEqual([]);
  });
});

describe("QUE-10 a rate-limited backlog does not block", () => {
  const kind = (value: string) => ({ properties: { kind: { type: "string", value } } }) as const;
  const selectKind = (value: string) => ({ selector: `kind = '${value}'` });
  /** Builds a backlog of 100 messages of kind x for b, limited to one per 30 seconds. */
  const createBacklog = async (topology: string) => {
    const net = await limitedTo(1, 30 * secondMs, {}, topology);
    await readerAt(net, "b", selectKind("x"));
    net.send("a", queue, bodies("x", 100), kind("x"));
    await net.run(60 * secondMs);
    return net;
  };

  test("messages in the same queue for a new local consumer", async () => {
    const net = await createBacklog("a -> b");
    net.send("a", queue, bodies("y", 3), kind("y"));
    await net.run(60 * secondMs);
    expect((await readerAt(net, "a", selectKind("y"))).bodies()).toEqual(bodies("y", 3));
  });

  test("messages in the same queue for another link", async () => {
    const net = await createBacklog("a -> b, a -> c");
    const other = await readerAt(net, "c", selectKind("y"));
    net.send("a", queue, bodies("y", 3), kind("y"));
    await net.run(120 * secondMs);
    expect(other.bodies()).toEqual(bodies("y", 3));
  });

  test("parked messages or another rate-limited topic on the same link", async () => {
    const policy = (name: string, rateLimit: number, rateDuration: number) => ({
      destination: `topic://${name}`,
      rateLimit,
      rateDuration,
    });
    const destinationPolicies = [policy("slow", 1, 60 * secondMs), policy("fast", 5, secondMs)];
    const net = await simulate(
      networkOf(
        "a -> b",
        {},
        { brokers: { a: { topics: ["slow", "fast"], destinationPolicies } } },
      ),
    );
    const reader = await readerAt(net, "b");
    await reader.consume("topic://slow");
    await reader.consume("topic://fast");
    await net.run();
    net.publish("a", "topic://slow", bodies("slow", 200));
    await net.run(60 * secondMs);
    net.timeOutSends("a", "b", "hangs");
    net.send("a", queue, bodies("parked", 3));
    await net.run(10 * secondMs);
    net.timeOutSends("a", "b");
    net.publish("a", "topic://fast", bodies("fast", 60));
    await net.run(180 * secondMs);
    const counts = (prefix: string) =>
      reader.bodies().filter((body) => body.startsWith(prefix)).length;
    expect([counts("parked"), counts("fast")]).toEqual([3, 60]);
  });
});

describe("QUE-5 a slower local consumer competing with a remote one of equal priority", () => {
  /** Sends a message every 100 ms for ten seconds. The local consumer takes 120 ms per message. */
  const shares = async (rateLimit: number) => {
    const net = await limitedTo(rateLimit, secondMs);
    const [local, remote] = [await readerAt(net, "a", {}, 120), await readerAt(net, "b")];
    for (const body of bodies("m", 100)) {
      net.send("a", queue, [body]);
      await net.run(100);
    }
    await net.run(60 * secondMs);
    return [local.received.length, remote.received.length];
  };

  test("receives half of the messages without a rate limit", async () => {
    expect(await shares(0)).toEqual([50, 50]);
  });

  test("receives everything above a forwarding limit of one per second", async () => {
    const [local = 0, remote = 0] = await shares(1);
    expect(local + remote).toBe(100);
    expect(remote).toBeGreaterThanOrEqual(9);
    expect(remote).toBeLessThanOrEqual(11);
  });
});

test("REP-4 any burst pattern respects the rate limit and is fully delivered", async () => {
  const bursts = fc.array(
    fc.record({
      messages: fc.integer({ min: 1, max: 12 }),
      pause: fc.integer({ min: 0, max: 4_000 }),
    }),
    {
      minLength: 1,
      maxLength: 8,
    },
  );
  const limits = {
    rateLimit: fc.integer({ min: 1, max: 6 }),
    rateDuration: fc.integer({ min: 200, max: 5_000 }),
  };
  await fc.assert(
    fc.property(
      bursts,
      limits.rateLimit,
      limits.rateDuration,
      async (sends, rateLimit, rateDuration) => {
        const net = await limitedTo(rateLimit, rateDuration);
        const reader = await readerAt(net, "b");
        const arrivals: number[] = [];
        const runFor = async (ms: number) => {
          for (let waited = 0; waited < ms; waited += 100) {
            await net.run(Math.min(100, ms - waited));
            arrivals.push(
              ...Array.from({ length: reader.received.length - arrivals.length }, () => net.now()),
            );
          }
        };
        for (const [index, { messages, pause }] of sends.entries()) {
          net.send("a", queue, bodies(`m${index}`, messages));
          await runFor(pause);
        }
        const sent = sends.reduce((sum, { messages }) => sum + messages, 0);
        await runFor((sent / rateLimit + 2) * (rateDuration + 2_000));
        expect(arrivals.length).toBe(sent);
        // An interval shorter than a window overlaps at most two windows, hence twice the limit.
        const within = arrivals.map(
          (at) => arrivals.filter((other) => other >= at && other < at + rateDuration - 100).length,
        );
        expect(Math.max(...within)).toBeLessThanOrEqual(2 * rateLimit);
      },
    ),
    { numRuns: runsReleaseTests ? 15 : 5 },
  );
});

describe("REP-4 a topic rate limit", () => {
  const topic = "topic://PRICES";
  const limited = (rateLimit: number, rateDuration: number) => ({
    topics: ["PRICES"],
    destinationPolicies: [{ destination: "topic://>", rateLimit, rateDuration }],
  });

  test("forwards up to the limit per window without losing messages or delaying local subscribers", async () => {
    const net = await simulate(
      networkOf("a -> b", {}, { brokers: { a: limited(5, 10 * secondMs) } }),
    );
    const [local, remote] = [net.connect("a"), net.connect("b")];
    await local.consume(topic);
    await remote.consume(topic);
    await net.run();
    net.publish("a", topic, bodies("m", 17));
    const counts: number[] = [];
    await net.run(9 * secondMs);
    expect(local.received.length).toBe(17);
    for (let window = 0; window < 5; window += 1) {
      counts.push(remote.received.length);
      await net.run(10 * secondMs);
    }
    expect(counts).toEqual([5, 10, 15, 17, 17]);
    expect(remote.bodies().toSorted()).toEqual(bodies("m", 17).toSorted());
    expect(net.problems()).toEqual([]);
  });

  test("applies to messages relayed by an intermediate broker", async () => {
    const net = await simulate(
      networkOf("a -> b, b -> c", { networkTTL: 2 }, { brokers: { b: limited(5, 60 * secondMs) } }),
    );
    const [remote, further] = [net.connect("b"), net.connect("c")];
    await remote.consume(topic);
    await further.consume(topic);
    await net.run();
    net.publish("a", topic, bodies("m", 12));
    await net.run(30 * secondMs);
    expect([remote.received.length, further.received.length]).toEqual([12, 5]);
    await net.run(180 * secondMs);
    expect(further.bodies().toSorted()).toEqual(bodies("m", 12).toSorted());
  });

  test("can be added and removed without losing messages", async () => {
    const network = (broker: object) =>
      networkOf("a -> b", {}, { brokers: { a: { topics: ["PRICES"], ...broker } } });
    const net = await simulate(network({}));
    const remote = await net.startConsumer("b", topic);
    const sent: string[] = [];
    const publishFor = async (seconds: number) => {
      for (let elapsed = 0; elapsed < seconds; elapsed += 2) {
        sent.push(`m-${sent.length}`);
        net.publish("a", topic, sent.slice(-1));
        await net.run(2 * secondMs);
      }
    };
    await publishFor(20);
    expect(await net.redeploy("a", network(limited(3, 10 * secondMs)))).toBeUndefined();
    await publishFor(200);
    expect(await net.redeploy("a", network({}))).toBeUndefined();
    await publishFor(200);
    await net.run(600 * secondMs);
    expect(remote.bodies().toSorted()).toEqual(sent.toSorted());
  });

  test("keeps the order of a FIFO topic's groups", async () => {
    const fifo = "topic://prices.fifo";
    const broker = { topics: ["prices.fifo"] };
    const destinationPolicies = [
      { destination: "topic://>", rateLimit: 4, rateDuration: 10 * secondMs },
    ];
    const net = await simulate(
      networkOf("a -> b", {}, { brokers: { a: { ...broker, destinationPolicies }, b: broker } }),
    );
    const reader = await net.startConsumer("b", fifo);
    for (let round = 0; round < 8; round += 1) {
      net.publishInOrder("a", fifo, [`x-${round}`, `y-${round}`]);
      await net.run(secondMs);
    }
    expect(reader.received.length).toBeLessThanOrEqual(8);
    await net.run(300 * secondMs);
    for (const group of ["x", "y"])
      expect(reader.bodies().filter((body) => body.startsWith(group))).toEqual(bodies(group, 8));
    expect(net.problems()).toEqual([]);
  });

  test("keeps new messages behind the backlog", async () => {
    const net = await simulate(
      networkOf("a -> b", {}, { brokers: { a: limited(5, 10 * secondMs) } }),
    );
    const remote = await net.startConsumer("b", topic);
    for (const body of bodies("m", 40)) {
      net.publish("a", topic, [body]);
      await net.run(secondMs);
    }
    await net.run(240 * secondMs);
    const overtaken = remote
      .bodies()
      .filter(
        (body, index, all) => index > 0 && Number(body.slice(2)) < Number(all[index - 1]?.slice(2)),
      );
    expect([remote.received.length, overtaken.length]).toEqual([40, 0]);
  });
});
