import { expect, test } from "vitest";
import { simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const dayMs = 86_400_000;
const topic = "topic://payments";
const durable = { clientID: "app", subscriptionName: "audit" };

test("recovers a 20-day-old event of a network subscription, but not of a durable one", async () => {
  const destinationPolicies = ["topic://>", "queue://>"].map((destination) => ({
    destination,
    standby: { broker: "eu" },
  }));
  const brokers = { us: { destinationPolicies }, eu: {} };
  const input = {
    ...networkOf("us <-> eu", {}, { brokers }),
    defaults: { topics: ["payments"] },
    subscriptions: { ledger: { topic: "payments" } },
  };
  const net = await simulate(input, { tickIntervalMs: dayMs / 4 });
  const subscriber = net.connect("us");
  await subscriber.consume(topic, { durable });
  await net.run(60_000);
  await subscriber.close();
  net.publish("us", topic, ["old"]);
  await net.run(20 * dayMs);
  net.publish("us", topic, ["recent"]);
  await net.run(dayMs / 4);
  net.cut("us");
  net.stall("us");

  const job = await net.promote("us", "eu", { since: "all" });

  const ledger = await net.startConsumer("eu", "queue://ledger");
  await net.run(60_000);
  expect(ledger.bodies().toSorted()).toEqual(["old", "recent"]);
  expect(job.subscriptions).toMatchObject([{ subscription: "app:audit", total: 1, sent: 1 }]);
});
