import { describe, expect, test } from "vitest";
import { toDestination } from "../../../../core/destination/destination.ts";
import { linksWithDemand } from "../../../support/simulator/durables.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { networkOf, pair } from "../../../support/simulator/topologies.ts";
import { subscriptionsOn } from "../support/scenario.ts";

const topic = "topic://TEST.FOO";

async function publish(
  net: SimulatedNetwork,
  texts: readonly string[],
  name: string,
  value: string | number,
) {
  const property =
    typeof value === "string"
      ? { type: "string" as const, value }
      : { type: "int" as const, value };
  net.send("a", topic, texts, { properties: { [name]: property } });
  await net.run();
}

test.for([true, false])(
  "B2 subscribers two hops away receive the messages matching their selectors (dynamicOnly %s)",
  async (dynamicOnly) => {
    const net = await simulate(networkOf("a -> b, b -> c", { networkTTL: 2, dynamicOnly }));
    const clients = [];
    for (const selector of ["value = 33", "value > 30", "value = 34"]) {
      const client = net.connect("c");
      await client.consume(topic, { selector });
      clients.push(client);
    }
    await net.run();
    await publish(net, bodies("low", 100), "value", 33);
    await publish(net, bodies("high", 200), "value", 34);
    expect(clients.map(({ received }) => received.length)).toEqual([100, 300, 200]);
  },
);

test.for([true, false])(
  "B25 20 subscribers with two selectors receive each matching message once (conduitSubscriptions %s)",
  async (conduit) => {
    const net = await simulate(networkOf("a -> b", { conduitSubscriptions: conduit }));
    const clients = Array.from({ length: 20 }, () => net.connect("b"));
    for (const [n, client] of clients.entries())
      await client.consume(topic, { selector: `colour = '${n % 2 ? "red" : "blue"}'` });
    await net.run();
    for (const colour of ["red", "blue"]) await publish(net, bodies(colour, 25), "colour", colour);
    expect(clients.map((client) => client.bodies().toSorted())).toEqual(
      clients.map((_, n) => bodies(n % 2 ? "red" : "blue", 25).toSorted()),
    );
    const subscribed = net.cloud.topics.subscriptions(
      net.broker("a").where.topicOf(toDestination(topic)).arn,
    );
    expect([subscribed.length, net.crossings("a", "b")]).toEqual([1, 50]);
  },
);

describe("B24 100 short-lived subscribers leave no demand on the peer", () => {
  test.for(["closed", "closed with its connection", "silent"] as const)(
    "when each is %s",
    async (end) => {
      const net = await simulate(networkOf(pair));
      for (let n = 0; n < 100; n += 1) {
        const client = net.connect("b");
        const consumer = await client.consume(topic);
        await net.run(n % 10 === 0 ? 2_000 : 0);
        if (end === "closed") await client.drop(consumer);
        if (end === "silent") client.goSilent();
        else if (n % 2 === 0) await client.close();
        if (end === "closed with its connection") await client.close();
      }
      await net.run(2 * 3_600_000);
      expect([
        await linksWithDemand(net, "a", topic),
        await net.broker("b").stateStore.list("presence", topic),
      ]).toEqual([[], []]);
      expect(net.problems()).toEqual([]);
    },
  );
});

test("C15 two composite consumers share one subscription per topic on the peer and both receive every message", async () => {
  const topics = ["topic://test.one", "topic://test.two"];
  const net = await simulate(networkOf(pair));
  const clients = [net.connect("b"), net.connect("b")];
  for (const client of clients) await client.consume("topic://test.one,test.two");
  await net.run();
  expect(await Promise.all(topics.map((name) => subscriptionsOn(net, "a", name)))).toEqual([1, 1]);
  for (const name of topics) net.send("a", name, [name]);
  await net.run();
  expect(clients.map((client) => client.bodies().toSorted())).toEqual([topics, topics]);
});
