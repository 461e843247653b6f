import { describe, expect, test } from "vitest";
import { toDestination } from "../../../../core/destination/destination.ts";
import { type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { consume, sendToIngress } from "../../../support/simulator/shortcuts.ts";
import { chain, networkOf } from "../../../support/simulator/topologies.ts";

const fairGroup = "tenant-7";

function start() {
  return simulate(networkOf(chain(3), { networkTTL: 2 }, { brokers: { a: { topics: ["news"] } } }));
}

function send(net: SimulatedNetwork, destination: string): void {
  const attributes = { destination: { type: "String", value: destination } };
  sendToIngress(net, "a", { body: "m", attributes, fairGroup });
}

describe("a plain producer's fair-queue group", () => {
  test.each([
    ["queue://orders", "a"],
    ["queue://orders", "c"],
    ["topic://news", "a"],
    ["topic://news", "c"],
  ])("reaches a reader of %s at %s", async (destination, at) => {
    const net = await start();
    const reader = await consume(net, at, destination);
    send(net, destination);
    await net.run();
    expect(reader.received).toMatchObject([{ message: { fairGroup } }]);
  });

  test("survives a drain of the queue that the producer sent to", async () => {
    const net = await start();
    await (await consume(net, "a", "queue://orders")).close();
    const arn = net.broker("a").where.own.destinationArn(toDestination("queue://orders"));
    net.cloud.queues.send(arn, { body: "m", attributes: {}, fairGroup });
    const reader = await consume(net, "c", "queue://orders");
    expect(reader.received).toMatchObject([{ message: { fairGroup } }]);
  });

  test("survives a link's undelivered queue", async () => {
    const net = await start();
    const reader = await consume(net, "b", "queue://orders");
    net.timeOutSends("a", "b", "hangs");
    send(net, "queue://orders");
    await net.run(1);
    net.timeOutSends("a", "b");
    await net.run();
    expect(reader.received).toMatchObject([{ message: { fairGroup } }]);
  });

  test("stays on a dead letter", async () => {
    const net = await start();
    send(net, "queue://undeclared.fifo");
    await net.run();
    expect(net.deadLetters("a")).toMatchObject([{ fairGroup }]);
  });
});
