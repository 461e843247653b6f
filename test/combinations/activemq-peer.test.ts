// test/brokers has the cases that need a real ActiveMQ.

import { expect, it } from "vitest";
import type { Gateway } from "../../gateway/index.ts";
import type { ConnectorOptions } from "../support/fake-activemq.ts";
import { connectOpenWire } from "../support/openwire-client.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork } from "./enforced-account.ts";
import {
  allGrants,
  ignore,
  linked,
  login,
  network,
  prepareWith,
  start,
  virtualQueue,
} from "./peer-setup.ts";

it("works with the gateway's grants, and names the peer to operators", async () => {
  const grants = { send: ["queue://orders"], consume: ["queue://jobs", "topic://prices"] };
  const { us, admin, gateway, connectPeer, listProblems } = await start(
    grants,
    { healthPort: 0 },
    linked,
  );
  const handled: string[] = [];
  await us.consume("orders", ({ text }) => void handled.push(text));
  const peer = await connectPeer();
  peer.addConsumer("queue://jobs");
  peer.addConsumer("topic://prices", { clientId: "app", subscriptionName: "audit" });
  await sleep(60_000);
  expect(peer.listWanted()).toEqual(["queue://orders"]);

  const order = peer.client.createMessage("orders", "order");
  await peer.client.request(order);
  await peer.client.request(order);
  await us.send("jobs", "job");
  await us.publish("prices", "price");
  await sleep(10_000);
  for (const message of peer.listMessages()) peer.answer(message);
  await sleep(10_000);

  expect(handled).toEqual(["order"]);
  expect(peer.listMessages()).toHaveLength(2);
  expect(listProblems().filter((text) => !text.includes("order"))).toEqual([]);
  const { items } = await admin.listConsumers({ broker: "us", destination: "queue://jobs" });
  expect(new Set(items.map(({ name }) => name))).toEqual(new Set(["ActiveMQ peer dc1/NC"]));
  const readMetrics = async () => (await fetch(`${gateway.healthUrl}/metrics`)).text();
  const labels = '{network="shop",broker="us",peer="dc1/NC"}';
  expect(await readMetrics()).toContain(`spanmq_gateway_peer_forwarded_messages_total${labels} 2`);
  expect(await readMetrics()).toContain(`spanmq_gateway_peer_connected${labels} 1`);

  peer.client.crash();
  await sleep(10_000);
  await us.publish("prices", "missed");
  await sleep(10_000);
  expect(await readMetrics()).toContain(`spanmq_gateway_peer_connected${labels} 0`);
  const key = { clientID: "activemq-peer/dc1/NC", subscriptionName: "prices" };
  expect((await admin.status()).problems).toMatchObject([
    {
      message: expect.stringMatching(/^ActiveMQ peer dc1\/NC .*topic:\/\/prices.* 1 message\./),
      command: ["durable", "delete", key.clientID, key.subscriptionName, "--broker", "us"],
    },
  ]);
  expect(await admin.deleteDurable({ ...key, broker: "us" })).toMatchObject({ messages: 1 });
});

it("keeps a message until ActiveMQ has accepted it", async () => {
  const { us, connectPeer, listProblems } = await start();
  await us.send("jobs", "job");
  const first = await connectPeer();
  first.addConsumer("queue://jobs");
  await sleep(60_000);
  expect(first.listMessages()).toHaveLength(1);
  for (const message of first.listMessages()) first.answer(message, "the store is full");
  await sleep(60_000);
  expect(first.listMessages()).toHaveLength(2);
  expect(listProblems()).toContainEqual(expect.stringMatching(/queue:\/\/jobs: the store is full/));
  first.client.crash();
  await sleep(60_000);

  const second = await connectPeer();
  second.addConsumer("queue://jobs");
  await sleep(180_000);

  expect(second.listMessages()).toHaveLength(1);
});

it("takes over the consumers that an earlier link left at another gateway", async () => {
  const { us, connectPeer, startGateway } = await start();
  await us.consume("jobs", ignore, { priority: -1 });
  const subscribe = async (gateway?: Gateway) => {
    const peer = await connectPeer({}, gateway);
    peer.addConsumer("queue://jobs");
    await sleep(20_000);
    return peer;
  };
  // Like a gateway that has crashed, the first one does not close its consumer.
  await subscribe();
  const second = await subscribe(await startGateway("us"));

  for (let count = 0; count < 10; count += 1) await us.send("jobs", "job");
  await sleep(10_000);

  expect(second.listMessages()).toHaveLength(10);
});

it("leaves a destination that IAM denies at ActiveMQ, and serves the others", async () => {
  const { us, connectPeer, listProblems } = await start({ send: ["orders"], consume: ["orders"] });
  await us.consume("orders", ignore);
  await us.consume("steps.fifo", ignore);
  const peer = await connectPeer();
  peer.addConsumer("topic://prices");
  await sleep(30_000);
  let isAnswered = false;

  peer.client.send("steps.fifo", "denied").then(() => {
    isAnswered = true;
  }, ignore);
  await peer.client.send("orders", "allowed");
  await sleep(30_000);

  expect(isAnswered).toBe(false);
  expect(peer.listWanted()).toEqual(["queue://orders"]);
  expect(listProblems()).toContainEqual(
    expect.stringContaining("queue://steps.fifo stays at ActiveMQ"),
  );
  expect(listProblems()).toContainEqual(
    expect.stringMatching(/topic:\/\/prices is not forwarded to it yet.*grantConsume/),
  );
});

it("refuses a connector that cannot work, with the reason", async () => {
  const users = [
    { username: "client", password: "x" },
    { username: "dc2", password: "x", peer: true },
    { ...login, peer: true, send: ["queue://orders", "queue://unknown"] },
  ];
  const { connectPeer, listProblems } = await start(allGrants, { users });
  const refusals: [ConnectorOptions, string][] = [
    [{ username: "client", password: "x" }, 'dc1/NC needs a login with "peer": true'],
    [{ password: "wrong" }, "wrong username or password"],
    [{ properties: { staticallyIncludedDestinations: "[queue://jobs]" } }, "may not send to"],
    [
      { properties: { staticallyIncludedDestinations: "[queue://unknown]" } },
      "includes queue://unknown",
    ],
    [{ username: "dc2", password: "x", properties: { name: "taken" } }, "is in use"],
  ];
  await connectPeer({ properties: { name: "taken" } });

  for (const [connector, reason] of refusals) {
    const { client } = await connectPeer(connector);
    await client.closed;
    expect(client.errors[0]?.message).toContain(reason);
    expect(listProblems()).toContainEqual(expect.stringContaining(reason));
  }
});

it("applies the login's rights in both directions", async () => {
  const users = [{ ...login, peer: true, send: ["queue://orders"], consume: ["topic://prices"] }];
  const { us, admin, connectPeer, listProblems } = await start(allGrants, { users });
  const handled: string[] = [];
  for (const queue of ["orders", "jobs"])
    await us.consume(queue, ({ text }) => void handled.push(text));
  const peer = await connectPeer();
  for (const address of ["topic://prices", "topic://>", "queue://orders"])
    peer.addConsumer(address);
  peer.client.send("jobs", "forbidden").catch(ignore);
  await sleep(60_000);

  expect(handled).toEqual([]);
  expect(peer.listWanted()).toEqual(["queue://orders"]);
  const { items } = await admin.listConsumers({ broker: "us" });
  expect(items.filter(({ name }) => name?.includes("dc1"))).toMatchObject([
    { destination: "topic://prices" },
  ]);
  for (const text of ["queue://jobs is not forwarded from", "topic://> is not forwarded to"])
    expect(listProblems()).toContainEqual(expect.stringMatching(`${text} it: user dc1 may not`));
});

it("skips each destination that cannot cross, and says why once", async () => {
  const { us, admin, connectPeer, listProblems } = await start(allGrants, {}, linked);
  for (const queue of ["orders", "unaudited", "ledger.fifo"]) await us.consume(queue, ignore);
  const peer = await connectPeer({ properties: { excludedDestinations: "[queue://jobs.secret]" } });
  for (const queue of ["ledger.fifo", "unknown", "jobs.>", "jobs.secret"]) peer.addConsumer(queue);
  peer.addConsumer("orders", { isBrowser: true });
  peer.addConsumer("orders", { brokerPath: [{ type: "BrokerId", value: "dc2" }] });
  await sleep(60_000);

  expect(peer.listWanted()).toEqual(["queue://orders"]);
  const { items } = await admin.listConsumers({ broker: "us" });
  expect(items.filter(({ name }) => name?.includes("dc1"))).toEqual([]);
  expect(listProblems().toSorted()).toEqual(
    [
      /linked to other ActiveMQ brokers.* set networkTTL="4"/,
      /jobs\.> is not forwarded to it: it includes the excluded queue:\/\/jobs.secret/,
      /ledger.fifo is not forwarded from it: .* has a home/,
      /ledger.fifo is not forwarded to it: .* has a home/,
      /unaudited is not forwarded from it: .*enableAudit/,
      /unknown is not forwarded to it: /,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
});

it("does not advise a higher TTL to a broker of a full mesh", async () => {
  const { connectPeer, listProblems } = await start();
  const peer = await connectPeer({ properties: { name: "spanmq-mesh" } });
  peer.addConsumer("orders", { brokerPath: [{ type: "BrokerId", value: "dc2" }] });
  await sleep(60_000);

  expect(listProblems()).toEqual([]);
});

it("warns of ignored options, and of the set-ups that duplicate messages", async () => {
  const { us, connectPeer, startGateway, listProblems } = await start(allGrants, {}, linked);
  await us.subscribeDurable("prices", "audit", ignore);
  const properties = {
    useVirtualDestSubs: "true",
    staticallyIncludedDestinations: "[topic://prices]",
    password: login.password,
  };
  const peer = await connectPeer({ properties });
  for (const address of [virtualQueue, "topic://VirtualTopic.x"]) peer.addConsumer(address);
  await connectPeer({ properties: { name: "second" } });
  (await connectPeer({}, await startGateway("eu"))).addConsumer("queue://jobs");
  await sleep(60_000);

  for (const text of [
    'ignores the connector\'s useVirtualDestSubs="true"',
    "add ?forceDurable=true",
    `${virtualQueue} gets the messages of topic://VirtualTopic.x twice if ActiveMQ copies them too`,
    "dc1/second: its connector NC is a second route",
    "a gateway of broker eu also serves an ActiveMQ peer",
  ])
    expect(listProblems()).toContainEqual(expect.stringContaining(text));
  expect(listProblems().join()).not.toContain(login.password);
  // The peers' own consumers are no demand, not even through the virtual topic.
  expect(peer.listWanted()).toEqual(["topic://prices"]);
});

it("drops the reply address of a one-way connector's request, with a warning", async () => {
  const { us, connectPeer, listProblems } = await start();
  const addresses: unknown[] = [];
  await us.consume("orders", ({ replyTo }) => void addresses.push(replyTo));
  const { client } = await connectPeer({ isDuplex: false });

  await client.send("orders", "request", { replyTo: "temp-queue://ID:host-1-1:1:1" });
  await sleep(30_000);

  expect(addresses).toEqual([undefined]);
  expect(listProblems()).toContainEqual(expect.stringContaining("no reply can reach"));
});

it("stays connected when IAM denies several messages of one FIFO group", async () => {
  const { us, gateway, connectPeer } = await start({ send: ["orders"] });
  await us.consume("steps.fifo", ignore);
  const { client } = await connectPeer();
  await sleep(30_000);

  for (const text of ["first", "second"])
    client.send("steps.fifo", text, { groupId: "a" }).catch(ignore);
  await sleep(30_000);

  expect(gateway.getStatus().peers).toMatchObject({ "dc1/NC": { isConnected: true } });
});

it.each([
  ["a denied", "steps.fifo"],
  ["an undeclared", "steps.unknown"],
])("leaves %s queue that a wildcard attracts to ActiveMQ's consumers", async (_, queue) => {
  const { us, connectPeer, listProblems } = await start({ send: ["orders"] });
  for (const name of ["orders", "steps.>"]) await us.consume(name, ignore);
  const peer = await connectPeer();
  await sleep(30_000);
  const before = peer.listWanted();
  const answers: unknown[] = [];
  const record = (answer: unknown) => void answers.push(answer);

  peer.client.send(queue, "text").then(record, record);
  await sleep(30_000);

  expect(answers).toEqual([]);
  expect(before).toEqual(["queue://orders", "queue://steps.>"]);
  expect(peer.listWanted()).toEqual(["queue://orders"]);
  expect(listProblems()).toContainEqual(
    expect.stringContaining(`steps.> is not forwarded from it: it includes queue://${queue}`),
  );
});

it("keeps the subscription of a durable subscriber that returns while it is being deleted", async () => {
  const { us, connectPeer } = await start();
  const peer = await connectPeer();
  const names = { clientId: "app", subscriptionName: "audit" };
  peer.addConsumer("topic://prices", names);
  await sleep(60_000);
  await us.publish("prices", "unanswered");
  await sleep(10_000);
  peer.unsubscribe(names);
  await sleep(10_000);
  peer.addConsumer("topic://prices", names);
  await sleep(10_000);
  await us.publish("prices", "owed");
  await sleep(10_000);

  for (const message of peer.listMessages()) peer.answer(message);
  await sleep(180_000);

  expect(peer.listMessages()).toHaveLength(2);
});

it("carries replies in both directions for a login with rights", async () => {
  const rights = { send: ["queue://orders"], consume: ["queue://jobs"] };
  const users = [{ ...login, peer: true, ...rights }];
  const { us, connectPeer, listProblems } = await start(rights, { users });
  await us.consume("orders", (request) => us.reply(request, "accepted"));
  const peer = await connectPeer();
  peer.addConsumer("queue://jobs");
  await sleep(60_000);

  await peer.client.send("orders", "order", { replyTo: "temp-queue://ID:host-1-1:1:1" });
  await sleep(10_000);
  const reply = us.request("jobs", "job", { timeout: 60_000 });
  await sleep(10_000);
  const [toActiveMq, request] = peer.listMessages();
  const { replyTo, correlationId = "" } = request ?? {};
  await peer.client.send(`${replyTo?.type}://${replyTo?.name}`, "done", { correlationId });

  expect(toActiveMq?.destination).toEqual({ type: "temp-queue", name: "ID:host-1-1:1:1" });
  expect((await reply).text).toBe("done");
  expect(listProblems().filter((text) => !text.includes("keep no order"))).toEqual([]);
});

it("serves a topic that a login keeps after losing the right to its wildcard subscription", async () => {
  const { us, gateway, connectPeer } = await start();
  (await connectPeer()).addConsumer("topic://*", { clientId: "app", subscriptionName: "all" });
  await sleep(60_000);
  gateway.updateAccess({ users: [{ ...login, peer: true, consume: ["topic://prices"] }] });
  await sleep(10_000);
  const peer = await connectPeer();
  peer.addConsumer("topic://prices");
  await sleep(60_000);

  await us.publish("prices", "price");
  await sleep(10_000);

  expect(peer.listMessages()).toHaveLength(1);
});

it("answers earlier messages before it refuses one, or ActiveMQ would dead-letter them too", async () => {
  const { connectPeer } = await start();
  const { client } = await connectPeer();
  await sleep(60_000);
  const answers: string[] = [];
  const send = (label: string, address: string) =>
    client.send(address, label).then(
      () => answers.push(`${label} accepted`),
      () => answers.push(`${label} refused`),
    );

  await Promise.all([send("healthy", "orders"), send("faulty", "topic://undeclared.fifo")]);

  expect(answers).toEqual(["healthy accepted", "faulty refused"]);
});

it("reserves the peers' client ids, so that another login cannot lock one out", async () => {
  const users = [
    { username: "client", password: "x", send: ["queue://orders"] },
    { ...login, peer: true },
  ];
  const { gateway, connectPeer } = await start(allGrants, { users });
  const client = { username: "client", password: "x", clientId: "activemq-peer/dc1/NC" };

  await expect(connectOpenWire(gateway.openwirePort ?? 0, client)).rejects.toThrow("reserved");
  await connectPeer();
  await sleep(10_000);

  expect(gateway.getStatus().peers).toMatchObject({ "dc1/NC": { isConnected: true } });
});

it("delivers a request without a reply address that its login may not send to", async () => {
  const users = [{ ...login, peer: true, send: ["queue://orders"] }];
  const { us, connectPeer, listProblems } = await start(allGrants, { users });
  const addresses: unknown[] = [];
  await us.consume("orders", ({ replyTo }) => void addresses.push(replyTo));
  const { client } = await connectPeer();
  const foreign = await us.createTemporaryQueue();

  client.send("orders", "request", { replyTo: foreign.name }).catch(ignore);
  await sleep(30_000);

  expect(addresses).toEqual([undefined]);
  expect(listProblems()).toContainEqual(expect.stringContaining("no reply can reach"));
});

it("lets no message overtake a denied one after the role gains the right", async () => {
  const { us, grant, connectPeer, listProblems } = await start({ send: ["orders"] });
  const handled: string[] = [];
  await us.consume("steps.fifo", ({ text }) => void handled.push(text));
  const { client } = await connectPeer();
  await sleep(30_000);
  client.send("steps.fifo", "first", { groupId: "a" }).catch(ignore);
  await sleep(30_000);

  grant("gateway", allGrants);
  client.send("steps.fifo", "second", { groupId: "a" }).catch(ignore);
  client.write(client.createMessage("steps.fifo", "not persistent", { isPersistent: false }));
  await sleep(30_000);

  expect(handled).toEqual([]);
  expect(listProblems()).toContainEqual(expect.stringMatching(/dropped 1 send .*steps.fifo/));
});

it("answers a denied topic's messages, so that the rest of its wildcard continues", async () => {
  const { us, connectPeer, listProblems } = await start({ send: ["topic://prices"] });
  const handled: string[] = [];
  await us.subscribe("topic://*", ({ text }) => void handled.push(text));
  const { client } = await connectPeer();
  await sleep(60_000);

  for (const text of ["first", "second"])
    await expect(client.send("topic://news", text)).rejects.toThrow("refused by SpanMQ");
  await client.send("topic://prices", "allowed");
  await sleep(30_000);

  expect(handled).toEqual(["allowed"]);
  expect(listProblems()).toContainEqual(
    expect.stringContaining("ActiveMQ discards a message of topic://news"),
  );
});

it("forwards a message from another broker before a poller's third poll", async () => {
  const { connectPeer, grant } = await start(allGrants, {}, linked);
  await (await grant("producer", allGrants).connect("eu")).send("jobs", "job");
  const peer = await connectPeer();
  await sleep(10_300);

  for (let count = 0; count < 2; count += 1) {
    const close = peer.addConsumer("queue://jobs");
    await sleep(200);
    close();
    await sleep(1_800);
  }

  // Without a broker path, the message can return to a consumer in SpanMQ.
  expect(peer.listMessages()).toMatchObject([{ brokerPath: undefined }]);
});

it("gives a poller that is away none of the messages that an application can take", async () => {
  const { us, connectPeer } = await start();
  const peer = await connectPeer();
  await us.consume("jobs", ignore);
  await sleep(10_000);
  peer.addConsumer("queue://jobs")();
  await sleep(5_000);

  for (let count = 0; count < 10; count += 1) await us.send("jobs", "job");
  await sleep(10_000);

  expect(peer.listMessages()).toEqual([]);
});

it("keeps its consumers and their queues through a cut, and releases them without a successor", async () => {
  const { us, admin, calls, connectPeer } = await start();
  await us.consume("orders", ignore, { priority: -1 });
  const connect = async () => {
    const peer = await connectPeer();
    for (const address of ["orders", "jobs", "topic://prices"]) peer.addConsumer(address);
    await sleep(60_000);
    return peer;
  };
  const first = await connect();
  await us.send("orders", "unanswered");
  await sleep(5_000);
  calls.length = 0;

  first.client.crash();
  await sleep(5_000);
  const second = await connect();
  await us.send("jobs", "job");
  await us.publish("prices", "price");
  await sleep(10_000);

  expect(second.listMessages()).toHaveLength(3);
  expect(calls.filter(({ operation }) => operation === "CreateQueue")).toEqual([]);
  expect(calls.some(({ operation }) => operation === "ReceiveMessage")).toBe(true);
  second.client.crash();
  await sleep(60_000);
  const { items } = await admin.listConsumers({ broker: "us" });
  expect(items.filter(({ name }) => name?.includes("dc1"))).toEqual([]);
});

it("opens new consumers if another gateway has closed the suspended ones", async () => {
  const { us, gateway, connectPeer, startGateway } = await start();
  const other = await startGateway("us");
  let peer = await connectPeer();
  for (const next of [other, gateway]) {
    peer.addConsumer("topic://prices");
    await sleep(10_000);
    peer.client.crash();
    peer = await connectPeer({}, next);
  }
  peer.addConsumer("topic://prices");
  await sleep(120_000);

  await us.publish("prices", "price");
  await sleep(10_000);

  expect(peer.listMessages()).toHaveLength(1);
});

it("ignores selectors that cannot cross, with a warning", async () => {
  const { us, connectPeer, listProblems } = await start();
  const peer = await connectPeer({ properties: { conduitSubscriptions: "false" } });
  peer.addConsumer("jobs", { selector: "XPATH '//order'" });
  for (let n = 0; n < 21; n += 1) peer.addConsumer("orders", { selector: `n = ${n}` });
  await sleep(60_000);

  for (const queue of ["jobs", "orders"]) await us.send(queue, "text");
  await sleep(10_000);

  expect(peer.listMessages()).toHaveLength(2);
  for (const queue of ["jobs", "orders"])
    expect(listProblems()).toContainEqual(expect.stringContaining(`selectors of queue://${queue}`));
});

it("follows a deployment while the consumers on both sides stay the same", async () => {
  const { us, deploy, connectPeer, listProblems } = await start();
  await us.consume("unaudited", ignore);
  const peer = await connectPeer();
  peer.addConsumer("queue://declared");
  peer.addConsumer("topic://prices");
  await sleep(60_000);
  expect(peer.listWanted()).toEqual([]);

  const defaults = {
    ...network.defaults,
    queues: [...network.defaults.queues, "declared"],
    destinationPolicies: network.defaults.destinationPolicies.slice(0, 1),
  };
  const composite = { compositeTopic: "prices", forwardTo: ["queue://jobs"], forwardOnly: false };
  const brokers = { us: { ...network.brokers.us, virtualDestinations: [composite] } };
  await deploy(prepareNetwork({ ...network, defaults, brokers }));
  await us.send("declared", "job");
  await us.publish("prices", "price");
  await sleep(60_000);

  expect(peer.listWanted()).toEqual(["queue://unaudited"]);
  const names = peer.listMessages().map(({ destination }) => destination?.name);
  expect(names.toSorted()).toEqual(["declared", "prices"]);
  expect(listProblems()).toContainEqual(
    expect.stringMatching(/jobs gets the messages of .*prices/),
  );
});

it("forwards nothing from a paused queue, and says that ActiveMQ's consumers continue", async () => {
  const { us, admin, connectPeer } = await start();
  const peer = await connectPeer();
  peer.addConsumer("queue://jobs");
  await sleep(60_000);

  const { items } = await admin.pauseQueue({ destination: "jobs", broker: "us" });
  await sleep(90_000);
  await us.send("jobs", "job");
  await sleep(60_000);
  expect(peer.listMessages()).toEqual([]);
  expect(items.flatMap(({ warnings }) => warnings)).toEqual([
    { kind: "peer", message: expect.stringMatching(/^ActiveMQ peer dc1\/NC .*queue:\/\/jobs/) },
  ]);

  await admin.resumeQueue({ destination: "jobs" });
  await sleep(60_000);
  expect(peer.listMessages()).toHaveLength(1);
});

it("keeps a durable subscription at ActiveMQ through a deployment, until SpanMQ's is deleted", async () => {
  const { us, admin, deploy, connectPeer } = await start();
  const subscriber = await us.subscribeDurable("prices", "audit", ignore);
  const peer = await connectPeer();
  await sleep(60_000);
  expect(peer.listWanted()).toEqual(["topic://prices"]);

  const destinationPolicies = [
    ...network.defaults.destinationPolicies,
    { destination: "topic://prices", enableAudit: false },
  ];
  await deploy(
    prepareNetwork({ ...network, defaults: { ...network.defaults, destinationPolicies } }),
  );
  await sleep(60_000);
  expect(peer.listUnsubscribed()).toEqual([]);

  await subscriber.close();
  await sleep(60_000);
  for (const durable of (await admin.listDurables({ broker: "us" })).items)
    await admin.deleteDurable(durable);
  await sleep(60_000);
  expect(peer.listUnsubscribed()).toEqual(["prices"]);
});

it("keeps the peer's durable subscription when a deployment stops creating its topic", async () => {
  const { us, admin, deploy, connectPeer } = await start();
  await deploy(prepareWith({ autoCreateDestinations: ["topic://rates"] }));
  await sleep(60_000);
  const peer = await connectPeer();
  peer.addConsumer("topic://rates", { clientId: "app", subscriptionName: "audit" });
  await sleep(120_000);
  await us.publish("rates", "owed");
  await sleep(10_000);

  await deploy(prepareNetwork(network));
  await sleep(120_000);
  for (const message of peer.listMessages()) peer.answer(message, "the store is full");
  await sleep(120_000);

  expect((await admin.listDurables({ broker: "us" })).items).toHaveLength(1);
  expect(peer.listMessages()).toHaveLength(2);
});

it("forwards nothing for a consumer that has left ActiveMQ during a cut", async () => {
  const { us, connectPeer } = await start();
  const handled: string[] = [];
  await us.consume("jobs", ({ text }) => void handled.push(text), { priority: -1 });
  const first = await connectPeer();
  first.addConsumer("jobs");
  await sleep(60_000);
  first.client.crash();
  await sleep(2_000);
  await us.send("jobs", "job");
  await sleep(5_000);

  const second = await connectPeer();
  await sleep(60_000);

  expect(second.listMessages()).toHaveLength(0);
  expect(handled).toEqual(["job"]);
});
