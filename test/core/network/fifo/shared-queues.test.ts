import { describe, expect, test, vi } from "vitest";
import { isLasting } from "../../../../core/broker/health/faults.ts";
import { faultRows } from "../../../../core/broker/state/rows.ts";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { toDestination } from "../../../../core/destination/destination.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { consume } from "../../../support/simulator/shortcuts.ts";

const [paid, shipped] = ["topic://paid.fifo", "topic://shipped.fifo"];
const sameIds = () => ({ group: "order-17", deduplicationId: "order-17" });

function pair(settings: object = {}): NetworkInput {
  const declared = { topics: ["paid.fifo", "shipped.fifo"], queues: ["x.fifo", "y.fifo"] };
  const networkConnectors = [{ name: "out", to: "b" }];
  return {
    network: "test",
    brokers: {
      a: { region: "us-east-1", ...declared, networkConnectors, ...settings },
      b: { region: "eu-west-1", ...declared, ...settings },
    },
  };
}

function publishToBoth(net: SimulatedNetwork): void {
  net.publishInOrder("a", paid, ["paid"], sameIds);
  net.publishInOrder("a", shipped, ["shipped"], sameIds);
}

describe("messages for two FIFO destinations with the same group and deduplication id", () => {
  test.for([
    { subscribers: "remote subscribers", at: "b", options: {} },
    {
      subscribers: "local subscribers that the feed serves",
      at: "a",
      options: { selector: "x IS NULL" },
    },
  ])("both reach $subscribers", async ({ at, options }) => {
    const net = await simulate(pair());
    const clients = [
      await consume(net, at, paid, options),
      await consume(net, at, shipped, options),
    ];
    publishToBoth(net);
    await net.run();
    expect(clients.map((client) => client.bodies())).toEqual([["paid"], ["shipped"]]);
  });

  test.for(["a", "b"])("both reach a wildcard subscriber at %s", async (at) => {
    const net = await simulate(pair());
    const client = await consume(net, at, "topic://*.fifo");
    publishToBoth(net);
    await net.run();
    expect(client.bodies().toSorted()).toEqual(["paid", "shipped"]);
  });

  test("both wait in a link's undelivered queue", async () => {
    const net = await simulate(pair());
    const clients = [await consume(net, "b", paid), await consume(net, "b", shipped)];
    net.cut("b");
    publishToBoth(net);
    await net.run(1_000);
    const undelivered = net.broker("a").where.own.undeliveredQueue("out", true);
    expect(await net.broker("a").ports.depths.messagesIn(undelivered)).toBe(2);
    net.heal("b");
    await net.run();
    expect(clients.map((client) => client.bodies())).toEqual([["paid"], ["shipped"]]);
  });

  test("both cross through a link's inbound queue if they are sent to the queues themselves", async () => {
    const net = await simulate(pair());
    const queues = ["queue://x.fifo", "queue://y.fifo"];
    const clients = [];
    for (const queue of queues) clients.push(await consume(net, "b", queue));
    for (const queue of queues) net.sendDirectInOrder("a", queue, ["m"], sameIds);
    await net.run();
    expect(clients.map((client) => client.bodies())).toEqual([["m"], ["m"]]);
  });

  test("both reach the targets of one composite send", async () => {
    const net = await simulate(pair());
    const clients = [await consume(net, "b", "queue://x.fifo"), await consume(net, "b", paid)];
    net.sendInOrder("a", `queue://x.fifo,${paid}`, ["m"], sameIds);
    await net.run();
    expect(clients.map((client) => client.bodies())).toEqual([["m"], ["m"]]);
  });
});

describe("an upgrade from the shared FIFO feed", () => {
  async function deployShared(config = pair()) {
    const net = await simulate(config, { sharesFifoFeed: true, subscriptionLagMs: 14_000 });
    const clients = [await consume(net, "b", paid), await consume(net, "b", shipped)] as const;
    return { net, clients };
  }

  /** Publishes to both topics every two seconds, and deploys after the fifth message. */
  async function upgradeUnderTraffic(
    net: SimulatedNetwork,
    texts: readonly string[],
    config = pair(),
  ) {
    for (const [index, text] of texts.entries()) {
      if (index === 5) expect(await net.redeploy("a", config, async () => {})).toBeUndefined();
      for (const topic of [paid, shipped]) net.publishInOrder("a", topic, [text]);
      await net.run(2_000);
    }
  }

  function listFeeds(net: SimulatedNetwork): string[] {
    const { arn } = net.broker("a").where.topicOf(toDestination(paid));
    return net.cloud.topics
      .subscriptions(arn)
      .map(({ queueArn }) => queueArn.split("-sys-")[1] ?? "");
  }

  async function listFaults(net: SimulatedNetwork): Promise<string[]> {
    return (await faultRows(net.broker("a").stateStore).list())
      .filter(({ value }) => isLasting(value, net.now()))
      .map(({ id }) => id);
  }

  test.for([true, false])(
    "delivers each message once and in order (enableAudit: %s)",
    async (enableAudit) => {
      const config = pair({ destinationPolicies: [{ destination: "topic://>", enableAudit }] });
      const { net, clients } = await deployShared(config);
      expect(listFeeds(net)).toEqual(["feed.fifo"]);
      const texts = bodies("g", 100);
      await upgradeUnderTraffic(net, texts, config);
      expect(clients.map((client) => client.bodies())).toEqual([texts, texts]);
      expect([listFeeds(net), await listFaults(net)]).toEqual([["feed-paid.fifo"], []]);

      publishToBoth(net);
      await net.run(1_000);
      expect(clients.map((client) => client.bodies().at(-1))).toEqual(["paid", "shipped"]);
    },
  );

  test("holds newer messages behind a backlog in the shared feed, and reports that", async () => {
    const { net, clients } = await deployShared();
    const { own } = net.broker("a").where;
    const texts = bodies("g", 100);
    net.publishInOrder("a", paid, ["g-old"]);
    net.cloud.queues.receive(own.queueArn(own.feedQueue(true)), 1, 10 * 60_000);
    await upgradeUnderTraffic(net, texts);
    expect(clients[0].bodies()).toEqual([]);
    expect(await listFaults(net)).toContain(`feed|${paid}`);
    await net.run(30 * 60_000);
    expect(clients.map((client) => client.bodies())).toEqual([["g-old", ...texts], texts]);
    expect(await listFaults(net)).toEqual([]);
  });

  test("keeps using the shared feed while SNS refuses the new subscription", async () => {
    const { net, clients } = await deployShared();
    const refusal = vi.spyOn(net.cloud.topics, "subscribe").mockImplementation(() => {
      throw new Error("denied");
    });
    const texts = bodies("g", 100);
    await upgradeUnderTraffic(net, texts);
    expect(clients.map((client) => client.bodies())).toEqual([texts, texts]);
    expect(await listFaults(net)).toContain(`subscribe|${paid}`);
    const link = await net.broker("a").stateStore.read("link", "", "a:out");
    expect(link?.value.state).toBe("started");
    refusal.mockRestore();
    await net.run(5 * 60_000);
    expect([listFeeds(net), await listFaults(net)]).toEqual([["feed-paid.fifo"], []]);
  });
});

describe("a topic's feed queue", () => {
  test("blocks a destroy while it holds a message", async () => {
    const net = await simulate(pair());
    await consume(net, "b", paid);
    const { own } = net.broker("a").where;
    const queue = own.topicFeedQueue("paid.fifo");
    net.publishInOrder("a", paid, ["g-1"]);
    net.cloud.queues.receive(own.queueArn(queue), 1, 60 * 60_000);
    expect(JSON.stringify(await net.destroy("a"))).toContain(queue);
  });
});
