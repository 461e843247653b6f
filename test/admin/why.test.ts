import { distance } from "fastest-levenshtein";
import { afterEach, describe, expect, it, vi } from "vitest";
import { readFaults } from "../../admin/status/faults.ts";
import { findProblems } from "../../admin/status/problems.ts";
import type { FlowCauseCode, FlowExplanation, WhyRequest } from "../../admin/types/why.ts";
import { explainLiveFlow, explainPlannedFlow } from "../../admin/why/why.ts";
import { createLambdaClients } from "../../aws/clients/management-clients.ts";
import { reportOrderAtRisk } from "../../core/broker/handover/risks.ts";
import { connectionRows, readBrokerRecord } from "../../core/broker/state/rows.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { parseNetwork } from "../../core/config/parse/parse-network.ts";
import { type SimulatedNetwork, simulate } from "../support/simulator/network.ts";
import { decide } from "../support/simulator/promotions.ts";
import { consume } from "../support/simulator/shortcuts.ts";
import { chain, mesh, networkOf, pair } from "../support/simulator/topologies.ts";
import { stubClient } from "../support/stub.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const queue = "queue://orders.new";
const declared = { brokers: { a: { queues: ["orders.new"] }, b: { queues: ["orders.new"] } } };
const silentPeer = { brokers: { b: { advisorySupport: false } } };
const staticInclude = { staticallyIncludedDestinations: [queue] };

afterEach(() => void vi.restoreAllMocks());

/** Opens a simulated network at its virtual time. */
async function openNetwork(net: SimulatedNetwork) {
  vi.spyOn(Date, "now").mockImplementation(net.now);
  const brokers = net.brokers().map(async ({ config, stateStore }) => {
    const input = { network: "test", brokers: { [config.broker]: { region } } };
    const fake = createFakeBroker(input, config.broker, () => ({
      Attributes: { ApproximateNumberOfMessages: String(net.depth(config.broker, queue)) },
    }));
    return {
      ...fake,
      config,
      stateStore,
      record: (await readBrokerRecord(stateStore)) ?? fake.record,
    };
  });
  return toNetwork(await Promise.all(brokers));
}

async function listFaultProblems(net: SimulatedNetwork, broker: string) {
  const faults = await readFaults(await (await openNetwork(net)).open(broker), net.now());
  const status = { broker, state: "running", unreadQueues: 0 } as never;
  const empty = { links: [], bridges: [], consumers: [], queues: [], deadLetters: [] };
  return findProblems([{ ...empty, status, faults }], [], net.now());
}

async function ask(net: SimulatedNetwork, request: Partial<WhyRequest> = {}, unreadable = "") {
  const network = await openNetwork(net);
  const open = (name: string) =>
    name === unreadable ? Promise.reject(new Error("denied")) : network.open(name);
  return explainLiveFlow({ ...network, open }, { destination: queue, from: "a", ...request });
}

function askFile(input: NetworkInput, request: Partial<WhyRequest> = {}): FlowExplanation {
  const parsed = parseNetwork(input, { distance, account: "000000000000" });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.faults));
  return explainPlannedFlow(parsed.network, { destination: queue, from: "a", ...request });
}

function listCodes({ routes }: FlowExplanation, blocking = true): string[] {
  return routes.flatMap(({ causes }) =>
    causes.filter((cause) => cause.blocking === blocking).map(({ code }) => code),
  );
}

/** Sends a message at a, and returns the causes that the brokers log. */
async function sendAndListLogged(net: SimulatedNetwork): Promise<string[]> {
  for (const { outcomes } of net.brokers()) outcomes.length = 0;
  net.send("a", queue, ["m"]);
  await net.run(30_000);
  const steps = net.brokers().flatMap(({ outcomes }) => outcomes.flatMap((each) => each.steps));
  return steps.flatMap(({ causes = [] }) => causes.map(({ code }) => code));
}

it.for([
  ["broker b did not respond within 5 s", "is down"],
  ["connect ECONNREFUSED 127.0.0.1:1", "is down"],
  ["User is not authorized to perform: dynamodb:GetItem", "credentials"],
  ["no broker b of network test in eu-west-1", "Deploy"],
  ["broker b of network test is too old for this version of SpanMQ", "Upgrade"],
] as const)("why fits its advice to the error '%s'", async ([error, advice]) => {
  const network = await openNetwork(await simulate(networkOf(pair), { maxStepsAtOnce: 10_000 }));
  const open = (name: string) =>
    name === "b" ? Promise.reject(new Error(error)) : network.open(name);
  const { routes } = await explainLiveFlow({ ...network, open }, { destination: queue, from: "b" });
  expect(routes[0]?.causes[0]?.fix).toContain(advice);
});

it("why explains that a FIFO queue's messages wait for a handover", async () => {
  const destination = "queue://orders.fifo";
  const broker = { queues: ["orders.fifo"] };
  const net = await simulate(networkOf(pair, {}, { brokers: { a: broker, b: broker } }));
  const owner = net.connect("b");
  await owner.consume(destination, { exclusive: true });
  owner.pause();
  await net.run(10_000);
  net.sendInOrder("a", destination, ["g-0", "g-1"]);
  await net.run(1_000);
  await net.connect("a").consume(destination, { exclusive: true, priority: 5 });
  await net.run(10_000);
  const { routes, summary } = await ask(net, { destination, to: "a" });
  expect(summary).toContain("are paused on their way to a consumer there");
  expect(routes[0]?.causes).toMatchObject([
    { code: "handover", blocking: false, message: expect.stringContaining("link a -> b (2 left)") },
  ]);

  owner.resume();
  await net.run(10_000);
  expect(listCodes(await ask(net, { destination, to: "a" }), false)).toEqual([]);
});

it.each([
  { failing: queue, working: "queue://orders.fifo" },
  { failing: "queue://orders.fifo", working: queue },
])("why blames a link for $failing only, if only those sends failed", async (destinations) => {
  const { failing, working } = destinations;
  const broker = { queues: ["orders.new", "orders.fifo"] };
  const net = await simulate(networkOf(pair, {}, { brokers: { a: broker, b: broker } }));
  for (const destination of [failing, working]) await consume(net, "b", destination);
  await net.run(60_000);
  net.timeOutSends("a", "b", "hangs");
  if (failing === queue) net.send("a", failing, ["m"]);
  else net.sendInOrder("a", failing, ["g-0"]);
  await net.run(1_000);
  expect(listCodes(await ask(net, { destination: failing }))).toEqual(["link-failing"]);
  expect(listCodes(await ask(net, { destination: working }))).toEqual([]);
});

describe("why, for a demoted queue", () => {
  async function promote(topology: string, from: string, to: string) {
    const destinationPolicies = [
      { destination: queue, standby: { broker: "b", mode: "async" } as const },
    ];
    const brokers = { ...declared.brokers, a: { ...declared.brokers.a, destinationPolicies } };
    const net = await simulate(networkOf(topology, {}, { brokers }));
    for (const at of ["a", "b"]) await consume(net, at, queue);
    await decide(net, from, to, { isPlanned: true });
    await net.run(10_000);
    return net;
  }

  it("follows the messages to the promoted broker", async () => {
    const net = await promote(pair, "a", "b");
    expect((await ask(net)).routes).toMatchObject([
      { to: "b", path: ["a", "b"], flows: true, causes: [{ code: "demoted", blocking: false }] },
    ]);
    for (const from of ["a", "b"])
      expect(listCodes(await ask(net, { from, to: "a" }))).toEqual(["demoted"]);
  });

  it("names the pause of a FIFO queue", async () => {
    const destination = "queue://orders.fifo";
    const queues = ["orders.fifo"];
    const a = {
      queues,
      destinationPolicies: [{ destination, standby: { broker: "b", mode: "async" } as const }],
    };
    const net = await simulate(networkOf(pair, {}, { brokers: { a, b: { queues } } }));
    for (const at of ["a", "b"]) await consume(net, at, destination);
    await net.run(60_000);
    await decide(net, "a", "b", { isPlanned: true });
    await net.run(1_000);
    const { routes } = await ask(net, { destination });
    expect(routes[0]?.causes.find(({ code }) => code === "handover")?.message).toContain(
      `The planned promotion from a to b delays ${destination}.`,
    );
  });

  it("names a stopped link", async () => {
    const net = await promote(pair, "a", "b");
    await net.command("a", "to-b", "stop");
    await net.run(10_000);
    expect(listCodes(await ask(net))).toEqual(["link-stopped"]);
  });

  it("names a missing link", async () => {
    const net = await promote("a -> b", "b", "a");
    expect(listCodes(await ask(net, { from: "b" }))).toEqual(["no-link"]);
  });
});

describe("why, for a topic", () => {
  const destination = "topic://t";
  const broker = { topics: ["t"] };

  it.each([
    { rule: "warns if it is undeclared", b: {}, options: {}, isWarned: true },
    {
      rule: "warns if only some messages cross",
      b: broker,
      options: { selector: "x = 1" },
      isWarned: true,
    },
    { rule: "warns if nothing crosses yet", b: broker, isWarned: true },
    { rule: "is silent if it is declared and crosses", b: broker, options: {}, isWarned: false },
  ])("$rule, about new plain subscriptions", async ({ b, options, isWarned }) => {
    const net = await simulate(networkOf(pair, {}, { brokers: { a: broker, b } }));
    if (options) await consume(net, "b", destination, options);
    const notes = listCodes(await ask(net, { destination, to: "b" }), false);
    expect(notes.includes("undiscovered-subscriber")).toBe(isWarned);
  });

  it("names the error of a link's or a client's failed subscription", async () => {
    const net = await simulate(networkOf(pair, {}, { brokers: { a: broker, b: broker } }));
    vi.spyOn(net.cloud.topics, "subscribe").mockImplementation(() => {
      throw new Error("denied");
    });
    await consume(net, "b", destination);
    const cause = { code: "subscription-failed", message: expect.stringContaining("denied") };
    expect((await ask(net, { destination })).routes).toMatchObject([
      {
        flows: false,
        causes: [
          { ...cause, link: expect.any(String) },
          { ...cause, broker: "b" },
        ],
      },
    ]);
  });
});

it("why explains set-aside messages until they are delivered", async () => {
  const net = await simulate(networkOf(pair, {}, declared));
  await consume(net, "b", queue);
  const arn = net.broker("b").where.own.destinationArn({ kind: "queue", name: "orders.new" });
  net.cloud.queues.blocked.add(arn);
  net.send("a", queue, ["m", "n"]);
  await net.run(6 * 60_000);
  const message = expect.stringMatching(/^Broker b has set aside 2 messages .*orders-new/);
  expect((await ask(net)).routes).toMatchObject([
    { flows: false, causes: [{ code: "target-failing", broker: "b", message }] },
  ]);

  net.cloud.queues.blocked.delete(arn);
  await net.run();
  expect((await ask(net)).routes).toMatchObject([{ flows: true, causes: [] }]);
});

describe("set-aside messages of a queue without a consumer", () => {
  async function setAside() {
    const net = await simulate(networkOf(pair, {}, declared));
    const arn = net.broker("a").where.own.destinationArn({ kind: "queue", name: "orders.new" });
    net.cloud.queues.blocked.add(arn);
    net.send("a", queue, ["m", "n"]);
    const sentAt = net.now();
    await net.run(6 * 60_000);
    return { net, sentAt };
  }

  it("are named by why, wherever the question starts", async () => {
    const { net } = await setAside();
    const message = expect.stringMatching(/^Broker a has set aside 2 messages/);
    const findCauses = async (request: Partial<WhyRequest>) =>
      (await ask(net, request)).routes
        .flatMap(({ causes }) => causes)
        .filter(({ code }) => code === "target-failing");
    expect(await findCauses({})).toMatchObject([{ message, blocking: true }]);
    expect(await findCauses({ from: "b" })).toMatchObject([{ message, blocking: false }]);
    expect(await findCauses({ destination: "queue://other" })).toEqual([]);
  });

  it("are shown by status with the SQS queue's name, and no time before the move", async () => {
    const { net, sentAt } = await setAside();
    const faults = await readFaults(await (await openNetwork(net)).open("a"), net.now());
    expect(faults).toMatchObject([{ resource: "spanmq-test-a-q-orders-new" }]);
    // The sixth receive asks for the set-aside queue, and the seventh moves the messages.
    const movedAt = sentAt + 1_000 * (2 + 4 + 8 + 16 + 32 + 55);
    expect(faults[0]?.since).toBeGreaterThanOrEqual(movedAt);
  });
});

describe("a report that the order is at risk", () => {
  const destination = "queue://seq.fifo";
  async function report() {
    const broker = { queues: ["seq.fifo"] };
    const net = await simulate(networkOf(pair, {}, { brokers: { a: broker, b: broker } }));
    const view = { destination: { kind: "queue", name: "seq.fifo" } } as const;
    const risk = { cause: "early-reader", route: { to: "queue" } } as const;
    await reportOrderAtRisk(net.broker("a"), view, risk, net.now());
    return net;
  }

  it.each([
    { at: "a", from: "a" },
    { at: "b", from: "a" },
    { at: "b", from: "b" },
    { at: undefined, from: "a" },
  ])("is shown by why from $from, with a consumer at $at", async ({ at, from }) => {
    const net = await report();
    if (at) await consume(net, at, destination);
    const { routes } = await ask(net, { destination, from });
    const message = expect.stringContaining(`Broker a cannot keep the order of ${destination}`);
    expect(routes[0]?.causes.filter(({ code }) => code === "order-at-risk")).toMatchObject([
      { blocking: false, message },
    ]);
    expect(listCodes(await ask(net), false)).not.toContain("order-at-risk");
  });

  it("is an error at once, with its time, its queue and the why command", async () => {
    const net = await report();
    const time = new Date(net.now()).toISOString().slice(0, 19);
    expect(await listFaultProblems(net, "a")).toMatchObject([
      {
        severity: "error",
        message: expect.stringContaining(`(the SQS queue of ${destination}, since ${time}Z)`),
        command: ["why", destination, "--from", "a"],
      },
    ]);
  });
});

describe("why, when the route works", () => {
  it.each([queue, "queue://orders.>"])("notes a failing handler of %s", async (consumed) => {
    const net = await simulate(networkOf(pair, {}, declared));
    await consume(net, "b", consumed);
    for (const { stateStore } of net.brokers()) {
      const rows = connectionRows(stateStore);
      for (const { id, value } of await rows.list()) {
        const failure = { destination: queue, messageId: "m", deliveryCount: 2, error: "db down" };
        const failures = value.consumers.map((spec) => ({ ...failure, consumer: spec.id }));
        await rows.write(id, { ...value, failures }, await rows.read(id));
      }
    }
    const message = expect.stringContaining("db down");
    expect((await ask(net)).routes).toMatchObject([
      { flows: true, causes: [{ code: "handler-failing", broker: "b", message }] },
    ]);
    const other = await ask(net, { destination: "orders.cancelled" });
    expect(listCodes(other, false)).not.toContain("handler-failing");
  });

  it("mentions a backlog at another broker that has no consumer", async () => {
    const net = await simulate(networkOf(pair, { excludedDestinations: [queue] }, declared));
    await consume(net, "b", queue);
    await sendAndListLogged(net);
    expect((await ask(net, { from: "b" })).summary).toContain("The queue at a holds 1");
  });
});

describe("why agrees with the brokers, live and on a file", () => {
  it.each<[string, NetworkInput, string, FlowCauseCode[]]>([
    ["a working link", networkOf(pair), "b", []],
    [
      "an exclusion",
      networkOf(pair, { excludedDestinations: ["queue://orders.>"] }, declared),
      "b",
      ["excluded"],
    ],
    [
      "an include list",
      networkOf(pair, { dynamicallyIncludedDestinations: ["queue://x"] }, declared),
      "b",
      ["not-included"],
    ],
    ["a static bridge", networkOf(pair, { staticBridge: true }), "b", ["not-included"]],
    [
      "a destinationFilter",
      networkOf(pair, { destinationFilter: "Queue.x" }),
      "b",
      ["demand-ignored"],
    ],
    ["a chain with TTL 1", networkOf(chain(3)), "c", ["consumer-ttl", "message-ttl"]],
    ["a low messageTTL", networkOf(chain(3), { consumerTTL: 2 }), "c", ["message-ttl"]],
    ["a chain with TTL 2", networkOf(chain(3), { networkTTL: 2 }), "c", []],
    [
      "a static first hop",
      networkOf(chain(3), { messageTTL: 2 }, { connectors: { "a b": staticInclude } }),
      "c",
      [],
    ],
    ["autoStart off", networkOf(pair, { autoStart: false }), "b", ["link-stopped"]],
    [
      "a detour",
      networkOf(mesh(3), { networkTTL: 2 }, { connectors: { "a c": { autoStart: false } } }),
      "c",
      [],
    ],
    ["advisories off", networkOf(pair, {}, silentPeer), "b", ["advisories-off"]],
    ["a static include without advisories", networkOf(pair, staticInclude, silentPeer), "b", []],
    ["a link in the wrong direction", networkOf("b -> a"), "b", ["no-link"]],
  ])("for %s", async (_title, input, to, codes) => {
    const net = await simulate(input);
    const consumer = await consume(net, to, queue);
    const logged = await sendAndListLogged(net);

    expect(consumer.bodies()).toEqual(codes.length === 0 ? ["m"] : []);
    expect(listCodes(await ask(net, { to }))).toEqual(codes);
    expect(listCodes(askFile(input, { to }))).toEqual(codes);
    // A broker knows neither its peers' settings nor the consumers that no link leads to.
    const knowable = codes.filter((code) => code !== "advisories-off" && code !== "no-link");
    expect(logged).toEqual(expect.arrayContaining(knowable));
  });
});

describe("why on a running network", () => {
  it("reports a stopped link and then a failing one, also in the log", async () => {
    const net = await simulate(networkOf(pair));
    await consume(net, "b", queue);
    await net.command("a", "to-b", "stop");
    await net.run();
    expect((await ask(net)).routes[0]?.causes).toMatchObject([
      { command: ["link", "start", "a:to-b"] },
    ]);
    expect(await sendAndListLogged(net)).toEqual(["link-stopped"]);

    await net.command("a", "to-b", "start");
    await net.run();
    expect((await ask(net)).flows).toBe(true);
    expect(await sendAndListLogged(net)).toEqual([]);

    net.cut("a", "b");
    await net.run(600_000);
    expect(listCodes(await ask(net))).toEqual(["link-failing"]);
    await net.run(net.broker("a").config.peerLease * 1_000);
    expect(await sendAndListLogged(net)).toEqual(["link-failing"]);
    expect((await ask(net, {}, "a")).summary).toContain("could not be traced");
    expect(listCodes(await ask(net, {}, "b"))).toEqual(["link-failing", "broker-unreachable"]);
  });

  it("names a stalled peer, and does not blame a send", async () => {
    const net = await simulate(networkOf(pair));
    await consume(net, "b", queue);
    net.stall("b");
    await net.run(150_000);
    expect((await ask(net)).routes[0]?.causes).toMatchObject([
      { code: "broker-down", broker: "b" },
      { code: "link-failing", message: expect.stringContaining("Broker b has stalled") },
    ]);
  });

  it.each([queue, "topic://prices"])("tests a selector on %s", async (destination) => {
    const net = await simulate(networkOf(pair));
    await consume(net, "b", destination, { selector: "amount > 5" });
    expect(listCodes(await ask(net, { destination }), false)).toContain("selector");
    expect(listCodes(await ask(net, { destination, properties: { amount: "9" } }))).toEqual([
      "selector",
    ]);
    expect((await ask(net, { destination, properties: { amount: 9 } })).flows).toBe(true);
    if (destination === queue) expect(await sendAndListLogged(net)).toEqual(["selector"]);
  });

  const withoutReturn = { defaults: { policy: { replayWhenNoConsumers: false } } };

  it("explains a backlog that may not return", async () => {
    const input = networkOf(pair, {}, { connectors: { "a b": staticInclude } });
    const net = await simulate({ ...input, ...withoutReturn });
    await sendAndListLogged(net);
    await consume(net, "a", queue);
    expect(net.depth("b", queue)).toBe(1);
    await net.run(60_000);
    const stuck = await ask(net, { from: "b" });
    expect(listCodes(stuck)).toEqual(["replay-off"]);
    expect(stuck).toMatchObject({
      flows: false,
      summary: `New messages for ${queue} at b reach a. The queue at b holds 1 older message, which is stuck.`,
    });
    expect(listCodes(await ask(net, { from: "b", visited: ["a"] }))).toEqual(["replay-off"]);
  });

  it("blames the disabled event source of a link's inbound queue only for that link", async () => {
    const net = await simulate(networkOf(pair));
    await consume(net, "b", queue);
    const network = await openNetwork(net);
    const b = await network.open("b");
    const { own } = b.addresses;
    const { from, name } = b.config.connectors.find(({ to }) => to === "b") ?? expect.fail();
    const mapping = {
      State: "Disabled",
      EventSourceArn: own.queueArn(own.inboundQueue(from, name)),
      FunctionArn: `arn:aws:lambda:${region}:1:function:${own.dispatchRole}`,
    };
    const lambda = stubClient(createLambdaClients(b.setup)(region), () => ({
      EventSourceMappings: [mapping],
    }));
    Object.assign(b, { getLambda: () => lambda });
    const askFrom = (from: string) => explainLiveFlow(network, { destination: queue, from });
    expect(listCodes(await askFrom("a"))).toEqual(["event-source-disabled"]);
    expect(listCodes(await askFrom("b"))).toEqual([]);
  });

  it("does not call a backlog stuck before the broker has tried to move it", async () => {
    const net = await simulate({ ...networkOf(pair), ...withoutReturn });
    await consume(net, "a", queue);
    vi.spyOn(net, "depth").mockReturnValue(1);
    const explanation = await ask(net, { from: "b" });
    expect(explanation.flows).toBe(true);
    expect(listCodes(explanation, false)).toEqual(["replay-off"]);
  });

  it("names the link that old messages wait for after their detour has recovered", async () => {
    const policy = { replayWhenNoConsumers: true };
    const net = await simulate({ ...networkOf(mesh(3), { networkTTL: 2 }), defaults: { policy } });
    const consumer = await consume(net, "c", queue);
    await net.run(60_000);
    for (const from of ["a", "b"]) net.cut(from, "c");
    for (const body of ["m1", "m2", "m3", "m4"]) {
      net.send("a", queue, [body]);
      await net.run(60_000);
    }
    net.heal("b", "c");
    await net.run(300_000);
    net.send("a", queue, ["new"]);
    await net.run(60_000);
    expect(consumer.bodies()).toContain("new");
    const stuck = await ask(net);
    expect(stuck.summary).toMatch(/^New messages .* reach c\. .* stuck\.$/);
    expect(stuck.routes[0]?.causes[0]).toMatchObject({ code: "link-failing", linkName: "a -> c" });

    net.heal("a", "c");
    await net.run(300_000);
    expect(consumer.bodies()).toHaveLength(5);
    expect((await ask(net)).flows).toBe(true);
  });

  it.each([
    [1, ["message-ttl"]],
    [2, []],
  ])("explains a third broker's backlog with a networkTTL of %i", async (networkTTL, codes) => {
    const replay = { destinationPolicies: [{ destination: queue, replayWhenNoConsumers: true }] };
    const net = await simulate(networkOf(mesh(3), { networkTTL }, { brokers: { b: replay } }));
    await consume(net, "c", queue);
    vi.spyOn(net, "depth").mockReturnValue(1);
    const explanation = await ask(net, { from: "b" });
    expect(explanation.flows).toBe(true);
    expect(listCodes(explanation, false)).toEqual(codes);
  });

  it.each(["queue://order.new", "queue://Orders-New", "queue://ordres.new", "topic://orders.new"])(
    "suggests %s and an undeclared poller when there is no consumer",
    async (consumed) => {
      const net = await simulate(
        networkOf(pair, {}, { brokers: { b: { queues: ["orders.old"] } } }),
      );
      await consume(net, "b", consumed);
      expect((await ask(net)).routes[0]?.causes).toMatchObject([
        { code: "no-consumer", blocking: true },
        { code: "similar-name", broker: "b", message: expect.stringContaining(consumed) },
        { code: "undeclared-poller" },
      ]);
    },
  );

  it("reports a wildcard consumer that is wider than the include list", async () => {
    const net = await simulate(networkOf(pair, { dynamicallyIncludedDestinations: [queue] }));
    await consume(net, "b", "queue://>");
    expect(listCodes(await ask(net))).toEqual(["demand-ignored"]);
  });

  it("notes a nearer consumer that is preferred", async () => {
    const net = await simulate(networkOf(pair, { decreaseNetworkConsumerPriority: true }));
    for (const broker of ["a", "b"]) await consume(net, broker, queue);
    expect(listCodes(await ask(net), false)).toEqual(["outranked"]);
  });

  it("explains what can cause a preference, and which messages overflow", async () => {
    const net = await simulate(networkOf(pair, { decreaseNetworkConsumerPriority: true }));
    for (const broker of ["a", "b"]) await consume(net, broker, queue);
    const answer = JSON.stringify(await ask(net));
    expect(answer).toContain("Of the messages that it routes, b gets only");
    expect(answer).toContain("a link's standby");
  });
});

describe("why, for a backlog with consumers at both brokers", () => {
  async function start(options: { selector?: string } = {}, others = {}) {
    const a = { destinationPolicies: [{ destination: queue, replayWhenNoConsumers: true }] };
    const net = await simulate(
      networkOf(pair, { decreaseNetworkConsumerPriority: true }, { brokers: { a, ...others } }),
    );
    await consume(net, "a", queue, options);
    await consume(net, "b", queue);
    vi.spyOn(net, "depth").mockReturnValue(1);
    return net;
  }

  it("names both brokers in its summary", async () => {
    expect((await ask(await start())).summary).toContain("at a reach consumers at a and b.");
  });

  it("advises no change while the local consumer accepts the messages", async () => {
    const net = await start();
    const fix = expect.stringMatching(/^None is needed/);
    expect((await ask(net, { to: "b" })).routes[0]?.causes).toMatchObject([
      { code: "outranked", fix },
    ]);
    expect((await ask(net, { to: "b", visited: ["b"] })).routes[0]?.causes).toMatchObject([
      { code: "replay-off", fix },
    ]);
  });

  it.each([
    [1, "set selectorAware"],
    [9, "None is needed"],
  ])("tests the local selector on the amount %i, and says: %s", async (amount, advice) => {
    const net = await start({ selector: "amount > 5" });
    const { routes } = await ask(net, { to: "b", visited: ["b"], properties: { amount } });
    expect(routes[0]?.causes[0]?.fix).toContain(advice);
  });

  it("finds no blocker at the queue's standby, where the local selector does not match", async () => {
    const b = {
      destinationPolicies: [
        { destination: queue, standby: { broker: "a", mode: "async" } as const },
      ],
    };
    const net = await start({ selector: "amount > 5" }, { b });
    const { routes } = await ask(net, { to: "b", visited: ["b"], properties: { amount: 1 } });
    expect(routes[0]?.causes.map(({ code }) => code)).not.toContain("replay-off");
  });
});

describe("why on a file", () => {
  it("notes a replay delay and a rate limit", () => {
    const policy = {
      destination: queue,
      replayWhenNoConsumers: true,
      replayDelay: 9,
      rateLimit: 2,
    };
    const input = networkOf(pair, {}, { brokers: { a: { destinationPolicies: [policy] } } });
    const explanation = askFile(input, { visited: ["b"] });
    expect(explanation.flows).toBe(true);
    expect(listCodes(explanation, false)).toEqual([
      "replay-delay",
      "rate-limit",
      "undeclared-poller",
    ]);
  });

  it("names the direct links of a ten-broker mesh in which every path is blocked", () => {
    const explanation = askFile(networkOf(mesh(10), { excludedDestinations: [queue] }));
    expect(listCodes(explanation)).toEqual(Array(9).fill("excluded"));
  });

  it("reports a FIFO queue that is not declared", () => {
    expect(listCodes(askFile(networkOf(pair), { destination: "x.fifo" }))).toContain(
      "not-creatable",
    );
  });

  it.each([
    [{ to: "z" }, "no broker z: use one of a, b"],
    [{ destination: "orders.>" }, "names several destinations"],
    [{ destination: "a,b" }, "names several destinations"],
  ])("rejects %o", (request, error) => {
    expect(() => askFile(networkOf(pair), request)).toThrow(error);
  });
});

describe("a topic's subscriptions", () => {
  const input = {
    ...networkOf(pair),
    defaults: { topics: ["payments"] },
    subscriptions: {
      ledger: { topic: "payments", selector: "kind = 'paid'" },
      mail: { topic: "payments" },
    },
  };
  const destination = "topic://payments";
  const listRoutes = ({ routes }: FlowExplanation) =>
    routes.map(({ subscription = "topic", path, flows, causes }) =>
      [subscription, path.join(">"), flows, ...causes.map(({ code }) => code)].join(" "),
    );

  it("follows the event to each subscription's consumers, and to other subscribers", async () => {
    const net = await simulate(input);
    await net.startConsumer("b", "queue://ledger");
    const idle = await ask(net, { destination });
    expect(listRoutes(idle)).toEqual([
      "queue://ledger a>b true selector",
      expect.stringMatching(/^queue:\/\/mail a false no-consumer/),
    ]);
    expect(idle.summary).toContain(
      "Events of topic://payments at a enter queue://ledger. Messages for queue://ledger at a reach b.",
    );

    await net.startConsumer("a", "queue://mail");
    await net.startConsumer("a", destination);
    const served = await ask(net, { destination, properties: { kind: "paid" } });
    expect([served.flows, ...listRoutes(served)]).toEqual([
      true,
      "topic a true",
      "queue://ledger a>b true",
      "queue://mail a true",
    ]);
  });

  it("names the selector that an event does not match", () => {
    const explanation = askFile(input, { destination, properties: { kind: "refund" } });
    expect(explanation.summary).toContain("do not enter queue://ledger.");
    expect(listRoutes(explanation)).toEqual([
      "queue://ledger a false selector",
      expect.stringMatching(/^queue:\/\/mail a>b true/),
    ]);
  });
});
