import { describe, expect, test } from "vitest";
import { bodies, simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const second = 1_000;
const minute = 60 * second;
const jobs = "queue://jobs";
const orders = "queue://orders.fifo";
const queues = ["jobs", "orders.fifo"];
const network = networkOf("a <-> b", {}, { brokers: { a: { queues }, b: { queues } } });
const lagging = { depthLagMs: minute, maxStepsAtOnce: 1_000 };

describe("drains, while queue counts lag by a minute", () => {
  test("do not repeat for messages that only the count still shows", async () => {
    const net = await simulate(network, lagging);
    net.send("a", jobs, bodies("job", 5));
    await net.run();
    const client = net.connect("b");
    await client.consume(jobs);
    await net.run();
    expect(client.bodies("c1").toSorted()).toEqual(bodies("job", 5));
  });
});
