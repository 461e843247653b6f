import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { findReadinessBlockers } from "../../../../core/broker/destinations/readiness.ts";
import { linkId } from "../../../../core/ids.ts";
import { minuteMs } from "../../../support/durations.ts";
import { sha256 } from "../../../support/hash.ts";
import { runsReleaseTests } from "../../../support/release-only.ts";
import type { SimulatedClient } from "../../../support/simulator/client.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { type Connector, networkOf } from "../../../support/simulator/topologies.ts";

const orders = "queue://orders";
const news = "topic://news";
const declared = { a: { queues: ["orders"], topics: ["news"] }, b: { queues: ["orders"] } };

/** Configuration with a connector from a to b. */
function withConnector(connector: Connector = {}) {
  return networkOf("a -> b", connector, { brokers: declared });
}

const removed = withConnector({ removed: true });
const without = networkOf(
  "a -> b",
  {},
  { brokers: { a: { ...declared.a, networkConnectors: [] }, b: declared.b } },
);
type Configuration = typeof without;

async function deployBoth(
  net: SimulatedNetwork,
  input: Configuration,
): Promise<readonly (string | undefined)[]> {
  return [await net.redeploy("a", input), await net.redeploy("b", input)];
}

const bothAccepted = [undefined, undefined];

function linkQueues(net: SimulatedNetwork): readonly string[] {
  return net.cloud.queues.arns().filter((arn) => /-in-|-undelivered-/.test(arn));
}

async function removalAtA(net: SimulatedNetwork) {
  const { stateStore, config } = net.broker("a");
  return (await stateStore.read("link", "", linkId(config.broker, "to-b")))?.value.removal;
}

async function stopReportedToB(net: SimulatedNetwork) {
  return (await net.broker("b").stateStore.list("hello", ""))[0]?.value.hello.stopped;
}

/** Creates the network with a queue consumer and a topic subscriber on b. */
async function consumedAtB(connector: Connector = {}) {
  const net = await simulate(withConnector(connector));
  const client = net.connect("b");
  await client.consume(orders);
  await client.consume(news);
  await net.run();
  return { net, client };
}

describe("a connector with removed: true", () => {
  test("stops forwarding, even static includes, and resumes when the flag is cleared", async () => {
    const { net, client } = await consumedAtB({ staticallyIncludedDestinations: [orders] });
    net.send("a", orders, bodies("before", 3));
    await net.run();
    expect(
      await deployBoth(
        net,
        withConnector({ staticallyIncludedDestinations: [orders], removed: true }),
      ),
    ).toEqual(bothAccepted);
    await net.run(1);
    net.send("a", orders, bodies("after", 3));
    await net.run();
    expect([client.bodies("c1").toSorted(), net.depth("a", orders)]).toEqual([
      bodies("before", 3),
      3,
    ]);
    expect(
      await deployBoth(net, withConnector({ staticallyIncludedDestinations: [orders] })),
    ).toEqual(bothAccepted);
    await net.run();
    expect(client.bodies("c1").toSorted()).toEqual([...bodies("after", 3), ...bodies("before", 3)]);
    expect([await removalAtA(net), await stopReportedToB(net), net.problems()]).toEqual([
      undefined,
      undefined,
      [],
    ]);
  });

  test("has its topics unsubscribed a minute later, as after a stop", async () => {
    const { net } = await consumedAtB();
    const subscribed = () =>
      net.cloud.topics.subscriptions(
        net.broker("a").where.topicOf({ kind: "topic", name: "news" }).arn,
      ).length;
    await deployBoth(net, removed);
    await net.run(30_000);
    expect(subscribed()).toBe(1);
    await net.run(2 * minuteMs);
    expect(subscribed()).toBe(0);
  });

  test("cannot be started by a command", async () => {
    const { net } = await consumedAtB();
    await deployBoth(net, removed);
    await net.command("a", "to-b", "start");
    await net.run();
    expect(await net.linkCandidates("a", orders)).toEqual([]);
  });

  test("reports stopped once it has drained, and only then can be deleted at either end", async () => {
    const { net } = await consumedAtB();
    await deployBoth(net, removed);
    expect(await net.redeploy("a", without)).toMatch(
      /^this deployment of broker a .* link a:to-b is draining: .*"removed": true/,
    );
    expect(await net.redeploy("b", without)).toMatch(
      /^this deployment of broker b .* link a:to-b hasn't stopped at a/,
    );
    await net.run(4 * minuteMs);
    expect([(await removalAtA(net))?.state, await stopReportedToB(net)]).toEqual([
      "draining",
      undefined,
    ]);
    await net.run(6 * minuteMs);
    expect([(await removalAtA(net))?.state, await stopReportedToB(net)]).toEqual(["stopped", true]);
    expect(await net.redeploy("b", without)).toBeUndefined();
    expect(await net.redeploy("a", without)).toBeUndefined();
    await net.run();
    expect([linkQueues(net), net.problems()]).toEqual([[], []]);
  });

  test("does not block consumer readiness on the receiver after the sender deletes it", async () => {
    const { net } = await consumedAtB();
    await deployBoth(net, removed);
    await net.run(12 * minuteMs);
    expect(await net.redeploy("a", without)).toBeUndefined();
    const client = await net.startConsumer("b", "queue://another");
    expect(
      await findReadinessBlockers(
        net.broker("b").stateStore,
        sha256,
        client.connection,
        1,
        net.now(),
      ),
    ).toEqual([]);
  });

  test("is required before either end can delete a running link", async () => {
    const { net, client } = await consumedAtB();
    expect(await net.redeploy("a", without)).toContain(
      "link a:to-b runs. Remove a connector or a declared destination in two deployments",
    );
    expect(await net.redeploy("b", without)).toContain(
      "link a:to-b hasn't stopped at a, which sends",
    );
    net.send("a", orders, ["still crosses"]);
    await net.run();
    expect([client.bodies("c1"), linkQueues(net).length]).toEqual([["still crosses"], 2]);
  });

  test.for([
    { rule: "hangs", silence: "hangs" },
    { rule: "accepts without responding", silence: "loses-response" },
  ] as const)(
    "delivers parked messages once before stopping when its peer $rule",
    async ({ silence }) => {
      const { net, client } = await consumedAtB();
      net.timeOutSends("a", "b", silence);
      net.send("a", orders, bodies("parked", 4));
      await net.run(1);
      await deployBoth(net, removed);
      net.send("a", orders, bodies("rests", 2));
      await net.run(20 * minuteMs);
      expect(await removalAtA(net)).toMatchObject({
        state: "draining",
        left: { undelivered: 4, subscriptions: 0 },
      });
      expect(await net.redeploy("a", without)).toMatch(
        /is draining: 4 messages undelivered, 0 topics subscribed; .*-undelivered-to_-b \(4\)/,
      );
      net.timeOutSends("a", "b");
      await net.run(20 * minuteMs);
      expect([client.bodies("c1").toSorted(), net.depth("a", orders)]).toEqual([
        bodies("parked", 4),
        2,
      ]);
      expect(await deployBoth(net, without)).toEqual(bothAccepted);
    },
  );

  test("delivers parked FIFO messages before stopping", async () => {
    const ordered = (connector: Connector = {}) =>
      networkOf("a -> b", connector, {
        brokers: { a: { topics: ["t.fifo"] }, b: { topics: ["t.fifo"] } },
      });
    const net = await simulate(ordered());
    const client = await net.startConsumer("b", "topic://t.fifo");
    net.timeOutSends("a", "b", "hangs");
    net.publishInOrder("a", "topic://t.fifo", bodies("g", 3));
    await net.run(1);
    for (const at of ["a", "b"]) await net.redeploy(at, ordered({ removed: true }));
    await net.run(20 * minuteMs);
    expect(await removalAtA(net)).toMatchObject({ state: "draining", left: { undelivered: 3 } });
    net.timeOutSends("a", "b");
    await net.run(20 * minuteMs);
    expect([client.bodies(), (await removalAtA(net))?.state]).toEqual([bodies("g", 3), "stopped"]);
  });

  test("waits for an unreachable peer and leaves held messages on the sender", async () => {
    const { net, client } = await consumedAtB();
    net.cut("b");
    net.send("a", orders, bodies("rests", 5));
    await net.run();
    await net.redeploy("a", removed);
    await net.run(20 * minuteMs);
    expect([net.depth("a", orders), await net.redeploy("a", without)]).toEqual([
      5,
      expect.stringContaining("its receiver hasn't answered yet"),
    ]);
    net.heal("b");
    await net.run();
    expect([
      await stopReportedToB(net),
      await deployBoth(net, without),
      client.bodies("c1"),
    ]).toEqual([true, bothAccepted, []]);
  });

  test("is not required when the peer has been destroyed", async () => {
    const net = await simulate(networkOf("a <-> b", {}, { brokers: declared }));
    expect(await net.destroy("b")).toEqual([]);
    await net.run();
    expect(
      await net.redeploy(
        "a",
        networkOf(
          "a -> b",
          {},
          { brokers: { ...declared, a: { ...declared.a, networkConnectors: [] } } },
        ),
      ),
    ).toBe(undefined);
  });
});

describe("messages claimed for a link by a drain pass that crashed before sending", () => {
  const star = (connector: Connector, ways = "a -> b, a -> c") =>
    networkOf(
      ways,
      {},
      { brokers: { a: { queues: ["orders"] } }, connectors: { "a b": connector } },
    );
  const crashDrainPass = async () => {
    const net = await simulate(star({}));
    const remote = await net.startConsumer("b", orders);
    const { targets } = net.broker("a").ports;
    const { sendBatch } = targets;
    Object.assign(targets, { sendBatch: () => Promise.reject(new Error("died")) });
    net.sendDirect("a", orders, bodies("claimed", 3));
    await net.run().catch(() => {});
    Object.assign(targets, { sendBatch });
    for (const at of ["a", "b"]) await net.redeploy(at, star({ removed: true }));
    await net.run(15 * minuteMs);
    expect((await removalAtA(net))?.state).toBe("stopped");
    return { net, there: remote };
  };

  test("are parked and delivered if the link has stopped, which returns it to draining", async () => {
    const { net, there: remote } = await crashDrainPass();
    await net.connect("c").consume(orders);
    await net.run(10_000);
    expect([net.crossings("a", "b"), net.depth("a", orders)]).toEqual([0, 0]);
    await net.run(minuteMs);
    expect(await removalAtA(net)).toMatchObject({ state: "draining", left: { undelivered: 3 } });
    await net.run(5 * minuteMs);
    expect(remote.bodies().toSorted()).toEqual(bodies("claimed", 3));
  });

  test("are rerouted to current consumers if the link has been deleted", async () => {
    const { net } = await crashDrainPass();
    for (const at of ["a", "b"])
      expect(await net.redeploy(at, star({}, "a -> c, c -> b"))).toBeUndefined();
    const other = net.connect("c");
    await other.consume(orders);
    await net.run(10 * minuteMs);
    expect([other.bodies().toSorted(), net.depth("a", orders)]).toEqual([bodies("claimed", 3), 0]);
  });
});

describe("after any history", () => {
  const step = fc.oneof(
    fc.record({ does: fc.constant("send" as const), count: fc.integer({ min: 1, max: 4 }) }),
    fc.record({ does: fc.constant("send direct" as const), count: fc.integer({ min: 1, max: 4 }) }),
    fc.record({
      does: fc.constant("wait" as const),
      ms: fc.integer({ min: 1, max: 15 * minuteMs }),
    }),
    fc.record({
      does: fc.constant("hush" as const),
      silence: fc.constantFrom(undefined, "hangs" as const, "loses-response" as const),
    }),
    fc.record({ does: fc.constant("consume" as const), at: fc.constantFrom("a", "b") }),
    fc.record({
      does: fc.constant("deploy" as const),
      at: fc.constantFrom("a", "b", "ab"),
      input: fc.constantFrom("having", "removed", "without"),
    }),
  );
  const inputs: Readonly<Record<string, Configuration>> = {
    having: withConnector(),
    removed,
    without,
  };

  test("removing a connector loses and duplicates no message, and a stopped link forwards nothing", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 12 }), async (steps) => {
        const net = await simulate(withConnector());
        const clients: SimulatedClient[] = [];
        const consume = async (at: string) => {
          const client = net.connect(at);
          clients.push(client);
          await client.consume(orders);
        };
        const sent: string[] = [];
        let crossedAtStop: number | undefined;
        for (const [index, action] of steps.entries()) {
          const batch = "count" in action ? bodies(`m${index}`, action.count) : [];
          sent.push(...batch);
          if (action.does === "send") net.send("a", orders, batch);
          else if (action.does === "send direct") net.sendDirect("a", orders, batch);
          else if (action.does === "wait") await net.run(action.ms);
          else if (action.does === "hush") net.timeOutSends("a", "b", action.silence);
          else if (action.does === "consume") await consume(action.at);
          else for (const at of action.at) await net.redeploy(at, inputs[action.input] ?? without);
          const isStopped =
            (await stopReportedToB(net)) === true && (await removalAtA(net))?.state === "stopped";
          if (isStopped && crossedAtStop !== undefined)
            expect(net.crossings("a", "b")).toBe(crossedAtStop);
          crossedAtStop = isStopped ? net.crossings("a", "b") : undefined;
        }
        net.timeOutSends("a", "b");
        expect(await deployBoth(net, withConnector())).toEqual(bothAccepted);
        for (const at of ["a", "b"]) await consume(at);
        await net.run(30 * minuteMs);
        expect(clients.flatMap((client) => client.bodies()).toSorted()).toEqual(sent.toSorted());
        expect(net.problems()).toEqual([]);
      }),
      { numRuns: runsReleaseTests ? 40 : 10 },
    );
  });
});
