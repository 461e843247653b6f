import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { createAddressMap } from "../../../gateway/jms/destinations/addresses.ts";
import { numbered } from "../../client/fake-broker.ts";
import { accessDenied, deniedAfterRetry, soon, startGateway } from "./fake-gateway.ts";

describe("a send", () => {
  test("is settled only after AWS has accepted it", async () => {
    const { broker, client } = await startGateway();
    const answer = Promise.withResolvers<void>();
    broker.beforeCall = () => answer.promise;
    const producer = await client.createProducer("orders");
    let isSettled = false;
    const sent = producer.send("one").then(() => (isSettled = true));
    await soon(() => broker.calls).toHaveLength(1);
    await client.createProducer("round-trip");
    expect(isSettled).toBe(false);
    answer.resolve();
    await sent;
    expect(broker.sentBodies).toEqual(["one"]);
  });

  test.for([
    ["orders", false],
    ["orders", true],
    ["a.fifo", true],
  ] as const)(
    "to %s is accepted once while its sync standby is down, in a transaction: %s",
    async ([queue, isTransacted]) => {
      const { broker, standby, client } = await startGateway({}, undefined, { mode: "sync" });
      standby.journal = "down";
      const producer = await client.createProducer(queue);
      const coordinator = await client.createCoordinator();
      const id = isTransacted ? await coordinator.begin() : undefined;
      for (const body of ["one", "two"]) await producer.send(body, id);
      if (id) await coordinator.commit(id);
      expect(broker.sentBodies).toEqual(["one", "two"]);
      expect(broker.problems).toMatchObject([{ code: "UNPROTECTED" }, { code: "UNPROTECTED" }]);
    },
  );

  test.for([
    ["x-opt-delivery-cron", "0 * * * *", false],
    ["x-opt-delivery-repeat", 3, false],
    ["x-opt-delivery-period", 1_000, false],
    ["x-opt-delivery-delay", "1000", false],
    ["x-opt-delivery-delay", 1_000, true],
    ["x-opt-delivery-repeat", 0, true],
  ] as const)("with %s of %j is accepted: %s", async ([name, value, isAccepted]) => {
    const { broker, client } = await startGateway();
    const producer = await client.createProducer("orders");
    const sending = producer.send({ body: "one", message_annotations: { [name]: value } });
    if (isAccepted) await sending;
    else
      await expect(sending).rejects.toMatchObject({ description: expect.stringContaining(name) });
    expect(broker.sentBodies).toEqual(isAccepted ? ["one"] : []);
  });

  test("on a new connection costs one AWS call", async () => {
    const { broker, connect } = await startGateway();
    for (const body of numbered(3)) {
      const client = await connect();
      await (await client.createProducer("orders")).send(body);
      await client.close();
    }
    expect(broker.calls.map(({ action }) => action)).toEqual(Array(3).fill("SendMessage"));
    expect(broker.events).toEqual([]);
  });

  test("shares batches with concurrent sends, beyond the first credit", async () => {
    const { broker, client } = await startGateway();
    broker.beforeCall = () => sleep(15);
    const producer = await client.createProducer("orders");
    await Promise.all(numbered(3_000).map((body) => producer.send(body)));
    expect(broker.sent).toHaveLength(3_000);
    expect(broker.calls.length).toBeLessThan(600);
  });

  test("gets its own outcome when AWS refuses only that one", async () => {
    const { broker, client } = await startGateway();
    broker.failsEntry = (_, body) => body === "m1";
    broker.beforeCall = (_, bodies) => bodies.join() === "m1" && Promise.reject(accessDenied());
    const producer = await client.createProducer("orders");
    const results = await Promise.allSettled(numbered(3).map((body) => producer.send(body)));
    expect(results.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
  });

  test("drops the connection if its result is unknown", async () => {
    const { broker, client, counters } = await startGateway();
    broker.beforeCall = () => Promise.reject(deniedAfterRetry());
    const producer = await client.createProducer("orders");
    await expect(producer.send("one")).rejects.toMatchObject({
      condition: "amqp:connection:forced",
      description: expect.stringContaining("may or may not have been sent"),
    });
    expect(broker.problemCodes).toEqual(["SEND_IN_DOUBT"]);
    expect(counters.rejectedCount).toBe(0);
  });

  test("closes its link if it was presettled and fails", async () => {
    const { broker, client } = await startGateway();
    broker.beforeCall = () => Promise.reject(accessDenied());
    const { sender, closed } = await client.createProducer("orders", { snd_settle_mode: 1 });
    sender.send({ body: "one" });
    expect(await closed).toMatchObject({ description: "not allowed" });
    expect(broker.problems[0]?.message).toContain("presettled message was not sent");
  });

  test("from an anonymous producer goes to the address in the message", async () => {
    const { broker, client } = await startGateway();
    const producer = await client.createProducer({});
    await producer.send({ body: "one", to: "topic://prices" });
    await expect(producer.send("two")).rejects.toMatchObject({ condition: "amqp:not-found" });
    expect(broker.sent).toMatchObject([{ TopicArn: expect.stringContaining("prices") }]);
  });

  test("waits in the client while the gateway holds many unsent bytes", async () => {
    const { broker, client } = await startGateway();
    const answer = Promise.withResolvers<void>();
    broker.beforeCall = () => answer.promise;
    const producer = await client.createProducer("orders");
    const sends = numbered(2_000).map((id) => producer.send(id.padEnd(40_000)));
    await soon(() => broker.calls).toHaveLength(32);
    await soon(() => producer.sender.sendable()).toBe(false);
    expect(client.connection.socket.bytesWritten).toBeLessThan(30_000_000);
    answer.resolve();
    await Promise.all(sends);
  });
});

describe("a name that is mapped to FIFO", () => {
  const fifo = ["queue://a"];

  test.each([false, true])(
    "keeps asynchronous sends in order (transacted: %s)",
    async (transacted) => {
      const { broker, client } = await startGateway({ fifo });
      // A call that overlapped an earlier one would overtake it.
      let delayMs = 20;
      broker.beforeCall = () => sleep(delayMs--);
      const producer = await client.createProducer("a");
      const coordinator = await client.createCoordinator();
      const id = transacted ? await coordinator.begin() : undefined;
      await Promise.all(numbered(20).map((body) => producer.send(body, id)));
      if (id) await coordinator.commit(id);
      expect(broker.sentBodies).toEqual(numbered(20));
      expect(broker.sent[0]?.QueueUrl).toMatch(/\.fifo$/);
      expect(new Set(broker.sent.map((entry) => entry.MessageGroupId)).size).toBe(1);
    },
  );

  test("sends nothing that waited behind a failed message of its group", async () => {
    const { broker, client } = await startGateway({ fifo });
    broker.beforeCall = async (_, bodies) => {
      await sleep(50);
      if (bodies.includes("m1")) throw accessDenied();
    };
    const producer = await client.createProducer("a");
    const sends = numbered(4).map((body) => producer.send(body));
    const results = await Promise.allSettled(sends);
    expect(results.filter(({ status }) => status === "rejected")).toHaveLength(3);
    await producer.send("m2");
    expect(broker.sentBodies).toEqual(["m0", "m2"]);
  });

  test.each([
    ["queue", "orders.new", "orders.new.fifo"],
    ["queue", "orders.*", "orders.*.fifo"],
    ["queue", "orders.>", "orders.>"],
    ["queue", "orders.a,other", "orders.a.fifo,other"],
    ["queue", "ActiveMQ.DLQ", "ActiveMQ.DLQ"],
    ["topic", "orders.new", "orders.new"],
  ] as const)("maps %s://%s to %s and back", (kind, name, mapped) => {
    const addresses = createAddressMap(["queue://orders.>", "ActiveMQ.*"], {});
    expect(addresses.toDestination({ kind, name })).toEqual({ kind, name: mapped });
    expect(addresses.toAddress({ kind, name: mapped })).toBe(name);
  });

  test.each(["", "queue://orders.fifo", "temp-queue://x"])("refuses the pattern %j", (pattern) => {
    expect(() => createAddressMap([pattern], {})).toThrow(`fifo pattern "${pattern}"`);
  });
});

test("a browser waits until the broker has had time to route the last send", async () => {
  const { broker, client } = await startGateway();
  await (await client.createProducer("orders")).send("one");
  setTimeout(() => broker.enqueue(["one"]), 200);
  broker.attributes = { ApproximateNumberOfMessages: "1" };
  const browser = await client.createConsumer({ address: "orders", distribution_mode: "copy" });
  await browser.drain();
  expect(browser.bodies()).toEqual(["one"]);
});

describe("the gateway refuses", () => {
  test("a producer for a pattern", async () => {
    const { client } = await startGateway();
    await expect(client.createProducer("orders.>")).rejects.toMatchObject({
      description: expect.stringContaining("is a pattern"),
    });
  });

  test("a destination that the broker would not create", async () => {
    const { broker, client } = await startGateway();
    const refusal = {
      condition: "amqp:not-found",
      description: expect.stringContaining("has no queue://not.declared"),
    };
    await expect(client.createProducer("not.declared")).rejects.toMatchObject(refusal);
    await expect(client.createConsumer("not.declared")).rejects.toMatchObject(refusal);
    const anonymous = await client.createProducer({});
    await expect(anonymous.send({ to: "not.declared", body: "" })).rejects.toMatchObject(refusal);
    expect(broker.calls).toEqual([]);
  });

  test("a client id that is in use, until its connection closes", async () => {
    const { connect } = await startGateway();
    const first = await connect("billing");
    await expect(connect("billing")).rejects.toMatchObject({
      condition: "amqp:invalid-field",
      info: { "invalid-field": "container-id" },
    });
    await first.close();
    await connect("billing");
  });
});

test("announces the broker's size limit, and refuses a larger message unconverted", async () => {
  const { client, broker } = await startGateway();
  const producer = await client.createProducer("orders");
  // The conversion would refuse the footer.
  const oversized = { body: Buffer.alloc(2 ** 20), footer: { hash: "1" } };
  await expect(producer.send(oversized)).rejects.toMatchObject({
    condition: "amqp:link:message-size-exceeded",
  });
  expect(producer.sender.max_message_size).toBe(2 ** 20);
  await producer.send("x".repeat(1_000_000));
  expect(broker.sent).toHaveLength(1);
});

test("warns once of sends to an undeclared queue with the name of a topic", async () => {
  const { client, broker } = await startGateway();
  const producer = await client.createProducer({});
  for (const to of ["topic://t", "other", "t", "topic://t", "t"])
    await producer.send({ to, body: to });
  expect(broker.problems.map(String)).toEqual([expect.stringContaining("write topic://t")]);
});
