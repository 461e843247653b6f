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
    expect(text).toContain(`(${limit}): raise that limit`);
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
      const error = await client.commit(transactionId).catch(({ message }) => message);
      await client.close(batch[1]);
      return error;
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

describe("an OpenWire client whose batch is too large", () => {
  type Job = Awaited<ReturnType<Awaited<ReturnType<typeof startOnVirtualClock>>["receive"]>>;

  async function refuseBatch() {
    const setup = await startOnVirtualClock({ ...atomic, limits: { maxTransactionMessages: 1 } });
    await setup.fill("in", ["a", "b"]);
    const job = await setup.receive("in");
    await expectRefusal(job);
    return { ...setup, job };
  }

  async function expectRefusal(job: Job) {
    await expect(commit(job, job.received, ["c", "d"])).rejects.toMatchObject({
      className: "javax.jms.TransactionRolledBackException",
      message: expect.stringContaining("maxTransactionMessages"),
    });
  }

  function commit({ client, consumer }: Job, inputs: Job["received"], bodies: string[]) {
    const transactionId = client.begin();
    for (const body of bodies) client.write(client.createMessage("out", body, { transactionId }));
    consumer.ack(inputs, "standard", transactionId);
    return client.commit(transactionId);
  }

  test("stays connected, and waits longer at each repeat, also after giving the batch up", async () => {
    const { job, drain } = await refuseBatch();
    for (const seconds of [2, 4, 8, 16, 32, 60, 60]) {
      const startedAt = Date.now();
      if (seconds === 16) {
        job.consumer.ack(job.received.splice(0), "poison");
        while (job.received.length < 2) await sleep(100);
      }
      await expectRefusal(job);
      expect((Date.now() - startedAt) / 1_000).toBeCloseTo(seconds + 1, -0.6);
    }
    await commit(job, job.received, ["sum"]);
    expect(await Promise.all(["in", "out", "ActiveMQ.DLQ"].map(drain))).toEqual([[], ["sum"], []]);
  });

  test.for<[string, (job: Job) => unknown]>([
    ["closes its consumer", ({ consumer, received }) => consumer.close(received.at(-1))],
    ["crashes", ({ client }) => client.crash()],
  ])("uses no delivery if it then %s", async ([, leave]) => {
    const { job, receive } = await refuseBatch();
    await leave(job);
    const { received } = await receive("in");
    expect(received.map(({ deliveryCount }) => deliveryCount)).toEqual([2, 2]);
  });
});

describe("an OpenWire client whose send was refused", () => {
  const limits = { maxTransactionBytes: 5_000 };

  test.for([
    ["can dead-letter its only input if that is too large", ["a"], 0, [6], "ActiveMQ.DLQ"],
    ["can do so if a shared limit hid that", ["a"], 4, [3, 3], "ActiveMQ.DLQ"],
    ["cannot dead-letter a batch that is too large", ["a", "b"], 0, [6], "in"],
    ["cannot do so if another transaction took the room", ["a"], 4, [3], "in"],
  ] as const)("%s", async ([, inputs, otherSize, sizes, queue]) => {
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
    await client.rollback(transactionId);
    consumer.ack(received, "poison");
    await client.close();
    expect((await drain(queue)).sort()).toEqual(inputs);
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
