import type { Client, SpanMqMessage } from "../../../client/index.ts";
import {
  type BrokerName,
  largeBody,
  listTexts,
  polling,
  type Scenario,
  timeoutMs,
} from "./actors.ts";

/** What an operator does with messages. Each scenario leaves its destinations empty. */
export const operatorScenarios: Readonly<Record<string, Scenario>> = {
  "redrives a large dead letter": async (actors, { expect }) => {
    const destination = "queue://orders.poison";
    const failing = await actors.connect("us", { consume: [destination] });
    await failing.consume(destination, () => Promise.reject(new Error("expected by the test")));
    await (await actors.connect("us", { send: [destination] })).send(destination, largeBody);
    const admin = await actors.openAdmin();
    const selection = { broker: "us", destination };
    await expect.poll(() => admin.listDeadLetters(selection), polling).toHaveLength(1);
    await failing.close();
    expect(await admin.redrive(selection)).toMatchObject({ redriven: 1, failed: [] });
    const received = await actors.collect("us", destination);
    await expect.poll(() => listTexts(received), polling).toEqual(["large"]);
  },

  "browses, purges and deletes a queue": async (actors, { expect }) => {
    const queue = { broker: "us", destination: "queue://mistake" };
    const admin = await actors.openAdmin();
    const { id } = await admin.send({ ...queue, body: "lost" });
    await expect.poll(() => admin.browse(queue), polling).toMatchObject([{ id }]);
    await admin.purge(queue);
    await expect.poll(() => admin.browse(queue), polling).toEqual([]);
    expect(await admin.deleteDestination(queue)).toEqual({ ...queue, messages: 0 });
  },

  "moves a durable subscription with a large message, and deletes it": async (
    actors,
    { expect },
  ) => {
    const topic = "topic://audit";
    const name = { clientID: "billing", subscriptionName: "audit" };
    const received: SpanMqMessage[] = [];
    async function subscribe(broker: BrokerName): Promise<Client> {
      const connection = await actors.connect(broker, { consume: [topic] }, name.clientID);
      await connection.subscribeDurable(topic, "audit", (message) => void received.push(message));
      await connection.ready({ timeout: timeoutMs });
      return connection;
    }
    const admin = await actors.openAdmin();
    /** A dry run fails until the broker knows that the subscriber has left. */
    const waitUntilOffline = (broker: BrokerName) =>
      expect
        .poll(() => admin.deleteDurable({ ...name, broker, dryRun: true }), polling)
        .toBeDefined();
    await (await subscribe("us")).close();
    await (await actors.connect("us", { send: [topic] })).publish(topic, largeBody);
    const eu = await subscribe("eu");
    await waitUntilOffline("us");
    const settleMs = actors.cloud.isEmulated ? 3_000 : undefined;
    await admin.moveDurable({ ...name, from: "us", to: "eu", settleMs });
    await expect.poll(() => listTexts(received), polling).toEqual(["large"]);
    await eu.close();
    await waitUntilOffline("eu");
    await admin.deleteDurable({ ...name, broker: "eu" });
    expect(await admin.listDurables({ destination: topic })).toMatchObject({ items: [] });
  },

  "stops and starts a link": async (actors, { expect }) => {
    const admin = await actors.openAdmin();
    expect(await admin.stopLink("us:bulk", { timeoutMs })).toMatchObject({ state: "stopped" });
    expect(await admin.startLink("us:bulk", { timeoutMs })).toMatchObject({ state: "started" });
  },
};
