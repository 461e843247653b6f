import rhea from "rhea";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import { type JmsClient, settle } from "../../gateway/jms/jms-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { acceptAll, startBroker, topic } from "./virtual-broker.ts";

const locked = { condition: "amqp:resource-locked" };
const noLocal = { "no-local": rhea.types.wrap_described("NoLocalFilter{}", 0x468c_0000_0003) };
const durable = { durable: 2, expiry_policy: "never" };
const shared = { capabilities: ["topic", "shared"] };
const global = { capabilities: ["topic", "shared", "global"] };

function subscribe(client: JmsClient, name: string, source: object) {
  return client.createConsumer(topic("prices", source), { name });
}

async function unsubscribe(client: JmsClient, name: string): Promise<void> {
  await (await client.createConsumer(undefined, { name, credit: 0 })).close();
}

async function start(options = {}) {
  const broker = await startBroker();
  const gateway = await broker.startGateway(options);
  return { ...broker, gateway, client: await gateway.connect("app") };
}

describe("the subscribers of a topic", () => {
  test("use one subscription, each with its own filter, until the last one closes", async () => {
    const { client, publisher, countCalls } = await start();
    const selective = await subscribe(client, "a", { filter: rhea.filter.selector("n = 1") });
    const subscribeCount = countCalls("Subscribe");
    const all = await subscribe(client, "b", {});
    const foreign = await subscribe(client, "c", { filter: noLocal });
    const producer = await client.createProducer(topic("prices"));
    await producer.send({ body: "own", application_properties: { n: 1 } });
    await publisher.publish("prices", "other");
    await sleep(3_000);
    const subscribers = [selective, all, foreign];
    expect(subscribers.map(({ bodies }) => bodies().sort())).toEqual([
      ["own"],
      ["other", "own"],
      ["other"],
    ]);
    expect(countCalls("Subscribe")).toBe(subscribeCount);
    for (const { close } of subscribers) await close();
    await sleep(10_000);
    expect(countCalls("Unsubscribe")).toBe(1);
  });

  test("need no new subscription with `topics`, and get only later messages", async () => {
    const { client, countCalls, delayReceives } = await start({ topics: ["prices"] });
    const subscribeCount = countCalls("Subscribe");
    const producer = await client.createProducer(topic("prices"));
    for (const name of ["first", "second"]) {
      await delayReceives(5_000);
      await producer.send("before");
      const subscriber = await subscribe(client, name, {});
      await producer.send("after");
      await sleep(10_000);
      expect(subscriber.bodies()).toEqual(["after"]);
      await subscriber.close();
    }
    expect(countCalls("Subscribe")).toBe(subscribeCount);
  });

  test("get a scheduled message if they are open when it is due", async () => {
    const { client } = await start({ topics: ["prices"] });
    const producer = await client.createProducer(topic("prices"));
    const schedules = [
      { message_annotations: { "x-opt-delivery-delay": 20_000 } },
      { message_annotations: { "x-opt-delivery-time": Date.now() + 20_000 } },
      { application_properties: { AMQ_SCHEDULED_DELAY: 20_000 } },
    ];
    for (const [index, schedule] of schedules.entries())
      await producer.send({ ...schedule, body: `m${index}` });
    const subscriber = await subscribe(client, "a", {});
    await sleep(30_000);
    expect(subscriber.bodies().sort()).toEqual(numbered(3));
  });

  test("have their own redeliveries, dead letters and redrives", async () => {
    const { client, publisher, connectAdmin } = await start();
    const [failing, retrying] = [
      await subscribe(client, "a", {}),
      await subscribe(client, "b", {}),
    ];
    await publisher.publish("prices", "one");
    await settle(await failing.take(1), "fail");
    await settle(await failing.take(2), "fail");
    await settle(await retrying.take(1), "fail");
    await settle(await retrying.take(2), "accept");
    await sleep(10_000);
    expect([failing.counts(), retrying.counts()]).toEqual([
      [1, 2],
      [1, 2],
    ]);
    const admin = await connectAdmin();
    const deadLetters = { broker: "us", queue: "ActiveMQ.DLQ" };
    await admin.redrive(deadLetters);
    await settle(await failing.take(3), "reject");
    await failing.close();
    await sleep(10_000);
    await admin.redrive(deadLetters);
    await sleep(10_000);
    expect(retrying.received).toHaveLength(2);
    expect(await admin.listDeadLetters(deadLetters)).toHaveLength(1);
  });

  test("each get a FIFO group in order, without waiting for each other", async () => {
    const { client, publisher } = await start({ fifo: ["topic://ordered"], topics: ["ordered"] });
    const slow = await client.createConsumer(topic("ordered"));
    const fast = acceptAll(await client.createConsumer(topic("ordered")));
    for (const body of numbered(3)) await publisher.publish("ordered.fifo", body, { groupId: "g" });
    await fast.take(3);
    for (const [index, outcome] of (["accept", "fail", "accept", "accept"] as const).entries())
      await settle(await slow.take(index + 1), outcome);
    expect([fast.bodies(), slow.bodies()]).toEqual([numbered(3), ["m0", "m1", "m1", "m2"]]);
  });

  test("get a large body, and no message that expired while they had no credit", async () => {
    const { client, publisher } = await start();
    const subscriber = await client.createConsumer(topic("prices"), { credit: 0 });
    await publisher.publish("prices", "stale", { timeToLive: 5_000 });
    await publisher.publish("prices", "x".repeat(1_100_000));
    await sleep(10_000);
    subscriber.receiver.add_credit(2);
    expect((await subscriber.take(1)).message.body).toHaveLength(1_100_000);
    const deadLetters = await client.createConsumer("ActiveMQ.DLQ");
    expect((await deadLetters.take(1)).message.body).toBe("stale");
  });

  test("cause no dead letter for an expired message that none of them wants", async () => {
    const { publisher, delayReceives, connectAdmin } = await start({ topics: ["prices"] });
    await delayReceives(5_000);
    await publisher.publish("prices", "stale", { timeToLive: 1_000 });
    await publisher.send("ActiveMQ.DLQ", "only this");
    await sleep(30_000);
    const admin = await connectAdmin();
    expect(await admin.listDeadLetters({ broker: "us", queue: "ActiveMQ.DLQ" })).toHaveLength(1);
  });

  test("are told what they were waiting for", async () => {
    const { client, aws } = await start();
    aws.throttledFunctions.has = () => true;
    await expect(subscribe(client, "a", {})).rejects.toMatchObject({
      description: expect.stringContaining("is waiting for: control to process this connection"),
    });
  });
});

describe("a subscriber that takes no messages", () => {
  const limits = { maxBufferedBytes: 2_000 };
  const paging = /client "app" .* topic:\/\/prices.* \d+ bytes/;

  test.each([
    ["the gateway's limit", limits, 1, 60],
    ["its own limit", {}, 200_000, 220],
  ])("loses nothing and blocks nobody beyond %s", async (_, limits, bytes, count) => {
    const { client, gateway, publisher } = await start({ limits });
    const stalled = acceptAll(await client.createConsumer(topic("prices"), { credit: 0 }));
    // It matches only the last message, which keeps the test quick.
    const other = await subscribe(client, "b", { filter: rhea.filter.selector("last") });
    for (const body of numbered(count)) await publisher.publish("prices", body.padEnd(bytes));
    await publisher.publish("prices", "last", { properties: { last: true } });
    await sleep(20_000);
    expect(other.bodies()).toEqual(["last"]);
    await sleep(90_000);
    stalled.receiver.add_credit(100);
    await stalled.take(count + 1);
    const bodies = stalled.bodies().map((body) => body.trim());
    expect(bodies.sort()).toEqual([...numbered(count), "last"].sort());
    expect(gateway.problems.filter((problem) => !paging.test(problem))).toEqual([]);
  });

  test("is reported when paging starts, and each time that it doubles", async () => {
    const { client, gateway, publisher } = await start({ limits, topics: ["prices"] });
    await client.createConsumer(topic("prices"), { credit: 0 });
    const reportCounts = [];
    for (const count of [4, 1, 4]) {
      await Promise.all(
        numbered(count).map((body) => publisher.publish("prices", body.padEnd(3_000))),
      );
      await sleep(10_000);
      reportCounts.push(gateway.problems.filter((problem) => paging.test(problem)).length);
    }
    expect(reportCounts).toEqual([1, 1, 2]);
  });

  test("does not make another one wait for its own redelivery delay", async () => {
    const { client, publisher } = await start({ limits });
    await client.createConsumer(topic("news"), { credit: 0 });
    const healthy = await client.createConsumer(topic("news"), { credit: 1 });
    await publisher.publish("news", "failing".padEnd(3_000));
    await settle(await healthy.take(1), "fail");
    healthy.receiver.add_credit(1);
    await publisher.publish("news", "next");
    expect((await healthy.take(2)).message.body.trim()).toBe("next");
  });

  test("keeps its FIFO order and large bodies, and makes others wait only without a disk", async () => {
    const { client, gateway, publisher } = await start({ limits, fifo: ["topic://ordered"] });
    const stalled = acceptAll(await client.createConsumer(topic("ordered"), { credit: 0 }));
    const other = acceptAll(await client.createConsumer(topic("ordered")));
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("TMPDIR", import.meta.filename);
    const bodies = [...numbered(60), "x".repeat(1_100_000), "last"];
    for (const body of bodies) await publisher.publish("ordered.fifo", body, { groupId: "g" });
    await sleep(20_000);
    expect(other.received.length).toBeLessThan(60);
    expect(gateway.problems).toEqual([expect.stringMatching(/ordered.fifo wait .*TMPDIR/)]);
    vi.unstubAllEnvs();
    await other.take(bodies.length);
    stalled.receiver.add_credit(10);
    await stalled.take(bodies.length);
    expect([other.bodies(), stalled.bodies()]).toEqual([bodies, bodies]);
  });

  test("costs the next one no subscription with `topics`, and no prefetch", async () => {
    // It has room for a few messages, each of which takes over 1 KiB of memory.
    const limits = { maxBufferedBytes: 10_000 };
    const { client, publisher, countCalls } = await start({ limits, topics: ["prices"] });
    await client.createConsumer(topic("prices"), { credit: 0 });
    for (const body of numbered(60)) await publisher.publish("prices", body);
    await sleep(5_000);
    const subscribeCount = countCalls("Subscribe");
    const next = await subscribe(client, "b", {});
    for (const body of ["a", "b", "c"]) await publisher.publish("prices", body);
    await sleep(5_000);
    expect(next.bodies().sort()).toEqual(["a", "b", "c"]);
    expect(countCalls("Subscribe")).toBe(subscribeCount);
  });

  test.each([
    ["it was behind before the other opened", "prices", 60],
    ["it has a queue of its own", "prices?consumer.exclusive=true", 0],
  ])("loses nothing and blocks nobody if %s", async (_, address, earlierCount) => {
    const { client, publisher } = await start({ limits });
    const bodies = numbered(100);
    const stalled = acceptAll(await client.createConsumer(topic(address), { credit: 0 }));
    for (const body of bodies.slice(0, earlierCount)) await publisher.publish("prices", body);
    const other = acceptAll(await subscribe(client, "b", {}));
    for (const body of bodies.slice(earlierCount)) await publisher.publish("prices", body);
    await sleep(90_000);
    expect(other.bodies().sort()).toEqual(bodies.slice(earlierCount).sort());
    stalled.receiver.add_credit(10);
    await stalled.take(100);
    expect(stalled.bodies().sort()).toEqual(bodies.toSorted());
  });
});

test("a durable subscription can be removed although control is late to see its close", async () => {
  const { client, aws } = await start();
  const subscriber = await subscribe(client, "s", durable);
  const resumesAt = Date.now() + 25_000;
  aws.throttledFunctions.has = () => Date.now() < resumesAt;
  await subscriber.close("detach");
  await unsubscribe(client, "s");
  await expect(unsubscribe(client, "s")).rejects.toMatchObject({ condition: "amqp:not-found" });
});

describe("a shared subscription", () => {
  test.each([
    ["durable, with a client id", { ...shared, ...durable }, "app"],
    ["durable, without one", { ...global, ...durable }, "other"],
    ["non-durable, with a client id", shared, "app"],
    ["non-durable, without one", global, "other"],
  ])("gives each message to one member on two gateways (%s)", async (_, source, otherId) => {
    const { client, publisher, startGateway } = await start();
    const other = await (await startGateway()).connect(otherId);
    const members = [];
    for (const [index, each] of [client, client, other].entries())
      members.push(
        await each.createConsumer(topic("prices", source), { name: `s|${index}`, credit: 2 }),
      );
    for (const body of numbered(6)) await publisher.publish("prices", body);
    await sleep(10_000);
    expect(members.flatMap(({ bodies }) => bodies()).sort()).toEqual(numbered(6));
  });

  test("is identified by its name, client id and durability", async () => {
    const { client, gateway, publisher } = await start();
    const members = await Promise.all([
      subscribe(client, "s", { ...shared, ...durable }),
      subscribe(client, "s|volatile1", shared),
      subscribe(client, "s|global-volatile1", global),
      subscribe(await gateway.connect("other"), "s|volatile1", shared),
    ]);
    await publisher.publish("prices", "one");
    await sleep(3_000);
    expect(members.flatMap(({ bodies }) => bodies())).toHaveLength(4);
  });

  test.each([
    ["keeps", { ...global, ...durable }, ["new", "old"]],
    ["discards", global, ["new"]],
  ])("%s its messages after its last member", async (_, source, expected) => {
    const { client, publisher } = await start();
    await (await subscribe(client, "s|1", source)).close("detach");
    await publisher.publish("prices", "old");
    const next = await subscribe(client, "s|2", source);
    await publisher.publish("prices", "new");
    await sleep(3_000);
    expect(next.bodies().sort()).toEqual(expected);
  });

  test("can be changed or removed only while it has no member", async () => {
    const { client, startGateway } = await start();
    const other = await (await startGateway()).connect();
    const changed = { ...global, ...durable, address: "news" };
    const member = await subscribe(client, "s|global2", { ...global, ...durable });
    for (const each of [client, other]) {
      await expect(subscribe(each, "s|global3", changed)).rejects.toMatchObject(locked);
      await expect(unsubscribe(each, "s|global")).rejects.toMatchObject(locked);
    }
    await member.close("detach");
    await (await subscribe(other, "s|global4", changed)).close("detach");
    await unsubscribe(client, "s|global");
    await expect(unsubscribe(other, "s|global")).rejects.toMatchObject({
      condition: "amqp:not-found",
    });
  });

  test.each([global, { ...global, ...durable }])(
    "belongs to one of two users that create it together (%j)",
    async (source) => {
      const users = ["a", "b"].map((username) => ({
        username,
        password: "p",
        consume: ["topic://prices"],
      }));
      const { client, gateway } = await start({ users });
      const clients = [client, await gateway.connect("other", users[1])];
      let linkCount = 0;
      const join = (each: JmsClient) =>
        subscribe(each, `s|${linkCount++}`, source).then(
          () => "open",
          ({ condition }) => condition,
        );
      const results = await Promise.all(clients.map(join));
      expect(results.toSorted()).toEqual(["amqp:unauthorized-access", "open"]);
      expect(await Promise.all(clients.map(join))).toEqual(results);
    },
  );

  test("changes its owner only while it has no member", async () => {
    const shop = { username: "shop", password: "p", consume: ["topic://prices"] };
    const { client, startGateway } = await start({ users: [shop] });
    const other = await startGateway({ users: [{ username: "admin", password: "p" }] });
    const admin = await other.connect();
    let linkCount = 0;
    const join = (each: JmsClient) =>
      subscribe(each, `s|${linkCount++}`, { ...global, ...durable });
    const members = [await join(client), await join(admin), await join(client)];
    for (const member of members) await member.close("detach");
    await sleep(30_000);
    await join(admin);
    await expect(join(client)).rejects.toMatchObject({ condition: "amqp:unauthorized-access" });
  });

  test("cannot have noLocal, or the name of an unshared durable one", async () => {
    const { client } = await start();
    await expect(subscribe(client, "t", { ...shared, filter: noLocal })).rejects.toMatchObject({
      condition: "amqp:invalid-field",
    });
    await (await subscribe(client, "s", durable)).close("detach");
    await expect(subscribe(client, "s|2", { ...shared, ...durable })).rejects.toMatchObject(locked);
  });
});

describe("a gateway with an id", () => {
  test.each([
    ["durable", "kill", durable],
    ["shared durable", "kill", { ...shared, ...durable }],
    ["shared", "kill", shared],
    ["shared", "close", shared],
  ] as const)("resumes a %s subscription after a %s", async (_, ending, source) => {
    const { client, gateway, publisher, startGateway } = await start({ id: "one" });
    const first = await subscribe(client, "s", source);
    await publisher.publish("prices", "held");
    await first.take(1);
    await gateway[ending]();
    await publisher.publish("prices", "meanwhile");
    const resumed = await (await startGateway({ id: "one" })).connect("app");
    const second = await subscribe(resumed, "s", source);
    await sleep(35_000);
    expect(second.bodies().sort()).toEqual(["held", "meanwhile"]);
    await second.close("detach");
    // The earlier process no longer counts as a subscriber, also for other gateways.
    const other = await (await startGateway()).connect("app");
    await subscribe(other, "s", { ...source, address: "news" });
  });

  test("is the only one that need not wait for its lease", async () => {
    const { client, gateway, startGateway } = await start({ id: "one" });
    await subscribe(client, "s", durable);
    await gateway.kill();
    for (const [id, role] of [["two"], [undefined], ["one", "AROAOTHER"]]) {
      const other = await (await startGateway({ id }, role)).connect("app");
      await expect(subscribe(other, "s", durable)).rejects.toMatchObject(locked);
    }
    await unsubscribe(await (await startGateway({ id: "one" })).connect("app"), "s");
  });

  test("closes its subscriber when a second gateway with that id takes over", async () => {
    const { client, gateway, publisher, startGateway } = await start({ id: "one" });
    const first = await subscribe(client, "s", durable);
    const second = await subscribe(
      await (await startGateway({ id: "one" })).connect("app"),
      "s",
      durable,
    );
    expect(await first.closed).toMatchObject(locked);
    expect(gateway.problems).toEqual([expect.stringContaining("its own id")]);
    await sleep(5_000);
    await publisher.publish("prices", "one");
    expect((await second.take(1)).message.body).toBe("one");
  });
});

test("refuses to start with an invalid id or topic", async () => {
  const { startGateway } = await startBroker();
  await expect(startGateway({ id: " " })).rejects.toThrow(/id.* must be a name/);
  for (const name of ["", "queue://orders", "missing.fifo", "ActiveMQ.Advisory.Queue"])
    await expect(startGateway({ topics: [name] })).rejects.toThrow(`"${name}" in \`topics\``);
});
