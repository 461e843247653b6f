import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const queue = "queue://orders.fifo";
const ids = ["a", "b", "c"] as const;
const lagging = { depthLagMs: 60_000 };

interface Variation {
  readonly home?: string;
  /** Makes c reach a through b. */
  readonly isDetour?: boolean;
  readonly queues?: string[];
  readonly removalPolicy?: "destroy";
}

function aNetwork({ home, isDetour, queues = [], ...rest }: Variation): NetworkInput {
  const broker = {
    queues: ["orders.fifo", "other.fifo", ...queues],
    destinationPolicies: [
      ...(home ? [{ destination: queue, home }] : []),
      { destination: "queue://new.fifo", home: "a" },
    ],
    ...rest,
  };
  return networkOf(
    "a <-> b, b <-> c, a <-> c",
    { networkTTL: 2 },
    {
      brokers: { a: broker, b: broker, c: broker },
      connectors: { "c a": isDetour ? { excludedDestinations: [queue] } : {} },
    },
  );
}

async function deployAll(network: SimulatedNetwork, next: Variation): Promise<void> {
  for (const id of ids) expect(await network.redeploy(id, aNetwork(next))).toBeUndefined();
  await network.run();
}

/** Consumes at one broker until the network is quiet, and returns the bodies. */
async function consumeAll(network: SimulatedNetwork, at: string): Promise<string[]> {
  const client = network.connect(at);
  await client.consume(queue);
  await network.run(10 * 60_000);
  await client.close();
  await network.run(10 * 60_000);
  return client.bodies();
}

describe.for([
  { title: "adopting a home", before: {}, after: { home: "a" } },
  { title: "changing the home", before: { home: "a" }, after: { home: "b" } },
  { title: "replacing a route", before: { home: "a" }, after: { home: "a", isDetour: true } },
])("$title", ({ before, after }) => {
  test("is refused at every broker while messages wait, and then keeps their order", async () => {
    const network = await simulate(aNetwork(before), lagging);
    const sent = bodies("group", 10);
    network.cut("c");
    network.sendInOrder("c", queue, sent.slice(0, 5));
    await network.run();
    for (const id of ids)
      expect(await network.redeploy(id, aNetwork(after))).toMatch(
        /messages wait in .*-c-.* \(5\)\. Stop the producers/,
      );

    network.heal("c");
    const first = await consumeAll(network, "a");
    await deployAll(network, after);
    network.sendInOrder("c", queue, sent.slice(5));
    await network.run();
    expect(network.depth(after.home, "orders.fifo")).toBe(5);
    expect([...first, ...(await consumeAll(network, after.home))]).toEqual(sent);
    expect(network.problems()).toEqual([]);
  });
});

test("adopts a home while idle consumers stay connected", async () => {
  const network = await simulate(aNetwork({}), lagging);
  for (const id of ids) await network.connect(id).consume(queue);
  await network.run(10 * 60_000);
  await deployAll(network, { home: "a" });
  expect(network.problems()).toEqual([]);
});

test("counts a message that was sent just before the deployment", async () => {
  const network = await simulate(aNetwork({}), lagging);
  network.sendDirectInOrder("c", "orders.fifo", ["group-0"]);
  expect(await network.redeploy("a", aNetwork({ home: "a" }))).toContain("-c-q-orders.fifo (1)");
});

test("refuses a new home while the old one has messages", async () => {
  const network = await simulate(aNetwork({ home: "a" }));
  network.sendInOrder("a", queue, ["group-0"]);
  expect(await network.redeploy("c", aNetwork({ home: "b" }))).toContain("-a-q-orders.fifo (1)");
});

test("refuses a home while a consumer has a private queue", async () => {
  const network = await simulate(aNetwork({}));
  await network.connect("b").consume(queue, { selector: "colour = 'red'" });
  await network.run(10 * 60_000);
  expect(await network.redeploy("b", aNetwork({ home: "a" }))).toContain("has a private queue");
});

test.for([
  ["replaces a route", { home: "a", isDetour: true }],
  ["removes the home", {}],
  ["adds another queue with a home", { home: "a", queues: ["new.fifo"] }],
  ["changes the home with removalPolicy destroy", { home: "b", removalPolicy: "destroy" }],
] as [string, Variation][])("%s while the home has messages", async ([, next]) => {
  const network = await simulate(aNetwork({ home: "a" }));
  network.sendInOrder("c", queue, ["group-0"]);
  await network.run();
  await deployAll(network, next);
  expect(network.depth(next.home ?? "a", "orders.fifo")).toBe(1);
});
