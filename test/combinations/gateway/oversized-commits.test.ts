// The queue "in" dead-letters a message at its first failed delivery.

import { describe, expect, test } from "vitest";
import { acceptIn, connectJms } from "../../gateway/jms/jms-client.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { atomic, startOnVirtualClock } from "./held-setup.ts";

const kilobytes = (count: number) => "x".repeat(count * 1_000);

describe.for([
  ["maxTransactionMessages", { limits: { maxTransactionMessages: 1 } }, ["b", "c"]],
  ["maxTransactionBytes", { limits: { maxTransactionBytes: 1_500 } }, Array(2).fill(kilobytes(1))],
] as const)("a transaction that exceeds its %s", ([limit, options, bodies]) => {
  test.for([
    { inputs: ["a"], queue: "ActiveMQ.DLQ", code: "COMMIT_REFUSED" },
    { inputs: ["a", "a"], queue: "in", code: "COMMIT_ABANDONED" },
  ])("leaves the inputs $inputs in $queue, and logs them", async ({ inputs, queue, code }) => {
    const { fill, amqpPort, drain, listProblems } = await startOnVirtualClock(options);
    await fill("in", inputs);
    const client = await connectJms(amqpPort);
    const coordinator = await client.createCoordinator();
    const consumer = await client.createConsumer("in");
    const producer = await client.createProducer("out");
    const id = await coordinator.begin();
    for (let count = 1; count <= inputs.length; count++)
      await acceptIn(id, await consumer.take(count));
    const sends = await Promise.allSettled(bodies.map((body) => producer.send(body, id)));
    if (sends.some(({ status }) => status === "rejected")) await coordinator.rollback(id);
    else await expect(coordinator.commit(id)).rejects.toBeDefined();
    await client.close();
    expect(await Promise.all([drain(queue), drain("out")])).toEqual([inputs, []]);
    const [text = ""] = listProblems(code);
    expect(text).toContain(limit);
    expect(text.match(/message \S+ of queue:\/\/in/g)).toHaveLength(inputs.length);
  });
});

describe.for([
  ["maxTransactionMessages", 1],
  ["maxTransactionBytes", 1_500],
] as const)("a batch that keeps exceeding %s", ([limit, value]) => {
  type Setup = Awaited<ReturnType<typeof startOnVirtualClock>>;
  const bodies: string[] = Array(2).fill(kilobytes(1));
  /** Each takes the batch on a new connection, and returns the error that its client gets. */
  const jobs = {
    async OpenWire({ connect }: Setup) {
      const client = await connect();
      const consumer = await client.consume("in");
      const batch = [await consumer.next(), await consumer.next()];
      const transactionId = client.begin();
      for (const body of bodies) client.write(client.createMessage("out", body, { transactionId }));
      consumer.ack(batch, "standard", transactionId);
      return client.commit(transactionId).catch(({ message }) => message);
    },
    async AMQP({ amqpPort }: Setup) {
      const client = await connectJms(amqpPort);
      const coordinator = await client.createCoordinator();
      const consumer = await client.createConsumer("in");
      const producer = await client.createProducer("out");
      const id = await coordinator.begin();
      for (const count of [1, 2]) await acceptIn(id, await consumer.take(count));
      const sends = Promise.all(bodies.map((body) => producer.send(body, id)));
      const error = await sends.catch(({ description }) => description);
      await coordinator.rollback(id);
      await client.close();
      return error;
    },
    async STOMP({ stompPort }: Setup) {
      const client = await connectStomp(stompPort);
      const last = await (await client.subscribe("/queue/in", { ack: "client" })).take(2);
      const transaction = "t";
      client.write("BEGIN", { transaction });
      client.write("ACK", { id: last.headers.ack ?? "", transaction });
      for (const body of bodies)
        client.write("SEND", { destination: "/queue/out", transaction }, body);
      const error = await client.request("COMMIT", { transaction }).catch(({ message }) => message);
      client.socket.end();
      return error;
    },
  };

  test.for(Object.entries(jobs))("returns later each time, over %s", async ([, runJob]) => {
    const setup = await startOnVirtualClock({ ...atomic, limits: { [limit]: value } });
    await setup.fill("in", ["a", "b"]);
    const delays: number[] = [];
    while (delays.length < 8) {
      const startedAt = Date.now();
      expect(await runJob(setup)).toMatch(new RegExp(`${limit}.* commit more often`));
      delays.push((Date.now() - startedAt) / 1_000);
    }
    const expected = [2, 4, 8, 16, 32, 60, 60].map((seconds) => expect.closeTo(seconds + 1, -0.6));
    expect(delays.slice(1)).toEqual(expected);
    await sleep(60_000);
    const [left, sent, dead] = await Promise.all(["in", "out", "ActiveMQ.DLQ"].map(setup.drain));
    expect([left?.sort(), sent, dead]).toEqual([["a", "b"], [], []]);
  });
});

test.for([
  { inputs: ["a"], queue: "ActiveMQ.DLQ" },
  { inputs: ["a", "a"], queue: "in" },
])("too many STOMP sends without receipts leave $inputs in $queue", async ({ inputs, queue }) => {
  const limits = { maxTransactionMessages: 1 };
  const { fill, stompPort, drain } = await startOnVirtualClock({ limits });
  await fill("in", inputs);
  const client = await connectStomp(stompPort);
  const subscription = await client.subscribe("/queue/in", { ack: "client" });
  const last = await subscription.take(inputs.length);
  const transaction = "t";
  client.write("BEGIN", { transaction });
  for (const body of ["b", "c", "d"])
    client.write("SEND", { destination: "/queue/out", transaction }, body);
  await sleep(1_000);
  client.write("ACK", { id: last.headers.ack ?? "", transaction });
  client.write("COMMIT", { transaction });
  await client.closed;
  expect(await Promise.all([drain(queue), drain("out")])).toEqual([inputs, []]);
});

describe("an OpenWire client whose send was refused", () => {
  const limits = { maxTransactionBytes: 5_000 };

  test.for([
    ["keeps its connection if its only input is too large", ["a"], 0, [6], false],
    ["keeps it if a shared limit hid that", ["a"], 4, [3, 3], false],
    ["loses it if its batch is too large", ["a", "b"], 0, [6], true],
    ["loses it if another transaction took the room", ["a"], 4, [3], true],
  ] as const)("%s", async ([, inputs, otherSize, sizes, isClosed]) => {
    const { fill, receive, drain } = await startOnVirtualClock({ limits });
    await fill("in", inputs);
    const { client, consumer, received } = await receive("in");
    await client.send("out", kilobytes(otherSize), { transactionId: client.begin() });
    const transactionId = client.begin();
    for (const size of sizes)
      await expect(client.send("out", kilobytes(size), { transactionId })).rejects.toThrow(
        "maxTransactionBytes",
      );
    consumer.ack(received, "standard", transactionId);
    await client.rollback(transactionId).catch(() => {});
    await sleep(5_000);
    expect(client.socket.destroyed).toBe(isClosed);
    // A client that stays connected redelivers the message from its memory.
    expect((await drain("in")).sort()).toEqual(isClosed ? inputs : []);
  });
});

test("the memory of all transactions is no fault of a single input", async () => {
  const limits = { maxBufferedBytes: 100_000 };
  const { fill, amqpPort } = await startOnVirtualClock({ limits });
  await fill("in", ["a"]);
  const client = await connectJms(amqpPort);
  const coordinator = await client.createCoordinator();
  const consumer = await client.createConsumer("in");
  const producer = await client.createProducer("out");
  const id = await coordinator.begin();
  await acceptIn(id, await consumer.take(1));
  const sends = Array.from({ length: 11 }, () => producer.send(kilobytes(10), id));
  expect((await Promise.allSettled(sends)).at(-1)).toMatchObject({
    reason: { description: expect.stringContaining("maxBufferedBytes") },
  });
  await coordinator.rollback(id);
  await sleep(5_000);
  expect(consumer.counts()).toEqual([1, 2]);
});
