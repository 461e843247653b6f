import { describe, expect, test } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import { acceptIn, connectJms } from "../../gateway/jms/jms-client.ts";
import { connectAs, type Language, showId } from "../../gateway/openwire/imitations.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { atomic, awsError, startOnVirtualClock, toTexts } from "./held-setup.ts";

const cancelled = awsError("TransactionCanceledException", "client", {
  CancellationReasons: [{ Code: "ThrottlingError" }, { Code: "None" }],
});
const allOfSqs = /Message/;

describe.for([
  ["DynamoDB cancels the write", atomic, /^Transact/, cancelled],
  [
    "DynamoDB throttles the write",
    atomic,
    /^Transact/,
    awsError("ProvisionedThroughputExceededException"),
  ],
  ["SQS throttles the send", {}, /^Send/, awsError("RequestThrottled")],
  ["SQS does not answer the send", {}, /^Send/, "hangs"],
  ["SQS fails the delete", {}, /^Delete/, undefined],
] as const)("while %s, a commit", ([, options, operations, error]) => {
  async function commitDuring(durationMs: number) {
    const gateway = await startOnVirtualClock(options);
    await gateway.fill("in", ["a"]);
    const { client, received, commit } = await gateway.receive("in");
    gateway.fail(operations, durationMs, error);
    return { ...gateway, client, committed: commit(received, "out", ["b"]) };
  }

  test("waits", async () => {
    const { committed, client, drain } = await commitDuring(15_000);
    await committed;
    await client.close();
    expect(await Promise.all([drain("in"), drain("out")])).toEqual([[], ["b"]]);
  });

  test("gives up by closing its connection, and uses no delivery", async () => {
    const { aws, committed, client, drain } = await commitDuring(120_000);
    await expect(committed).rejects.toThrow();
    await client.closed;
    aws.interfere();
    expect(await drain("in")).toEqual(["a"]);
  });
});

test.for([
  ["RequestExpired", "in"],
  ["InvalidSecurity", "in"],
  ["InvalidMessageContents", "ActiveMQ.DLQ"],
] as const)("a commit whose send fails with %s leaves its input in %s", async ([name, queue]) => {
  const { aws, fill, fail, receive, drain } = await startOnVirtualClock();
  await fill("in", ["a"]);
  const { client, received, commit } = await receive("in");
  fail(/^Send/, 600_000, awsError(name));
  await expect(commit(received, "out", ["b"])).rejects.toThrow("rolled back");
  aws.interfere();
  client.crash();
  expect(await drain(queue)).toEqual(["a"]);
});

describe("a commit with 100 inputs", () => {
  test("leaves them in their queue if the table refuses it, and logs why", async () => {
    const { fill, fail, receive, listProblems } = await startOnVirtualClock(atomic);
    await fill("in", numbered(100));
    fail(/^Transact/, 600_000, awsError("AccessDeniedException"));
    for (const count of [1, 2, 2]) {
      const { client, received, commit } = await receive("in");
      expect(received.map(({ deliveryCount }) => deliveryCount)).toEqual(Array(100).fill(count));
      await expect(commit(received, "out", ["b"])).rejects.toThrow("AccessDenied");
      await client.closed;
    }
    expect(listProblems("COMMIT_ABANDONED")[0]).toMatch(
      /redeliver message \S+ of queue:\/\/in, .* and 95 more: .*AccessDenied/,
    );
  });
});

describe("after the gateway has refused a commit,", () => {
  test("an AMQP client keeps its connection, and its input uses no delivery", async () => {
    const { fill, fail, amqpPort } = await startOnVirtualClock(atomic);
    await fill("in", ["a"]);
    const client = await connectJms(amqpPort);
    const coordinator = await client.createCoordinator();
    const consumer = await client.createConsumer("in");
    fail(/^Transact/, 600_000, awsError("AccessDeniedException"));
    for (const count of [1, 2]) {
      const id = await coordinator.begin();
      await acceptIn(id, await consumer.take(count));
      await (await client.createProducer("out")).send("b", id);
      await expect(coordinator.commit(id)).rejects.toMatchObject({
        condition: "amqp:transaction:rollback",
      });
    }
    await sleep(5_000);
    expect(consumer.counts()).toEqual([1, 2, 2]);
  });

  test("a client that counts the redelivery mark gets one more delivery", async () => {
    const { aws, fill, fail, receive, drain } = await startOnVirtualClock(atomic);
    await fill("in", ["a"]);
    const first = await receive("in");
    fail(/^Transact/, 600_000, awsError("AccessDeniedException"));
    await expect(first.commit(first.received, "out", ["b"])).rejects.toThrow("rolled back");
    aws.interfere();
    const { consumer, received } = await receive("in");
    const cause =
      "Delivery[7] exceeds redelivery policy limit:RedeliveryPolicy {maximumRedeliveries = 6}";
    for (const _ of [1, 2]) consumer.reject(await consumer.next(), cause);
    expect(await drain("ActiveMQ.DLQ")).toEqual(["a"]);
    expect(received.map(({ deliveryCount }) => deliveryCount)).toEqual([2, 7]);
  });
});

describe("an SQS outage beyond the visibility timeout", () => {
  test("repeats neither held nor acknowledged messages", async () => {
    const { fill, fail, receive, drain } = await startOnVirtualClock();
    await fill("in", numbered(100));
    const { client, consumer, received } = await receive("in");
    fail(allOfSqs, 40_000);
    consumer.ack(received.slice(0, 40));
    await sleep(39_000);
    // The receives recover before the next extension can hide the messages again.
    fail(/^Change/, 10_000);
    await sleep(20_000);
    consumer.ack(received.slice(40));
    await client.close();
    expect(received).toHaveLength(100);
    expect(await Promise.all([drain("in"), drain("ActiveMQ.DLQ")])).toEqual([[], []]);
  });

  test("repeats no reply in a temporary queue", async () => {
    const { aws, connect, fail } = await startOnVirtualClock();
    const server = await aws.connect("us");
    await server.consume("in", async ({ replyTo = "" }) => void (await server.send(replyTo, "b")));
    const client = await connect();
    const replyTo = await client.createTemporary();
    const replies = await client.consume(replyTo);
    for (const body of numbered(2)) await client.send("in", body, { replyTo });
    await sleep(5_000);
    fail(/^(Change|Delete)/, 100_000);
    replies.ack(await replies.next());
    await sleep(150_000);
    expect(toTexts(replies.received)).toEqual(["b", "b"]);
  });

  test("keeps the order of a FIFO group whose held message then fails", async () => {
    const { fill, fail, receive, drain } = await startOnVirtualClock();
    await fill("in.fifo", ["a"]);
    const { consumer, received } = await receive("in.fifo");
    await fill("in.fifo", ["b"]);
    fail(/^Change/, 40_000);
    await sleep(45_000);
    await consumer.close(received[0]);
    expect([toTexts(received), await drain("in.fifo")]).toEqual([["a"], ["a", "b"]]);
  });
});

describe("atomic commits keep a FIFO group in order", () => {
  test.for([3_000, 90_000])("if sends fail for %i ms", async (durationMs) => {
    const { aws, fill, fail, receive, drain } = await startOnVirtualClock(atomic);
    await fill("in.fifo", numbered(5));
    const { consumer, commit } = await receive("in.fifo");
    for (const body of numbered(5)) {
      const input = await consumer.next();
      if (body === "m1") fail(/^Send/, durationMs);
      await commit([input], "out.fifo", [body]);
      aws.interfere();
    }
    expect(await drain("out.fifo")).toEqual(numbered(5));
  });

  test("if the client stops waiting for the sends", async () => {
    const { aws, fill, fail, receive, drain } = await startOnVirtualClock(atomic);
    await fill("in.fifo", ["a", "b"]);
    const first = await receive("in.fifo");
    fail(/^Send/, 600_000);
    first.commit(first.received, "out.fifo", ["a"]).catch(() => {});
    await sleep(1_000);
    first.client.crash();
    const { consumer, received, commit } = await receive("in.fifo");
    await sleep(60_000);
    expect(received).toEqual([]);
    aws.interfere();
    await commit([await consumer.next()], "out.fifo", ["b"]);
    expect([toTexts(received), await drain("out.fifo")]).toEqual([["b"], ["a", "b"]]);
  });
});

test.for([
  ["return at once", "out", 0],
  ["return after a delay", "lenient", 0],
  ["become dead letters", "in", 3],
] as const)(
  "a group's next owner gets it in order if its first messages %s",
  async ([, queue, deadCount]) => {
    const { fill, receive } = await startOnVirtualClock();
    await fill(queue, numbered(20), { groupId: "g" });
    const [owner, successor] = [await receive(queue), await receive(queue)];
    await owner.consumer.close(owner.received[2]);
    await sleep(10_000);
    expect(owner.received).toHaveLength(20);
    expect(toTexts(successor.received)).toEqual(toTexts(owner.received).slice(deadCount));
  },
);

describe("a commit sends nothing after an acknowledgement", () => {
  test("whose range begins before a reconnection", async () => {
    const { fill, receive, drain } = await startOnVirtualClock();
    await fill("in", ["a"]);
    const stale = await receive("in");
    await stale.client.close();
    const { received, commit } = await receive("in");
    await expect(commit([...stale.received, ...received], "out", ["b"])).rejects.toThrow(
      "returned to its queue",
    );
    expect(await Promise.all([drain("in"), drain("out")])).toEqual([["a"], []]);
  });

  test("of an unknown STOMP message", async () => {
    const { stompPort, drain } = await startOnVirtualClock();
    const client = await connectStomp(stompPort);
    const transaction = "t";
    await client.request("BEGIN", { transaction });
    await client.send("/queue/out", "b", { transaction });
    await expect(client.request("ACK", { id: "stale", transaction })).rejects.toThrow();
    await expect(client.request("COMMIT", { transaction })).rejects.toThrow("rolled back");
    expect(await drain("out")).toEqual([]);
  });
});

describe("a message that a client refuses as a duplicate after a reconnection", () => {
  async function reconnect(language: Language) {
    const gateway = await startOnVirtualClock();
    await gateway.fill("lenient", numbered(5));
    const first = await connectAs(language, gateway.port, { isFaultTolerant: true });
    await first.consume("lenient");
    await sleep(5_000);
    return { ...gateway, first, second: await connectAs(language, gateway.port, { after: first }) };
  }

  test.for([".NET", "C++"] as const)("arrives after a long %s transaction", async (language) => {
    const { first, second } = await reconnect(language);
    const transactionId = second.client.begin();
    await second.consume("lenient");
    await sleep(60_000);
    await second.rollBack(transactionId);
    await sleep(5_000);
    expect(second.received.map(showId).sort()).toEqual(first.received.map(showId).sort());
    expect(second.received.map(({ redeliveryCount }) => redeliveryCount)).toEqual(Array(5).fill(1));
  });

  test("is dead-lettered at its seventh refusal outside a transaction", async () => {
    const { second, drain } = await reconnect(".NET");
    await second.consume("lenient");
    expect((await drain("ActiveMQ.DLQ")).sort()).toEqual(numbered(5));
    expect(second.suppressed).toHaveLength(35);
  });
});

describe("a message that is sent on with its _AMQ_DUPL_ID", () => {
  const withId = { properties: { _AMQ_DUPL_ID: { type: "string", value: "1" } } } as const;
  const five = Array(5).fill("b");

  async function start(options = {}) {
    const gateway = await startOnVirtualClock(options);
    await gateway.fill("in", ["a", "a"], withId);
    return gateway;
  }

  test.for(["a commit", "an atomic commit", "a send after its acknowledgement"])(
    "returns to its own queue through %s",
    async (way) => {
      const { receive } = await start(way.includes("atomic") ? atomic : {});
      const { client, consumer, received, commit } = await receive("in");
      for (const count of [1, 2, 3, 4]) {
        expect(received).toMatchObject(Array(count).fill(withId));
        if (way.includes("commit")) await commit(received.slice(-1), "in", ["a"], withId);
        else {
          consumer.ack(received.slice(-1));
          await client.send("in", "a", withId);
        }
        await sleep(5_000);
      }
    },
  );

  test("returns from the dead-letter queue, and its producer's repeat is still dropped", async () => {
    const { fill, receive, drain } = await start();
    const failing = await receive("in");
    await failing.client.close(failing.received[0]);
    const { consumer, commit } = await receive("ActiveMQ.DLQ");
    await commit([await consumer.next()], "in", ["returned"], withId);
    await fill("in", ["a"], withId);
    expect(await drain("in")).toEqual(["returned"]);
  });

  test("gives five outputs, and a retried commit adds none", async () => {
    const { fail, receive, drain } = await start();
    const first = await receive("in");
    fail(/^Delete/, 2_000, awsError("AccessDenied"));
    await expect(first.commit(first.received, "out", five, withId)).rejects.toThrow();
    const { consumer, commit } = await receive("in");
    await commit([await consumer.next()], "out", five, withId);
    expect(await drain("out")).toEqual(five);
  });

  test("gives five outputs without a transaction, and a redelivery adds none", async () => {
    const { receive, drain } = await start();
    for (const _ of [1, 2]) {
      const { client } = await receive("in");
      for (const body of five) await client.send("out", body, withId);
      await client.close();
    }
    expect(await drain("out")).toEqual(five);
  });

  test("arrives if its consumer holds other messages with that id", async () => {
    const { receive, drain } = await start();
    const splitter = await receive("in");
    await splitter.commit(splitter.received, "lenient", five, withId);
    for (const body of five) {
      const { client, consumer } = await receive("lenient");
      await client.send("out", body, withId);
      consumer.ack(await consumer.next());
      await client.close();
    }
    expect(await drain("out")).toEqual(five);
  });

  test.for([
    ["OpenWire", "in"],
    ["OpenWire", "out"],
    ["an OpenWire commit", "in"],
    ["STOMP", "in"],
    ["AMQP", "in"],
  ] as const)("arrives five times through another connection (%s, to %s)", async ([way, queue]) => {
    const { fill, receive, drain, connect, stompPort, amqpPort } = await start();
    const { client, consumer } = await receive("in");
    const input = await consumer.next();
    consumer.ack(input);
    await client.close();
    const { properties } = input;
    const headers = Object.fromEntries(Object.keys(properties).map((name) => [name, "1"]));
    if (way === "OpenWire") await fill(queue, five, { properties });
    else if (way === "STOMP") {
      const stomp = await connectStomp(stompPort);
      for (const body of five) await stomp.send(`/queue/${queue}`, body, headers);
    } else if (way === "AMQP") {
      const producer = await (await connectJms(amqpPort)).createProducer(queue);
      for (const body of five) await producer.send({ body, application_properties: headers });
    } else {
      const other = await connect();
      const transactionId = other.begin();
      for (const body of five) await other.send(queue, body, { properties, transactionId });
      await other.commit(transactionId);
    }
    await fill("in", ["the producer's repeat"], withId);
    expect(await drain(queue)).toEqual(five);
  });

  test("is dropped as a repeat if the application has given it a new id", async () => {
    const { fill, receive, drain } = await start();
    const input = await (await receive("in")).consumer.next();
    const properties = {
      ...input.properties,
      _AMQ_DUPL_ID: { type: "string", value: "2" },
    } as const;
    await fill("out", five, { properties });
    expect(await drain("out")).toEqual(["b"]);
  });

  test("is stored without the gateway's marker", async () => {
    const { fill, receive } = await start();
    const { _AMQ_DUPL_ID, ...properties } = (await (await receive("in")).consumer.next())
      .properties;
    expect(properties).toEqual({ SpanMQ_ReceivedDuplicateId: _AMQ_DUPL_ID });
    await fill("out", ["b"], { properties });
    expect((await (await receive("out")).consumer.next()).properties).toEqual({});
  });

  test("arrives after a browse", async () => {
    const { connect, drain } = await start();
    const client = await connect();
    await (await client.consume("in", { isBrowser: true })).next();
    await client.send("in", "a", withId);
    expect(await drain("in")).toEqual(["a", "a"]);
  });

  test("arrives without the marker over STOMP, and is dropped over AMQP", async () => {
    const { stompPort, amqpPort } = await start();
    const stomp = await connectStomp(stompPort);
    await stomp.request("SUBSCRIBE", { destination: "/queue/in", id: "s" });
    await sleep(5_000);
    await stomp.request("UNSUBSCRIBE", { id: "s" });
    await stomp.send("/queue/in", "STOMP", { _AMQ_DUPL_ID: "1" });
    const amqp = await connectJms(amqpPort);
    const consumer = await amqp.createConsumer("in");
    await sleep(5_000);
    await (await amqp.createProducer("in")).send({
      body: "AMQP",
      application_properties: { _AMQ_DUPL_ID: "1" },
    });
    await sleep(5_000);
    expect(consumer.bodies().map(String)).toEqual(["STOMP"]);
  });
});
