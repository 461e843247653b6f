import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { minuteMs } from "../../support/durations.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import type { SimulatedClient } from "../../support/simulator/client.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../support/simulator/network.ts";
import { networkOf, pair } from "../../support/simulator/topologies.ts";

const orders = "queue://orders";
const news = "topic://news";

/** Lists the ARNs of a broker's queues and topics. */
function listResources({ cloud }: SimulatedNetwork, id: string): string[] {
  return [...cloud.queues.arns(), ...cloud.made].filter((arn) =>
    arn.includes(`:spanmq-test-${id}-`),
  );
}

async function stateOf(network: SimulatedNetwork, id: string): Promise<string | undefined> {
  return (await network.broker(id).stateStore.list("link", ""))[0]?.value.state;
}

function subscribers(network: SimulatedNetwork, id: string): number {
  return network.cloud.topics.subscriptions(
    network.broker(id).where.topicOf({ kind: "topic", name: "news" }).arn,
  ).length;
}

/** Creates two brokers that each consume an auto-created queue and topic. */
async function busyPair(input = networkOf(pair)) {
  const network = await simulate(input);
  const clients = { a: network.connect("a"), b: network.connect("b") };
  for (const client of Object.values(clients)) {
    await client.consume(orders);
    await client.consume(news);
  }
  await network.run();
  return { ...network, clients };
}

describe("destroying a broker", () => {
  test.for([
    { first: "a", second: "b" },
    { first: "b", second: "a" },
  ])("deletes all its resources ($first before $second)", async ({ first, second }) => {
    const network = await busyPair();
    expect(await network.destroy(first)).toEqual([]);
    expect(listResources(network, first)).toEqual([]);
    await network.run();
    expect(await network.destroy(second)).toEqual([]);
    await network.run();
    expect([
      listResources(network, first),
      listResources(network, second),
      network.problems(),
    ]).toEqual([[], [], []]);
  });

  test("is refused with a list of non-empty queues, and the broker keeps forwarding in both directions", async () => {
    const network = await busyPair();
    network.send("b", "queue://nobody", bodies("rests", 2));
    await network.run();
    expect(await network.destroy("b")).toEqual([{ queue: "spanmq-test-b-q-nobody", messages: 2 }]);
    await network.run();
    await network.clients.a.drop("c1");
    await network.run();
    network.send("a", orders, bodies("order", 5));
    network.publish("a", news, ["there"]);
    network.publish("b", news, ["back"]);
    await network.run();
    expect(network.clients.b.bodies("c1").toSorted()).toEqual(bodies("order", 5));
    expect([
      network.clients.b.bodies("c2").toSorted(),
      network.clients.a.bodies("c2").toSorted(),
    ]).toEqual([
      ["back", "there"],
      ["back", "there"],
    ]);
    expect(network.problems()).toEqual([]);
  });

  test("deletes remaining messages with removalPolicy: destroy", async () => {
    const network = await simulate(
      networkOf(pair, {}, { brokers: { b: { queues: ["kept"], removalPolicy: "destroy" } } }),
    );
    network.send("b", "queue://kept", bodies("gone", 2));
    await network.run();
    expect(await network.destroy("b")).toEqual([]);
    expect(listResources(network, "b")).toEqual([]);
  });

  test("is refused while the undelivered or dead-letter queue holds messages", async () => {
    const network = await simulate(networkOf(pair));
    const { own, undelivered } = network.broker("a").where;
    const link = network.broker("a").config.connectors.find(({ from }) => from === "a")?.link;
    for (const arn of [own.queueArn(own.deadLettersQueue), link && undelivered(link)?.arn])
      network.cloud.queues.send(arn ?? "", { body: "x", attributes: {} });
    expect(await network.destroy("a")).toEqual([
      { queue: "spanmq-test-a-sys-dead-letters", messages: 1 },
      { queue: "spanmq-test-a-sys-undelivered-to_-b", messages: 1 },
    ]);
  });
});

describe("after any history", () => {
  const step = fc.oneof(
    fc.record({
      does: fc.constant("send" as const),
      at: fc.constantFrom("a", "b"),
      count: fc.integer({ min: 1, max: 4 }),
    }),
    fc.record({
      does: fc.constant("send direct" as const),
      at: fc.constantFrom("a", "b"),
      count: fc.integer({ min: 1, max: 4 }),
    }),
    fc.record({
      does: fc.constant("wait" as const),
      ms: fc.integer({ min: 1, max: 2 * minuteMs }),
    }),
    fc.record({ does: fc.constant("consume" as const), at: fc.constantFrom("a", "b") }),
    fc.record({ does: fc.constant("leave" as const), at: fc.constantFrom("a", "b") }),
  );

  test("destroying a broker loses no message, whether or not it is refused", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 8 }), async (steps) => {
        const network = await simulate(networkOf(pair));
        const clients: SimulatedClient[] = [];
        const consume = async (at: string) => {
          const client = network.connect(at);
          clients.push(client);
          await client.consume(orders);
        };
        const sent: string[] = [];
        for (const [index, action] of steps.entries()) {
          const batch = "count" in action ? bodies(`m${index}`, action.count) : [];
          sent.push(...batch);
          if (action.does === "send") network.send(action.at, orders, batch);
          else if (action.does === "send direct" && network.depth(action.at, orders) > 0)
            network.sendDirect(action.at, orders, batch);
          else if (action.does === "send direct") network.send(action.at, orders, batch);
          else if (action.does === "wait") await network.run(action.ms);
          else if (action.does === "consume") await consume(action.at);
          else
            for (const client of clients.filter(({ broker }) => broker === action.at))
              await client.close();
        }
        const left = await network.destroy("b");
        if (left.length === 0) await network.deploy("b");
        for (const at of ["a", "b"]) await consume(at);
        await network.run(20 * minuteMs);
        expect(clients.flatMap((client) => client.bodies()).toSorted()).toEqual(sent.toSorted());
        expect(network.problems()).toEqual([]);
      }),
      { numRuns: runsReleaseTests ? 40 : 10 },
    );
  });
});

describe("the peer of a destroyed broker", () => {
  test("unsubscribes the link and holds queue messages until the broker is redeployed", async () => {
    const network = await busyPair();
    await network.clients.a.drop("c1");
    await network.run();
    expect(subscribers(network, "a")).toBe(2);
    expect(await network.destroy("b")).toEqual([]);
    expect([await stateOf(network, "a"), subscribers(network, "a")]).toEqual([
      "waiting for peer",
      1,
    ]);
    expect(await network.linkCandidates("a", orders)).toEqual([]);

    network.send("a", orders, bodies("order", 3));
    network.publish("a", news, ["while it was away"]);
    await network.run(5 * minuteMs);
    expect([network.depth("a", orders), network.deadLetters("a")]).toEqual([3, []]);
    expect(
      network.cloud.queues.depth(
        network.broker("a").where.own.queueArn("spanmq-test-a-sys-undelivered-to_-b"),
      )?.visible,
    ).toBe(0);

    await network.deploy("b");
    const reconnected = network.connect("b");
    await reconnected.consume(orders);
    await reconnected.consume(news);
    await network.run();
    expect(await stateOf(network, "a")).toBe("started");
    expect(reconnected.bodies("c1").toSorted()).toEqual(bodies("order", 3));
    network.publish("a", news, ["since"]);
    await network.run();
    expect([reconnected.bodies("c2"), network.problems()]).toEqual([["since"], []]);
  });

  test("holds statically included messages until the broker is redeployed", async () => {
    const include = [orders, "queue://pattern.>", "topic://*"];
    const network = await simulate(
      networkOf(
        "a -> b",
        { staticallyIncludedDestinations: include },
        { brokers: { a: { topics: ["news"] } } },
      ),
    );
    expect(subscribers(network, "a")).toBe(1);
    network.send("a", "queue://pattern.x", ["first"]);
    await network.run();
    expect(network.depth("b", "queue://pattern.x")).toBe(1);
    const consumer = await network.startConsumer("b", "queue://pattern.x");
    expect(consumer.bodies()).toEqual(["first"]);
    expect(await network.destroy("b")).toEqual([]);
    expect([
      await network.linkCandidates("a", "queue://pattern.x"),
      subscribers(network, "a"),
    ]).toEqual([[], 0]);
    network.send("a", orders, ["named"]);
    network.send("a", "queue://pattern.x", ["matched"]);
    await network.run(5 * minuteMs);
    expect([network.depth("a", orders), network.depth("a", "queue://pattern.x")]).toEqual([1, 1]);
    await network.deploy("b");
    await network.run(5 * minuteMs);
    expect([
      network.depth("b", orders),
      network.depth("b", "queue://pattern.x"),
      subscribers(network, "a"),
    ]).toEqual([1, 1, 1]);
    expect([network.depth("a", orders), network.depth("a", "queue://pattern.x")]).toEqual([0, 0]);
  });

  test.for([
    { rule: "a name", consumed: orders },
    { rule: "a pattern", consumed: "queue://>" },
  ])("withdraws the demand it relayed for that broker: $rule", async ({ consumed }) => {
    const network = await simulate(networkOf("a -> b, b -> c", { networkTTL: 2 }));
    await network.startConsumer("c", consumed);
    network.send("a", orders, ["crosses twice"]);
    await network.run();
    expect(await network.linkCandidates("a", orders)).toHaveLength(1);
    await network.destroy("c");
    network.send("a", orders, ["stays"]);
    await network.run();
    expect([
      await network.linkCandidates("a", orders),
      network.depth("a", orders),
      network.depth("b", orders),
    ]).toEqual([[], 1, 0]);
  });

  test("does not block the teardown when unreachable, and holds the messages its link rejects", async () => {
    const network = await busyPair();
    await network.clients.a.drop("c1");
    await network.run();
    network.cut("a", "b");
    expect(await network.destroy("b")).toEqual([]);
    network.heal("a", "b");
    network.send("a", orders, bodies("order", 3));
    await network.run();
    expect(network.depth("a", orders)).toBe(3);
  });

  test("is ready again only after the redeployed broker acknowledges its demand", async () => {
    const network = await busyPair();
    const effective = async () =>
      (await network.broker("a").stateStore.list("effective", orders)).length;
    expect(await effective()).toBe(1);
    await network.destroy("b");
    expect(await effective()).toBe(0);
    await network.deploy("b");
    await network.run();
    expect(await effective()).toBe(1);
  });
});
