import { describe, expect, test } from "vitest";
import { minuteMs } from "../../../support/durations.ts";
import type { SimulatedClient } from "../../../support/simulator/client.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { type Connector, chain, networkOf, pair } from "../../../support/simulator/topologies.ts";

const queue = "queue://TEST.FOO";

/** Sends messages that carry their kind in a property and in the body. */
function send(net: SimulatedNetwork, at: string, kind: string, count: number, to = queue): void {
  net.send(at, to, bodies(kind, count), {
    properties: { kind: { type: "string", value: kind }, size: { type: "int", value: count } },
  });
}

async function consumer(
  net: SimulatedNetwork,
  at: string,
  selector?: string,
  to = queue,
): Promise<SimulatedClient> {
  return net.startConsumer(at, to, selector === undefined ? {} : { selector });
}

function kindSelector(kind: string): string {
  return `kind = '${kind}'`;
}

function createNetwork(ways: string, connector: Connector = {}, policy: object = {}) {
  const destinationPolicies = [{ destination: "queue://>", ...policy }];
  const brokers = Object.fromEntries(
    ["a", "b", "c"].filter((id) => ways.includes(id)).map((id) => [id, { destinationPolicies }]),
  );
  return simulate(networkOf(ways, connector, { brokers }));
}

async function readDrain(net: SimulatedNetwork, at: string) {
  return (await net.broker(at).stateStore.read("drain", "", queue))?.value.drainId;
}

describe("queue messages with selector consumers", () => {
  test("go to a matching consumer without being blocked by unmatched messages", async () => {
    const net = await createNetwork(pair);
    const [x, y] = [
      await consumer(net, "a", kindSelector("x")),
      await consumer(net, "a", kindSelector("y")),
    ];
    for (const kind of ["z", "x", "z", "y"]) send(net, "a", kind, 3);
    await net.run();
    expect([x.bodies(), y.bodies(), net.depth("a", queue)]).toEqual([
      bodies("x", 3),
      bodies("y", 3),
      6,
    ]);
  });

  test("are held until a matching consumer connects", async () => {
    const net = await createNetwork(pair);
    await consumer(net, "a", kindSelector("x"));
    for (const kind of ["z", "y"]) send(net, "a", kind, 30);
    await net.run();
    const late = await consumer(net, "a", kindSelector("y"));
    expect([late.bodies().toSorted(), net.depth("a", queue)]).toEqual([
      bodies("y", 30).toSorted(),
      30,
    ]);
  });

  test("trigger no repeated drain passes when no selector matches", async () => {
    const net = await createNetwork(pair);
    await consumer(net, "a", kindSelector("x"));
    send(net, "a", "z", 30);
    await net.run(10 * minuteMs);
    const before = await readDrain(net, "a");
    await net.run(60 * minuteMs);
    expect(await readDrain(net, "a")).toBe(before);
  });

  test.each([
    ["a", undefined],
    ["a", "size > 0"],
    ["b", "size > 0"],
  ])("pass from a closed consumer to one at %s (%s) without a tick", async (at, selector) => {
    const net = await createNetwork(pair);
    const gone = await consumer(net, "a", kindSelector("x"));
    gone.pause();
    send(net, "a", "x", 3);
    await net.run();
    const next = await consumer(net, at, selector);
    await gone.close();
    await net.run(5_000);
    expect(next.bodies().toSorted()).toEqual(bodies("x", 3));
  });

  test("reach a new consumer without a tick when a cached view held them", async () => {
    const net = await createNetwork(pair);
    await consumer(net, "a", kindSelector("x"));
    send(net, "a", "x", 30);
    await net.run(100);
    const late = net.connect("a");
    await late.consume(queue, { selector: kindSelector("y") });
    await net.run(100);
    send(net, "a", "y", 1);
    await net.run(100);
    expect(net.depth("a", queue)).toBe(1);
    await net.run(3_000);
    expect(late.bodies()).toEqual(bodies("y", 1));
  });

  test("are rerouted or held when their private queue's consumer closes", async () => {
    const net = await createNetwork(pair);
    const gone = await consumer(net, "a", "kind IN ('x', 'y')");
    gone.pause();
    for (const kind of ["x", "y"]) send(net, "a", kind, 5);
    await net.run();
    const y = await consumer(net, "a", kindSelector("y"));
    await gone.close();
    await net.run(30 * minuteMs);
    expect([y.bodies().toSorted(), net.depth("a", queue)]).toEqual([bodies("y", 5).toSorted(), 5]);
  });

  test("are shared evenly among the consumers they match", async () => {
    const net = await createNetwork(pair, { conduitSubscriptions: false });
    const local = {
      x: await consumer(net, "a", kindSelector("x")),
      all: await consumer(net, "a", "TRUE"),
    };
    const remote = {
      xy: await consumer(net, "b", "kind IN ('x', 'y')"),
      x: await consumer(net, "b", kindSelector("x")),
    };
    for (let n = 0; n < 8; n += 1) for (const kind of ["x", "y"]) send(net, "a", kind, 1);
    await net.run();
    const got = ({ received }: SimulatedClient) =>
      ["x", "y"].map(
        (kind) =>
          received.filter(
            ({ message }) => message.body.type === "text" && message.body.text.startsWith(kind),
          ).length,
      );
    expect([local.x, local.all].map(got)).toEqual([
      [2, 0],
      [2, 4],
    ]);
    expect([remote.xy, remote.x].map(got).map(([x = 0, y]) => [x > 0, y])).toEqual([
      [true, 4],
      [true, 0],
    ]);
    expect(remote.xy.received.length + remote.x.received.length).toBe(8);
  });
});

describe("a link to queue consumers with selectors", () => {
  /**
   * Sends five each of x, y and z on a. Returns the x and y deliveries on b, then the depths on a
   * and b.
   */
  const crossed = async (
    connector: Connector,
    ...others: readonly (readonly [at: string, selector?: string])[]
  ) => {
    const net = await createNetwork(chain(2), connector);
    const [x, y] = [
      await consumer(net, "b", kindSelector("x")),
      await consumer(net, "b", kindSelector("y")),
    ];
    for (const [at, selector] of others) await consumer(net, at, selector);
    for (const kind of ["x", "y", "z"]) send(net, "a", kind, 5);
    await net.run();
    return [x.bodies().length, y.bodies().length, net.depth("a", queue), net.depth("b", queue)];
  };

  test.for<{
    rule: string;
    connector: Connector;
    others?: readonly (readonly [string, string?])[];
    got: readonly number[];
  }>([
    { rule: "forwards matches of any selector with conduit", connector: {}, got: [5, 5, 5, 0] },
    {
      rule: "CND-5: forwards everything when the conduit ignores selectors",
      connector: { conduitSelectors: "ignore" },
      got: [5, 5, 0, 5],
    },
    {
      rule: "DEM-4: forwards each consumer's matches without conduit",
      connector: { conduitSubscriptions: false },
      got: [5, 5, 5, 0],
    },
    {
      rule: "forwards messages that a local selector rejects",
      connector: {},
      others: [["a", kindSelector("z")]],
      got: [5, 5, 0, 0],
    },
  ])("$rule", async ({ connector, others = [], got }) => {
    expect(await crossed(connector, ...others)).toEqual(got);
  });

  test("forwards everything only while a consumer without a selector is connected", async () => {
    const net = await createNetwork(pair);
    await consumer(net, "b", kindSelector("x"));
    const all = await consumer(net, "b");
    send(net, "a", "z", 5);
    await net.run();
    expect([all.bodies().length, net.depth("a", queue)]).toEqual([5, 0]);
    await all.close();
    await net.run();
    send(net, "a", "z", 5);
    await net.run();
    expect(net.depth("a", queue)).toBe(5);
  });

  test.for([true, false])(
    "applies selectors over two hops (conduit %s)",
    async (conduitSubscriptions) => {
      const net = await createNetwork(chain(3), { networkTTL: 2, conduitSubscriptions });
      const far = [
        await consumer(net, "c", kindSelector("x")),
        await consumer(net, "c", kindSelector("y")),
      ];
      const near = await consumer(net, "b", kindSelector("w"));
      for (const kind of ["w", "x", "y", "z"]) send(net, "a", kind, 5);
      await net.run();
      expect([...far, near].map((client) => client.bodies().length)).toEqual([5, 5, 5]);
      expect(["a", "b", "c"].map((at) => net.depth(at, queue))).toEqual([5, 0, 0]);
    },
  );

  test("keeps the merged selectors of a downstream conduit", async () => {
    const conduits = { "b c": { conduitSubscriptions: true } };
    const net = await simulate(
      networkOf(chain(3), { networkTTL: 2, conduitSubscriptions: false }, { connectors: conduits }),
    );
    const far = [
      await consumer(net, "c", kindSelector("x")),
      await consumer(net, "c", kindSelector("y")),
    ];
    const [candidate, ...others] = await net.linkCandidates("a", queue);
    expect([candidate, others]).toMatchObject([
      { weight: 1, selectors: [kindSelector("x"), kindSelector("y")] },
      [],
    ]);
    for (const kind of ["x", "y", "z"]) send(net, "a", kind, 5);
    await net.run();
    expect([...far.map((client) => client.bodies().length), net.depth("a", queue)]).toEqual([
      5, 5, 5,
    ]);
  });

  test.for([
    { rule: "A3: consumers that connect after the send", first: "messages" },
    { rule: "A4: consumers that connect before the send", first: "consumers" },
  ])("$rule each receive their 100 messages", async ({ first }) => {
    const net = await createNetwork("b -> a, b -> c", { conduitSubscriptions: false });
    const connectConsumers = async () => [
      await consumer(net, "a", kindSelector("x")),
      await consumer(net, "c", kindSelector("y")),
    ];
    const early = first === "consumers" ? await connectConsumers() : [];
    for (const kind of ["x", "y"]) send(net, "b", kind, 100);
    await net.run();
    const all = first === "consumers" ? early : await connectConsumers();
    expect(all.map((client) => client.bodies().length)).toEqual([100, 100]);
  });
});

test("N21 a selector with no filter policy equivalent (arithmetic, LIKE with ESCAPE) still creates demand", async () => {
  const net = await createNetwork(pair);
  const remote = await consumer(net, "b", "size * 2 > 5 AND kind LIKE '!_%' ESCAPE '!'");
  send(net, "a", "_many", 3);
  send(net, "a", "_few", 2);
  send(net, "a", "many", 3);
  await net.run();
  expect([remote.bodies(), net.depth("a", queue), net.depth("b", queue)]).toEqual([
    bodies("_many", 3),
    5,
    0,
  ]);
});

describe("N20 a consumer of a composite behind a conduit", () => {
  const parts = ["queue://Q1", "queue://Q2", "queue://Q3"];
  const demand = async (net: SimulatedNetwork) =>
    Promise.all(
      parts.map(async (part) =>
        (await net.linkCandidates("a", part)).map(({ weight, selectors }) => [weight, selectors]),
      ),
    );

  test.for([undefined, kindSelector("x")])(
    "creates separate demand for each part (selector %s)",
    async (selector) => {
      const net = await createNetwork(pair);
      const all = await consumer(net, "b", selector, "queue://Q1,Q2,Q3");
      const expected = [1, selector && [selector]];
      expect(await demand(net)).toEqual([[expected], [expected], [expected]]);
      const one = await consumer(net, "b", selector, "queue://Q2");
      expect(await demand(net)).toEqual([[expected], [expected], [expected]]);
      await all.close();
      await net.run();
      expect(await demand(net)).toEqual([[], [expected], []]);
      for (const part of parts) send(net, "a", "x", 2, part);
      await net.run();
      expect([one.bodies().length, ...parts.map((part) => net.depth("a", part))]).toEqual([
        2, 2, 0, 2,
      ]);
    },
  );
});

describe("N22 forwarded messages that no remaining local selector matches", () => {
  const replayed = async (selectorAware: boolean) => {
    const net = await createNetwork(pair, {}, { replayWhenNoConsumers: true, selectorAware });
    const earlier = await consumer(net, "b", kindSelector("y"));
    earlier.pause();
    await consumer(net, "b", kindSelector("x"));
    send(net, "a", "y", 5);
    await net.run();
    await earlier.close();
    await net.run();
    const local = await consumer(net, "a", kindSelector("y"));
    await net.run(5 * minuteMs);
    return [local.bodies().length, net.depth("b", queue)];
  };

  test("return to a matching consumer with selectorAware replay", async () => {
    expect(await replayed(true)).toEqual([5, 0]);
  });

  test("stay without selectorAware", async () => {
    expect(await replayed(false)).toEqual([0, 5]);
  });
});

describe("a message forwarded to a non-matching consumer, as in ActiveMQ,", () => {
  const ignoreSelectors = { conduitSelectors: "ignore" } as const;

  test.for([
    {
      rule: "A28: returns to an unfiltered consumer with selectorAware replay",
      selectorAware: true,
      got: ["x-0"],
      left: 0,
    },
    { rule: "A29: stays without selectorAware", selectorAware: false, got: [], left: 1 },
  ])("$rule", async ({ selectorAware, got, left }) => {
    const net = await createNetwork(pair, ignoreSelectors, {
      replayWhenNoConsumers: true,
      selectorAware,
    });
    send(net, "a", "x", 1);
    await consumer(net, "b", kindSelector("y"));
    expect([net.depth("a", queue), net.depth("b", queue)]).toEqual([0, 1]);
    const plain = await consumer(net, "a");
    expect([plain.bodies(), net.depth("b", queue)]).toEqual([got, left]);
  });

  test("is replayed with growing backoff while no consumer matches", async () => {
    const net = await createNetwork(pair, ignoreSelectors, {
      replayWhenNoConsumers: true,
      selectorAware: true,
    });
    for (const at of ["a", "b"]) await consumer(net, at, kindSelector("y"));
    send(net, "a", "x", 1);
    await net.run(60 * minuteMs);
    expect(net.crossings("a", "b") + net.crossings("b", "a")).toBeLessThan(30);
    const plain = await consumer(net, "a");
    await net.run(60 * minuteMs);
    expect(plain.bodies()).toEqual(["x-0"]);
  });

  const migrating: Connector = {
    ...ignoreSelectors,
    messageTTL: -1,
    consumerTTL: 1,
    suppressDuplicateQueueSubscriptions: true,
    decreaseNetworkConsumerPriority: true,
  };
  const migrateAroundTriangle = async (replaying: boolean, last: string) => {
    const net = await createNetwork("a <-> b, b <-> c, a <-> c", migrating, {
      replayWhenNoConsumers: replaying,
    });
    send(net, "a", "x", 1);
    for (const at of ["a", "b", "c"]) {
      const refusing = await consumer(net, at, kindSelector("y"));
      expect(["a", "b", "c"].map((each) => net.depth(each, queue))).toEqual(
        ["a", "b", "c"].map((each) => (each === at ? 1 : 0)),
      );
      await refusing.close();
      await net.run();
    }
    return (await consumer(net, last)).bodies();
  };

  test("A26: migrates around a triangle and is consumed at the end", async () => {
    expect(await migrateAroundTriangle(false, "c")).toEqual(["x-0"]);
  });

  test("A27: returns to its origin with replay", async () => {
    expect(await migrateAroundTriangle(true, "a")).toEqual(["x-0"]);
  });
});
