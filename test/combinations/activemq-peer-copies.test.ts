// The copies that virtual destinations make on both sides of an ActiveMQ peer's link.

import { expect, it } from "vitest";
import type { ConnectorOptions } from "../support/fake-activemq.ts";
import { toWireDestination } from "../support/openwire-client.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork } from "./enforced-account.ts";
import {
  allGrants,
  everything,
  ignore,
  linked,
  login,
  prepareWith,
  start,
  virtualQueue,
} from "./peer-setup.ts";

const doubt = /topic:\/\/prices can get the messages of .* twice/;

it("warns of the second copies that an exclusive consumer gets", async () => {
  const { us, connectPeer, listProblems } = await start();
  await us.consume(virtualQueue, ignore, { exclusive: true });
  await us.subscribe("VirtualTopic.x", ignore);
  const { client, addConsumer } = await connectPeer();
  addConsumer(virtualQueue);
  await sleep(60_000);

  await client.send("topic://VirtualTopic.x", "order");

  expect(listProblems()).toContainEqual(expect.stringContaining("has an exclusive consumer"));
});

const staticTopic = {
  staticBridge: "true",
  staticallyIncludedDestinations: "[topic://VirtualTopic.x]",
};

const virtualTopic = "topic://VirtualTopic.x";
const withRules = prepareWith({
  virtualDestinations: [
    { compositeTopic: "prices", forwardTo: ["queue://jobs"], forwardOnly: false },
    {
      compositeQueue: "orders",
      forwardTo: [{ destination: "topic://news", selector: "JMSType = 'large'" }],
      forwardOnly: false,
    },
  ],
});

/** SpanMQ consumes three sources. Its consumer of a target starts with `consume`. */
async function startSources(options: Parameters<typeof start>[1] = {}) {
  const setup = await start(allGrants, options);
  const { us, deploy, connectPeer } = setup;
  await deploy(withRules);
  for (const topic of [virtualTopic, "topic://prices"]) await us.subscribe(topic, ignore);
  await us.consume("orders", ignore);
  const peer = await connectPeer();
  await sleep(60_000);
  const handled: string[] = [];
  const handle = ({ text }: { text: string }) => void handled.push(text);
  async function consume(address: string) {
    await (address.startsWith("topic")
      ? us.subscribe(address, handle)
      : us.consume(address, handle));
    await sleep(60_000);
  }
  /** Sends an original, and returns a function that sends ActiveMQ's copy of it. */
  async function send(source: string, text: string, fields = {}, { client } = peer) {
    const original = client.createMessage(source, text, { brokerInTime: Date.now(), ...fields });
    await client.request(original);
    await sleep(10_000);
    return async (target: string, link = { client }) => {
      const originalDestination = original.destination;
      const destination = toWireDestination(target);
      await link.client.request({ ...original, destination, originalDestination });
      await sleep(30_000);
    };
  }
  const listForwarded = () =>
    peer.listMessages().map(({ content }) => String(content?.subarray(4)));
  return { ...setup, peer, handled, consume, send, listForwarded };
}

it.each([
  [virtualTopic, virtualQueue],
  ["topic://prices", "queue://jobs"],
])(
  "gives each message of %s to %s once, whether ActiveMQ copies it or not",
  async (source, queue) => {
    const { handled, consume, send, gateway } = await startSources();
    await send(source, "early, only here");
    const sendEarlyCopy = await send(source, "early, on both sides");

    await consume(queue);
    await sendEarlyCopy(queue);
    await (await send(source, "late, on both sides"))(queue);
    await send(source, "late, only here");

    expect(handled.toSorted()).toEqual([
      "early, on both sides",
      "early, only here",
      "late, on both sides",
      "late, only here",
    ]);
    expect(gateway.getStatus().peers?.["dc1/NC"]?.discardedCopyCount).toBe(2);
  },
);

it("keeps ActiveMQ's copy for a queue that SpanMQ got after the original", async () => {
  const { handled, consume, send, deploy } = await startSources();
  const queue = "Consumer.new.VirtualTopic.x";
  await deploy(prepareWith({ autoCreateDestinations: ["queue://>"] }));
  await sleep(60_000);
  const sendCopy = await send(virtualTopic, "order");

  await consume(queue);
  await sendCopy(queue);

  expect(handled).toEqual(["order"]);
});

it("keeps ActiveMQ's copy for a target that a deployment added after the original", async () => {
  const { handled, consume, send, deploy } = await startSources();
  const sendCopy = await send("topic://prices", "price");
  const forwardTo = ["queue://jobs", "topic://news"];
  await deploy(
    prepareWith({
      virtualDestinations: [{ compositeTopic: "prices", forwardTo, forwardOnly: false }],
    }),
  );

  await consume("topic://news");
  await sendCopy("topic://news");

  expect(handled).toEqual(["price"]);
});

it("keeps ActiveMQ's copy if SpanMQ's selector has made none", async () => {
  const { handled, consume, send } = await startSources();
  await consume("topic://news");

  for (const jmsType of ["large", "small"])
    await (await send("queue://orders", jmsType, { jmsType }))("topic://news");

  expect(handled).toEqual(["large", "small"]);
});

it("forwards a virtual topic's copies only from before ActiveMQ had the consumer", async () => {
  const { peer, send, listForwarded } = await startSources();
  await send(virtualTopic, "collected");
  const brokerInTime = Date.now() - 1;

  peer.addConsumer(virtualQueue);
  await sleep(60_000);
  await send(virtualTopic, "delayed", { brokerInTime });
  await send(virtualTopic, "copied by ActiveMQ");

  expect(listForwarded().toSorted()).toEqual(["collected", "delayed"]);
  expect(String(peer.listMessages()[0]?.properties)).not.toContain("SpanMQ_Peer");
});

it("forwards a composite's copy to ActiveMQ's consumer, and warns of duplicates", async () => {
  const { peer, send, listForwarded, listProblems } = await startSources();
  peer.addConsumer("queue://jobs");
  await sleep(60_000);

  await send("topic://prices", "price");

  expect(listForwarded()).toEqual(["price"]);
  expect(listProblems().join()).toMatch(/jobs gets the messages of .*prices twice.*excludedDest/);
});

it.each([
  ["crosses", everything, ["crossed"]],
  ["is denied to the login", ["topic://>"], ["crossed", "stayed"]],
])("shares a virtual topic's queue that %s with ActiveMQ's consumer", async (_, send, expected) => {
  const users = [{ ...login, peer: true, send, consume: everything }];
  const setup = await startSources({ users });
  setup.peer.addConsumer(virtualQueue);
  await setup.consume(virtualQueue);

  const sendCopy = await setup.send(virtualTopic, "crossed");
  if (send === everything) await sendCopy(virtualQueue);
  await setup.send(virtualTopic, "stayed");

  expect(setup.handled).toEqual(expected);
});

it("keeps ActiveMQ's copy if an earlier link has discarded SpanMQ's", async () => {
  const { peer, handled, consume, connectPeer } = await startSources();
  peer.addConsumer(virtualQueue);
  await consume(virtualQueue);
  const original = peer.client.createMessage(virtualTopic, "order", { brokerInTime: Date.now() });
  await peer.client.request(original);
  await sleep(10_000);
  peer.client.crash();
  await sleep(60_000);

  const { client } = await connectPeer();
  await client.request(original);
  const destination = toWireDestination(virtualQueue);
  await client.request({ ...original, destination, originalDestination: original.destination });
  await sleep(30_000);

  expect(handled).toEqual(["order"]);
});

it("forwards a virtual topic whose queue SpanMQ has to ActiveMQ's subscriber", async () => {
  const { us, peer, listForwarded } = await startSources();
  peer.addConsumer(virtualTopic);
  await sleep(60_000);

  await us.publish(virtualTopic, "order");
  await sleep(10_000);

  expect(listForwarded()).toEqual(["order"]);
});

it("forwards a static bridge's virtual topic, whose target queues do not cross", async () => {
  const { us, connectPeer } = await start();
  await us.consume(virtualQueue, ignore);
  const peer = await connectPeer({ properties: staticTopic });
  await sleep(60_000);

  await us.publish("VirtualTopic.x", "order");
  await sleep(10_000);

  expect(peer.listMessages()).toHaveLength(1);
});

const withComposites = prepareWith({
  virtualDestinations: [
    { compositeQueue: "jobs", forwardTo: ["topic://prices"], forwardOnly: false },
    { compositeTopic: "news", forwardTo: ["topic://prices"], forwardOnly: false },
  ],
});

it("forwards the copy of a message that an application took while the connector was down", async () => {
  const { us, deploy, connectPeer } = await start();
  await deploy(withComposites);
  const first = await connectPeer();
  first.addConsumer("topic://prices", { clientId: "app", subscriptionName: "audit" });
  await sleep(120_000);
  first.client.crash();
  await sleep(60_000);
  const consumer = await us.consume("jobs", ignore);
  await us.send("jobs", "job");
  await sleep(30_000);
  await consumer.close();
  await sleep(60_000);

  const second = await connectPeer({
    properties: { staticallyIncludedDestinations: "[queue://jobs]" },
  });
  await sleep(60_000);

  expect(second.listMessages().map(({ destination }) => destination?.name)).toEqual(["prices"]);
});

it("keeps the copies of an excluded topic that a wildcard matches, in both directions", async () => {
  const { us, deploy, connectPeer } = await start();
  await deploy(withComposites);
  const handled: string[] = [];
  await us.subscribe("topic://*", ({ text }) => void handled.push(text));
  const peer = await connectPeer({ properties: { excludedDestinations: "[topic://news]" } });
  peer.addConsumer("topic://*");
  await sleep(120_000);

  const originalDestination = { type: "topic", name: "news" } as const;
  await peer.client.send("topic://prices", "from ActiveMQ", { originalDestination });
  await us.publish("news", "from SpanMQ");
  await sleep(30_000);

  expect(handled).toContain("from ActiveMQ");
  expect(peer.listMessages().map(({ destination }) => destination?.name)).toEqual(["prices"]);
});

/** SpanMQ consumes both sources and their target. */
async function startIncoming(connector: ConnectorOptions = {}) {
  const setup = await start(allGrants, { healthPort: 0 });
  const { us, deploy, connectPeer } = setup;
  await deploy(withComposites);
  const handled: string[] = [];
  await us.consume("jobs", ignore);
  await us.subscribeDurable("news", "source", ignore);
  await us.subscribeDurable("prices", "audit", ({ text }) => void handled.push(text));
  await sleep(60_000);
  const { client } = await connectPeer(connector);
  await sleep(20_000);
  function createPair(source: string, text: string, fields = {}) {
    const original = client.createMessage(source, text, fields);
    const destination = toWireDestination("topic://prices");
    return {
      original,
      copy: { ...original, destination, originalDestination: original.destination },
    };
  }
  return { ...setup, client, handled, createPair };
}

it.each([
  ["queue://jobs", "duplex", {}],
  ["queue://jobs", "one-way", { isDuplex: false }],
  ["topic://news", "static", { properties: { staticallyIncludedDestinations: "[topic://news]" } }],
])(
  "discards ActiveMQ's copy of %s only if the original crosses a %s link",
  async (source, _, connector) => {
    const { client, gateway, handled, createPair, listProblems } = await startIncoming(connector);
    const [early, late] = [createPair(source, "early"), createPair(source, "late")];

    await client.request(late.original);
    const answer = client.request(early.copy);
    await sleep(3_000);
    await Promise.all([answer, client.request(early.original), client.request(late.copy)]);
    expect(listProblems().join()).not.toMatch(doubt);
    await client.request(createPair(source, "alone").copy);
    await sleep(30_000);

    expect(handled.toSorted()).toEqual(["alone", "early", "late"]);
    expect(listProblems().join()).toMatch(doubt);
    const metrics = await (await fetch(`${gateway.healthUrl}/metrics`)).text();
    expect(metrics).toMatch(/peer_discarded_copies_total\{.*\} 2/);
  },
);

it("answers a waiting copy before it refuses the original, and delivers that copy", async () => {
  const { client, handled, createPair } = await startIncoming();
  const { original, copy } = createPair("queue://jobs", "job");
  const answers: string[] = [];

  await Promise.all([
    client.request(copy).then(() => answers.push("copy")),
    client
      .request({ ...original, properties: Buffer.from([1]) })
      .catch(() => answers.push("refusal")),
  ]);
  await sleep(30_000);

  expect(answers).toEqual(["copy", "refusal"]);
  expect(handled).toEqual(["job"]);
});

it("remembers the originals that crossed before a cut", async () => {
  const { client, connectPeer, handled, createPair } = await startIncoming();
  const { original, copy } = createPair("topic://news", "news");
  await client.request(original);
  client.crash();
  await sleep(5_000);

  await (await connectPeer()).client.request(copy);
  await sleep(30_000);

  expect(handled).toEqual(["news"]);
});

it("forwards a target topic's copy with its original, because ActiveMQ may lack the rule", async () => {
  const { us, deploy, connectPeer, listProblems } = await start();
  await deploy(withComposites);
  const peer = await connectPeer();
  for (const address of ["queue://jobs", "topic://prices"]) peer.addConsumer(address);
  await sleep(120_000);

  await us.send("jobs", "job");
  await sleep(2_000);
  for (const message of peer.listMessages()) peer.answer(message);
  await sleep(30_000);

  const sent = peer.listMessages().map(({ destination }) => destination?.name);
  expect(sent.toSorted()).toEqual(["jobs", "prices"]);
  expect(listProblems().join()).toMatch(/prices gets the messages of .*jobs twice.*excludedDest/);
});

it("feeds a network subscription from both sides, and forwards its topic", async () => {
  const { us, deploy, connectPeer, listProblems } = await start(allGrants, {}, linked);
  await deploy(prepareNetwork({ ...linked, subscriptions: { audit: { topic: "prices" } } }));
  const handled: string[] = [];
  await us.consume("audit", ({ text }) => void handled.push(text));
  const peer = await connectPeer();
  peer.addConsumer("topic://prices");
  await sleep(120_000);
  expect(peer.listWanted()).toContain("topic://prices");

  await peer.client.send("topic://prices", "from ActiveMQ");
  await us.publish("prices", "from SpanMQ");
  await sleep(30_000);

  expect(handled.toSorted()).toEqual(["from ActiveMQ", "from SpanMQ"]);
  expect([peer.listMessages().length, listProblems()]).toEqual([1, []]);

  const removed = { audit: { topic: "prices", removed: true } };
  await deploy(prepareNetwork({ ...linked, subscriptions: removed }));
  await sleep(120_000);
  expect(peer.listUnsubscribed()).toEqual(["prices"]);
});
