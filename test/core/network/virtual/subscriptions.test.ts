import { expect, test } from "vitest";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { bodies, simulate } from "../../../support/simulator/network.ts";
import { decide } from "../../../support/simulator/promotions.ts";
import { chain, mesh, networkOf, pair } from "../../../support/simulator/topologies.ts";

const topic = "topic://payments";
const queue = "queue://ledger";
const withKind = (value: string) => ({ properties: { kind: { type: "string", value } as const } });

function withLedger(network: NetworkInput, entry: object | undefined = {}): NetworkInput {
  const subscriptions = { ledger: { topic: "payments", ...entry } };
  return { ...network, defaults: { topics: ["payments"] }, subscriptions };
}

function withFifoLedger(network: NetworkInput, entry = {}, standby = {}): NetworkInput {
  const destinationPolicies = [
    { destination: `${queue}.fifo`, home: "a", ...standby },
    { destination: `${topic}.fifo`, ...standby },
  ];
  return {
    ...network,
    defaults: { topics: ["payments.fifo"], destinationPolicies },
    subscriptions: { "ledger.fifo": { topic: "payments.fifo", ...entry } },
  };
}

test.for([
  ["a mesh", mesh(3), {}],
  // The topic crosses two links, but the demand for the queue only one.
  [
    "a chain that the queue cannot cross",
    chain(3),
    { messageTTL: 2, staticallyIncludedDestinations: [topic] },
  ],
] as const)("an event that reaches every broker enters once in %s", async ([, topology, link]) => {
  const net = await simulate(withLedger(networkOf(topology, link as object)));
  const subscribers = [await net.startConsumer("b", topic), await net.startConsumer("c", topic)];
  net.publish("a", topic, ["m"]);
  await net.run();
  expect(subscribers.map((each) => each.bodies())).toEqual([["m"], ["m"]]);
  expect(["a", "b", "c"].map((at) => net.depth(at, queue))).toEqual([1, 0, 0]);
});

test("reports an event as dropped only if no subscription takes it", async () => {
  const net = await simulate(withLedger(networkOf(pair), { selector: "kind = 'paid'" }));
  const listVerdicts = async (kind: string) => {
    const before = net.broker("a").outcomes.length;
    net.publish("a", topic, ["m"], withKind(kind));
    await net.run(1_000);
    const steps = net
      .broker("a")
      .outcomes.slice(before)
      .flatMap((outcome) => outcome.steps);
    return steps.map(({ verdict }) => verdict);
  };
  expect(await listVerdicts("paid")).not.toContain("dropped");
  expect(await listVerdicts("refund")).toEqual(["dropped"]);
});

test("changes its selector, drains and is deleted under traffic", async () => {
  const network = networkOf(pair);
  const net = await simulate(withLedger(network, { selector: "kind = 'paid'" }));
  const consumer = await net.startConsumer("b", queue);
  const expected: string[] = [];
  let count = 0;
  /** Publishes both kinds at both brokers. `wanted` lists those that enter the subscription. */
  async function publish(...wanted: string[]): Promise<void> {
    for (const each of ["a paid", "a refund", "b paid", "b refund"]) {
      const [at = "", kind = ""] = each.split(" ");
      const body = `${each} ${count++}`;
      net.publish(at, topic, [body], withKind(kind));
      if (wanted.includes(each)) expected.push(body);
    }
    await net.run(30_000);
  }
  async function deploy(at: string, input: NetworkInput): Promise<void> {
    expect(await net.redeploy(at, input)).toBeUndefined();
    await net.run(60_000);
  }

  consumer.pause();
  await publish("a paid", "b paid");
  await deploy("a", withLedger(network));
  await publish("a paid", "a refund", "b paid");
  await deploy("b", withLedger(network));
  await publish("a paid", "a refund", "b paid", "b refund");
  await deploy("b", withLedger(network, { removed: true }));
  await publish("a paid", "a refund");
  await deploy("a", withLedger(network, { removed: true }));
  await publish();

  const deleted = { ...withLedger(network), subscriptions: {} };
  expect(await net.redeploy("b", deleted)).toContain("ledger");
  consumer.resume();
  await net.run();
  await consumer.close();
  for (const at of ["a", "b"]) await deploy(at, deleted);
  expect(consumer.bodies().toSorted()).toEqual(expected.toSorted());
});

test("a single broker's FIFO subscription keeps the order, and can be removed", async () => {
  const network = { network: "test", brokers: { a: { region: "eu-west-1" } } };
  const net = await simulate(withFifoLedger(network));
  const consumer = await net.startConsumer("a", `${queue}.fifo`);
  net.publishInOrder("a", `${topic}.fifo`, bodies("g", 25));
  await net.run();
  expect(await net.redeploy("a", withFifoLedger(network, { removed: true }))).toBeUndefined();
  await net.run();
  net.publishInOrder("a", `${topic}.fifo`, ["g-late"]);
  await net.run();
  expect([consumer.bodies(), net.problems()]).toEqual([bodies("g", 25), []]);
});

test("a FIFO subscription that alone needs the feed is removed and deleted under traffic", async () => {
  const network = { network: "test", brokers: { a: { region: "eu-west-1" } } };
  const net = await simulate(withFifoLedger(network));
  await net.startConsumer("a", `${queue}.fifo`);
  const events = bodies("g", 100);
  /** The deployment finds a new event in the feed each time that it looks. */
  async function publishAfter(ms: number): Promise<void> {
    await net.run(ms);
    net.publishInOrder("a", `${topic}.fifo`, events.splice(0, 1));
  }

  const removed = withFifoLedger(network, { removed: true });
  expect(await net.redeploy("a", removed, publishAfter)).toBeUndefined();
  await net.run();
  const deleted = { ...network, defaults: { topics: ["payments.fifo"] } };
  expect(await net.redeploy("a", deleted, publishAfter)).toBeUndefined();
});

test("a FIFO subscription keeps the order while its topic leaves the shared feed", async () => {
  const network = withFifoLedger({ network: "test", brokers: { a: { region: "eu-west-1" } } });
  const net = await simulate(network, { sharesFifoFeed: true });
  const consumer = await net.startConsumer("a", `${queue}.fifo`);
  const { own } = net.broker("a").where;
  net.publishInOrder("a", `${topic}.fifo`, ["g-old"]);
  net.cloud.queues.receive(own.queueArn(own.feedQueue(true)), 1, 10 * 60_000);
  expect(await net.redeploy("a", network, async () => {})).toBeUndefined();
  const events = bodies("g", 20);
  for (const body of events) {
    net.publishInOrder("a", `${topic}.fifo`, [body]);
    await net.run(10_000);
  }
  await net.run(30 * 60_000);
  expect(consumer.bodies()).toEqual(["g-old", ...events]);
});

test.for(["a", "b"])(
  "a FIFO subscription keeps the order of %s while its home moves",
  async (at) => {
    const net = await simulate(withFifoLedger(networkOf(pair), {}, { standby: "b" }));
    const oldHome = await net.startConsumer("a", `${queue}.fifo`);
    const newHome = await net.startConsumer("b", `${queue}.fifo`);
    const events = bodies("g", 60);
    for (const [index, body] of events.entries()) {
      if (index === 10) await decide(net, "a", "b", { isPlanned: true });
      net.publishInOrder(at, `${topic}.fifo`, [body]);
      await net.run(5_000);
    }
    await net.run(5 * 60_000);
    expect([...oldHome.bodies(), ...newHome.bodies()]).toEqual(events);
    expect(newHome.bodies()).toContain("g-20");
  },
);

/** Adds the standard subscription `mail` to the FIFO topic of `ledger.fifo`. */
function withMail(network: NetworkInput, policy = {}): NetworkInput {
  const { subscriptions, defaults, ...rest } = withFifoLedger(network);
  const policies = [
    ...(defaults?.destinationPolicies ?? []),
    { destination: "queue://mail", ...policy },
  ];
  return {
    ...rest,
    defaults: { ...defaults, destinationPolicies: policies },
    subscriptions: { ...subscriptions, mail: { topic: "payments.fifo" } },
  };
}

test.for([
  { policy: {}, busyWorkers: 2 },
  { policy: { messageGroups: true }, busyWorkers: 1 },
])(
  "a standard subscription with $policy gives a FIFO topic's group to $busyWorkers workers",
  async ({ policy, busyWorkers }) => {
    const net = await simulate(withMail(networkOf(pair), policy));
    const ledger = await net.startConsumer("a", `${queue}.fifo`);
    const workers = [
      await net.startConsumer("a", "queue://mail"),
      await net.startConsumer("b", "queue://mail"),
    ];
    const events = bodies("g", 30);
    net.publishInOrder("a", `${topic}.fifo`, events);
    await net.run();
    const shares = workers.map((each) => each.bodies()).filter(({ length }) => length > 0);
    expect(shares).toHaveLength(busyWorkers);
    expect([shares.flat().toSorted(), ledger.bodies()]).toEqual([events.toSorted(), events]);
  },
);
