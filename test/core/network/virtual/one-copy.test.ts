import { expect, test } from "vitest";
import { keepInCiIf } from "../../../support/release-only.ts";
import type { SimulatedClient } from "../../../support/simulator/client.ts";
import { Crash, type Disturbance, noDisturbance } from "../../../support/simulator/disturbance.ts";
import { simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";
import { createFaultInjector, faultKinds } from "../support/fault-injector.ts";
import {
  type BrokerSettings,
  consumerQueue,
  listReceived,
  sent,
  virtualTopic,
} from "../support/virtual.ts";

const mesh = "a <-> b, b <-> c, a <-> c";

/** Publishes at a, with a subscriber and a queue consumer on each of three brokers. */
async function publishToAll(topology: string, connector: object, settings: BrokerSettings = {}) {
  const net = await simulate(
    networkOf(topology, connector, { brokers: { a: settings, b: settings, c: settings } }),
  );
  const consumers: SimulatedClient[] = [];
  const subscribers: SimulatedClient[] = [];
  for (const at of ["a", "b", "c"]) {
    subscribers.push(await net.startConsumer(at, virtualTopic));
    consumers.push(await net.startConsumer(at, consumerQueue));
  }
  net.publish("a", virtualTopic, sent);
  await net.run();
  expect(subscribers.map((client) => listReceived(client))).toEqual([sent, sent, sent]);
  expect(net.problems()).toEqual([]);
  return consumers;
}

test.for<[string, string, number, BrokerSettings]>([
  ["a mesh", mesh, 1, {}],
  ["a mesh with detours and virtual demand", mesh, 3, { useVirtualDestSubs: true }],
  ["a chain", "a <-> b, b <-> c", 2, {}],
  ["a ring", "a -> b, b -> c, c -> a", 2, {}],
  [
    "a mesh of composites",
    mesh,
    1,
    {
      virtualDestinations: [
        { compositeTopic: virtualTopic, forwardTo: [consumerQueue], forwardOnly: false },
      ],
    },
  ],
])(
  "the consumers of a networked queue share one copy in %s",
  async ([, topology, networkTTL, settings]) => {
    expect(listReceived(...(await publishToAll(topology, { networkTTL }, settings)))).toEqual(sent);
  },
);

test("each broker's queue gets a copy if the links exclude the queue", async () => {
  const consumers = await publishToAll(mesh, { excludedDestinations: ["queue://Consumer.>"] });
  expect(consumers.map((client) => listReceived(client))).toEqual([sent, sent, sent]);
});

test("the receiving broker makes the copy if the sending broker does not", async () => {
  const net = await simulate(
    networkOf(
      "a -> b",
      {},
      { brokers: { a: { useVirtualTopics: false }, b: { useVirtualDestSubs: true } } },
    ),
  );
  const consumer = await net.startConsumer("b", consumerQueue);
  net.publish("a", virtualTopic, sent);
  await net.run();
  expect(listReceived(consumer)).toEqual(sent);
});

test("a remote subscriber gets each message once while the first consumer queue appears", async () => {
  const net = await simulate(networkOf("a -> b"), { subscriptionLagMs: 10_000 });
  const subscriber = await net.startConsumer("b", virtualTopic);
  const consumer = net.connect("b");
  await consumer.consume(consumerQueue);
  for (const body of sent) {
    net.publish("a", virtualTopic, [body]);
    await net.run(19_000);
  }
  expect([listReceived(subscriber), listReceived(consumer)]).toEqual([sent, sent.slice(1)]);
});

test.for([
  ["a <-> b", ["a", "b"]],
  ["a <-> b", ["b", "a"]],
  [mesh, ["c", "b", "a"]],
] as const)(
  "the first consumer queue of a topic that crosses %s gets one copy, with consumers at %j",
  async ([topology, brokers]) => {
    const net = await simulate(networkOf(topology), { maxStepsAtOnce: 1_000 });
    const subscribers: SimulatedClient[] = [];
    for (const at of brokers) subscribers.push(await net.startConsumer(at, virtualTopic));
    const consumers = brokers.map((at) => net.connect(at));
    for (const consumer of consumers) await consumer.consume(consumerQueue);
    await net.run(15_000);
    for (const body of sent) {
      net.publish("a", virtualTopic, [body]);
      await net.run(5_000);
    }
    await net.run();
    expect(listReceived(...consumers)).toEqual(sent);
    for (const subscriber of subscribers) expect(listReceived(subscriber)).toEqual(sent);
  },
);

/** The first two calls are not sends, so they cannot time out. */
const faultCases = faultKinds.flatMap((fault) =>
  (fault === "crash" || fault === "rejected" ? [0, 1, 2, 3, 5, 8] : [2, 3, 4, 5, 8, 9]).map(
    (calls) => ({ fault, calls }),
  ),
);

test.for(faultCases)(
  "no copy is lost to the fault $fault after $calls calls of dispatch",
  async ({ fault, calls }, { skip }) => {
    keepInCiIf(calls === 1 || calls === 3 || calls >= 8, skip);
    const injector = createFaultInjector([...Array<undefined>(calls), fault]);
    const a = { virtualDestinations: [{ compositeQueue: "in", forwardTo: ["out", virtualTopic] }] };
    const net = await simulate(networkOf("a -> b", {}, { brokers: { a } }), {
      disturbance: injector.disturbance,
    });
    const clients = [];
    for (const name of ["out", consumerQueue, virtualTopic])
      clients.push(await net.startConsumer("b", name));
    injector.now = net.now;
    net.send("a", "in", sent.slice(0, 3));
    net.sendDirect("a", "in", sent.slice(3));
    await net.run(20 * 60_000);
    injector.end();
    await net.run(30 * 60_000);
    expect(injector.fired).toContain(fault);
    // A last hop that succeeded unnoticed is repeated, as for any destination.
    const mayRepeat = fault === "crash" || fault === "response lost";
    for (const received of clients.map((client) => listReceived(client)))
      expect(mayRepeat ? [...new Set(received)] : received).toEqual(sent);
  },
);

test("a crash between sending the copies and settling them duplicates nothing at the peer", async () => {
  let crashes = 0;
  const invocation: Disturbance["invocation"] = (ports) => {
    const settle: typeof ports.audit.settle = (claims, now) => {
      if (ports.identity.self !== "a" || claims.length === 0 || crashes > 0)
        return ports.audit.settle(claims, now);
      crashes += 1;
      throw new Crash("the invocation died");
    };
    return { ...ports, audit: { ...ports.audit, settle } };
  };
  const net = await simulate(networkOf("a -> b"), {
    disturbance: { ...noDisturbance, invocation },
  });
  const consumer = await net.startConsumer("b", consumerQueue);
  const subscriber = await net.startConsumer("b", virtualTopic);
  net.publish("a", virtualTopic, sent);
  await net.run(15 * 60_000);
  expect([crashes, listReceived(consumer), listReceived(subscriber)]).toEqual([1, sent, sent]);
});

test("keeps what SNS is retrying if a topic becomes virtual during an outage", async () => {
  const plain = networkOf("a -> b", {}, { brokers: { a: { useVirtualTopics: false } } });
  const net = await simulate(plain, { conditionsAffectSns: true });
  const subscriber = await net.startConsumer("b", virtualTopic);
  net.cut("a", "b");
  net.publish("a", virtualTopic, sent);
  await net.redeploy("a", networkOf("a -> b"));
  await net.startConsumer("a", consumerQueue);
  await net.run(5 * 60_000);
  expect(await net.broker("a").stateStore.list("subscription", virtualTopic)).toHaveLength(2);
  net.heal("a", "b");
  await net.run(10 * 60_000);
  expect(listReceived(subscriber)).toEqual(sent);
  expect(await net.broker("a").stateStore.list("subscription", virtualTopic)).toMatchObject([
    { id: "feed" },
  ]);
});

test("keeps a link's SNS subscription until a slow feed subscription delivers", async () => {
  const configure = (useVirtualTopics: boolean) =>
    networkOf("a -> b", {}, { brokers: { a: { subscriptionGrace: 150, useVirtualTopics } } });
  const net = await simulate(configure(false), { subscriptionLagMs: 140_000 });
  const subscriber = await net.startConsumer("b", virtualTopic);
  await net.redeploy("a", configure(true));
  await net.connect("a").consume(consumerQueue);
  for (const body of sent) {
    net.publish("a", virtualTopic, [body]);
    await net.run(45_000);
  }
  expect(listReceived(subscriber)).toEqual(sent);
});
