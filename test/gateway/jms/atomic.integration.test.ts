import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createConnection } from "../../../client/connection/connection.ts";
import { withDefinitions } from "../../../client/connection/definitions.ts";
import { sweepOutbox } from "../../../client/index.ts";
import { readPointer } from "../../../core/message/formats/pointer.ts";
import { decodeSent } from "../../client/decode-sent.ts";
import { FakeBroker, numbered } from "../../client/fake-broker.ts";
import { hourMs } from "../../support/durations.ts";
import type { SendOptions } from "../../support/openwire-client.ts";
import { failure } from "../openwire/start.ts";
import { startCommitTables } from "./commit-table.ts";
import { accessDenied, soon } from "./fake-gateway.ts";
import { acceptIn } from "./jms-client.ts";

const createTable = await startCommitTables();
type Table = Awaited<ReturnType<typeof createTable>>;
type Gateway = Awaited<ReturnType<Table["startGateway"]>>;

/** Receives the inputs and sends the outputs in an OpenWire transaction. Returns its commit. */
async function prepare(
  { broker, client }: Gateway,
  inputs: string[],
  outputs: string[],
  { to = "outputs", ...options }: SendOptions & { to?: string } = {},
) {
  const transactionId = client.begin();
  if (inputs.length > 0) {
    broker.enqueue(inputs);
    const consumer = await client.consume("inputs");
    await soon(() => consumer.received.length).toBe(inputs.length);
    consumer.ack(consumer.received, "standard", transactionId);
  }
  for (const body of outputs) await client.send(to, body, { ...options, transactionId });
  return () => client.commit(transactionId);
}

/** Stands for a crash after the write: no send or delete reaches AWS. */
function cutOff({ broker }: Gateway): void {
  broker.beforeCall = (action) =>
    /^(Send|Publish|Delete)/.test(action) && Promise.reject(accessDenied());
}

function redeliver({ broker }: Gateway, body: string): void {
  broker.receiveCounts.set(body, 1);
  broker.enqueue([body]);
}

async function sweep({ name, env }: Table) {
  const broker = new FakeBroker();
  const base = createConnection({ ...broker.context, awsOptions: { env } });
  const connection = withDefinitions({ ...base, broker: broker.context.config.broker });
  const result = await sweepOutbox({ table: name, connection, minAgeMs: 0 });
  return { ...result, broker, messages: broker.sent.map(decodeSent) };
}

function useShiftedDate(): (shiftMs: number) => void {
  vi.useFakeTimers({ toFake: ["Date"], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  return (shiftMs) => vi.setSystemTime(Date.now() + shiftMs);
}

const protocols = {
  OpenWire: async (gateway: Gateway) => (await prepare(gateway, ["in"], ["a", "b"]))(),
  async AMQP({ broker, amqpClient: client }: Gateway) {
    broker.enqueue(["in"]);
    const coordinator = await client.createCoordinator();
    const producer = await client.createProducer("outputs");
    const id = await coordinator.begin();
    await acceptIn(id, await (await client.createConsumer("inputs")).take(1));
    for (const body of ["a", "b"]) await producer.send(body, id);
    await coordinator.commit(id);
  },
  async STOMP({ broker, openStomp }: Gateway) {
    broker.enqueue(["in"]);
    const client = await openStomp();
    const inputs = await client.subscribe("/queue/inputs", { ack: "client" });
    await client.request("BEGIN", { transaction: "t" });
    await client.ack(await inputs.take(1), { transaction: "t" });
    for (const body of ["a", "b"]) await client.send("/queue/outputs", body, { transaction: "t" });
    await client.request("COMMIT", { transaction: "t" });
  },
};

describe("an atomic commit", () => {
  test("waits for one read and one write, sends, deletes, and empties its row later", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    const { broker, counters } = gateway;
    const commit = await prepare(gateway, ["in"], ["a", "b"]);
    const release = Promise.withResolvers();
    table.intercept = async (action, send) => {
      if (action === "PutItem") await release.promise;
      else expect([broker.sent.length, broker.queue.size]).toEqual([0, 1]);
      return send();
    };
    await commit();
    expect([broker.sentBodies, broker.queue.size]).toEqual([["a", "b"], 0]);
    expect(table.calls).toEqual(["GetItem", "TransactWriteItems", "PutItem"]);
    expect(counters).toMatchObject({ commitCount: 1, storedCommitCount: 1, sentCount: 2 });
    release.resolve(undefined);
    await soon(table.countPending).toBe(0);
  });

  test.each([
    [["in 1", "in 2"], [], false],
    [[], ["a"], false],
    [[], ["a", "b"], true],
    [["in"], ["a"], true],
  ])("with inputs %j and outputs %j uses the table: %s", async (inputs, outputs, isStored) => {
    const table = await createTable();
    const gateway = await table.startGateway();
    await (await prepare(gateway, inputs, outputs))();
    expect(table.calls.includes("TransactWriteItems")).toBe(isStored);
    expect([gateway.broker.sentBodies, gateway.broker.queue.size]).toEqual([outputs, 0]);
  });

  test("keeps its promise with deferDeletes, which defers only the commits that skip the table", async () => {
    const table = await createTable();
    const first = await table.startGateway(undefined, { deferDeletes: true });
    const deletes = Promise.withResolvers<void>();
    first.broker.beforeCall = (action) => action === "DeleteMessageBatch" && deletes.promise;
    const consumer = await first.client.consume("inputs");
    first.broker.enqueue(["alone", "in"]);
    const [alone, sending] = [first.client.begin(), first.client.begin()];
    consumer.ack(await consumer.next(), "individual", alone);
    await first.client.commit(alone);
    consumer.ack(await consumer.next(), "individual", sending);
    await first.client.send("outputs", "a", { transactionId: sending });
    const leftAtAnswer = first.client.commit(sending).then(() => first.broker.queue.has("in"));
    await soon(() => first.broker.calls.flatMap(({ bodies }) => bodies)).toContain("in");

    const second = await table.startGateway(undefined, { deferDeletes: true });
    redeliver(second, "in");
    const successor = await second.client.consume("inputs");
    await soon(() => second.broker.queue.size).toBe(0);
    deletes.resolve();
    expect([successor.received, await leftAtAnswer]).toEqual([[], false]);
  });

  test.each(Object.entries(protocols))(
    "over %s is finished by the gateway that receives its input again",
    async (_, commit) => {
      const table = await createTable();
      const [first, second] = [await table.startGateway(), await table.startGateway()];
      cutOff(first);
      await commit(first);
      expect(first.broker.problemCodes).toContain("OUTPUTS_PENDING");
      redeliver(second, "in");
      const consumer = await second.client.consume("inputs");
      await soon(() => second.broker.queue.size).toBe(0);
      expect([second.broker.sentBodies, consumer.received]).toEqual([["a", "b"], []]);
      expect(second.counters.repeatedInputCount).toBe(1);
      expect(await table.countPending()).toBe(0);
    },
  );

  test("gives a swept message the id and JMS fields of the first send", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    table.intercept = (action, send) =>
      action === "PutItem" ? Promise.reject(accessDenied()) : send();
    const properties = {
      ratio: { type: "double", value: Number.NaN },
      count: { type: "long", value: "9007199254740993" },
    } as const;
    const options = { properties, correlationId: "c", jmsType: "t", priority: 7, timestamp: 5_000 };
    const { client } = gateway;
    const transactionId = client.begin();
    await client.send("outputs", "\ud800 é", { ...options, transactionId } as never);
    const bytes = Buffer.from([0, 255]);
    await client.send("topic://events", { type: "bytes", bytes }, { transactionId });
    await client.commit(transactionId);
    await soon(() => gateway.broker.problemCodes).toContain("STORE_UNAVAILABLE");
    table.intercept = (_, send) => send();
    const { broker, messages } = await sweep(table);
    const toContent = ({ MessageBody, MessageAttributes }: FakeBroker["sent"][number]) => ({
      MessageBody,
      MessageAttributes,
    });
    expect(broker.sent.map(toContent)).toEqual(
      expect.arrayContaining(gateway.broker.sent.map(toContent)),
    );
    expect(messages.map(({ jmsMessageId }) => jmsMessageId?.startsWith("ID:"))).toEqual([
      true,
      true,
    ]);
  });

  test.each<[string, number, number | undefined, number]>([
    ["no delay", 0, undefined, 3],
    ["a delay that has not ended", 2, 2, 5],
    ["a delay that has ended", 0.5, undefined, 3.5],
  ])("keeps the times of a swept message with %s", async (_, delay, dueAfter, expiresAfter) => {
    const shift = useShiftedDate();
    const table = await createTable();
    const gateway = await table.startGateway();
    const timestamp = Date.now();
    const properties = { AMQ_SCHEDULED_DELAY: { type: "long", value: `${delay * hourMs}` } };
    const options = { timestamp, expiration: timestamp + 3 * hourMs, properties };
    cutOff(gateway);
    await (await prepare(gateway, [], ["a", "b"], options as never))();
    shift(hourMs);
    const [message] = (await sweep(table)).messages;
    const toHours = (time?: number) => time && Math.round((2 * (time - timestamp)) / hourMs) / 2;
    const times = [message?.deliveryTime, message?.expiration].map(toHours);
    expect([message?.timestamp, ...times]).toEqual([timestamp, dueAfter, expiresAfter]);
  });

  test("keeps the order of FIFO outputs that fill several rows, and empties each row", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    const bodies = numbered(12).map((name) => name.padEnd(100_000, "é"));
    cutOff(gateway);
    await (await prepare(gateway, [], bodies, { to: "a.fifo" }))();
    const { broker, sent } = await sweep(table);
    expect([sent, broker.sentBodies.join() === bodies.join()]).toEqual([1, true]);
    const rows = await table.scan();
    expect(rows.map((row) => Object.keys(row).sort())).toEqual(Array(7).fill(["claim", "expires"]));
  });

  test("stores a large body in S3, if the broker has largeMessages", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    Object.assign(gateway.config, { largeMessageBrokers: ["a"] });
    cutOff(gateway);
    await (await prepare(gateway, ["in"], ["x".repeat(4_500_000)]))();
    const { messages } = await sweep(table);
    expect(messages.map((message) => readPointer(message)?.bytes)).toEqual([4_500_000]);
  });

  test("hands a reply to a temporary queue over after the write", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    const to = await gateway.client.createTemporary();
    const replies = await gateway.client.consume(to);
    await (await prepare(gateway, [], ["a", "b"], { to }))();
    await soon(() => replies.received.map(({ text }) => text)).toEqual(["a", "b"]);
    expect(await table.countPending()).toBe(0);
  });
});

describe("a commit rolls back with the reason, and sends nothing,", () => {
  async function expectRollback(gateway: Gateway, commit: () => Promise<void>, text: string) {
    const held = gateway.broker.queue.size;
    // With inputs, the connection closes, because the client would count a rollback against them.
    const className = held > 0 ? "JMSException" : "TransactionRolledBackException";
    await expect(commit()).rejects.toMatchObject(failure(className, text));
    expect([gateway.broker.sent, gateway.broker.queue.size]).toEqual([[], held]);
  }

  test("if an output is too large for its queue", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    await expectRollback(
      gateway,
      await prepare(gateway, [], ["a", "x".repeat(1_045_000)]),
      "the limit for a queue",
    );
    expect(await table.scan()).toEqual([]);
  });

  test.each([
    [90, 997_000],
    [200, 1_000_000],
  ])("but not with %i inputs and four outputs of %i bytes", async (inputCount, bytes) => {
    const gateway = await (await createTable()).startGateway();
    await (await prepare(gateway, numbered(inputCount), Array(4).fill("x".repeat(bytes))))();
    expect([gateway.broker.sent.length, gateway.broker.queue.size]).toEqual([4, 0]);
  });

  test("if its destination has no audit", async () => {
    const gateway = await (await createTable()).startGateway({ enableAudit: false });
    await expectRollback(gateway, await prepare(gateway, [], ["a", "b"]), "needs the audit");
  });

  test("if DynamoDB refuses the write", async () => {
    const table = await createTable();
    const gateway = await table.startGateway();
    const commit = await prepare(gateway, ["in"], ["a"]);
    table.intercept = () => Promise.reject(accessDenied());
    await expectRollback(gateway, commit, "not allowed");
  });
});

describe("a write without a certain result", () => {
  const timeOut = () => Promise.reject(new Error("timed out"));
  const deny = (fields = {}) => Promise.reject(Object.assign(accessDenied(), fields));

  /** Commits while each fault meets one attempt of the write. */
  async function commitThrough(faults: Table["intercept"][]) {
    const table = await createTable();
    const gateway = await table.startGateway();
    const commit = await prepare(gateway, ["in"], ["a"]);
    table.intercept = (action, send) => faults.shift()?.(action, send) ?? send();
    return { ...gateway, table, error: await commit().catch((reason) => reason) };
  }

  test.each<[string, Table["intercept"]]>([
    ["a lost request", timeOut],
    ["a lost response", (_, send) => send().then(timeOut)],
    ["a cancellation that the first attempt caused", (_, send) => send().then(send)],
  ])("commits once after %s", async (_, fault) => {
    const { broker, error } = await commitThrough([fault]);
    expect([error, broker.sentBodies, broker.queue.size, broker.problems]).toEqual([
      undefined,
      ["a"],
      0,
      [],
    ]);
  });

  test.each<[string, () => Promise<unknown>]>([
    ["a lost response", timeOut],
    ["the SDK's first attempt", () => deny({ $metadata: { attempts: 2 } })],
    ["a cancellation", () => deny({ name: "TransactionCanceledException" })],
  ])("closes the connection if a refusal follows %s", async (_, fail) => {
    const { table, broker, client, counters, error } = await commitThrough([
      (_, send) => send().then(fail),
      () => deny(),
    ]);
    expect(error).toMatchObject(failure("JMSException", "may or may not"));
    await client.closed;
    expect(counters).toMatchObject({ commitCount: 0, rollbackCount: 0, sentCount: 0 });
    expect(await table.countPending()).toBe(1);
    expect(broker.problemCodes).toContain("SEND_IN_DOUBT");
  });
});

describe("a message that an earlier commit consumed", () => {
  async function consumeOnce(table: Table) {
    const first = await table.startGateway();
    await (await prepare(first, ["in"], ["a"]))();
    const gateway = await table.startGateway();
    gateway.broker.headerOf = () => ({ timestamp: Date.now() });
    return gateway;
  }

  test("is deleted with a warning, even if SQS counts a first receive", async () => {
    const { broker, client } = await consumeOnce(await createTable());
    broker.enqueue(["in", "other"]);
    const consumer = await client.consume("inputs");
    const listTexts = () => consumer.received.map(({ text }) => text);
    await soon(listTexts).toContain("other");
    await soon(() => !broker.queue.has("in") || listTexts().includes("in")).toBe(true);
    expect([listTexts(), broker.problemCodes]).toEqual([["other"], ["INPUT_REPEATED"]]);
  });

  test("is still delivered from another queue", async () => {
    const gateway = await consumeOnce(await createTable());
    redeliver(gateway, "in");
    expect((await (await gateway.client.consume("others")).next()).text).toBe("in");
  });

  test("stays in its queue while the table cannot be read", async () => {
    const table = await createTable();
    const gateway = await consumeOnce(table);
    table.intercept = () => Promise.reject(new Error("timed out"));
    redeliver(gateway, "in");
    const consumer = await gateway.client.consume("inputs");
    await soon(() => gateway.broker.problemCodes).toContain("STORE_UNAVAILABLE");
    expect([consumer.received, gateway.broker.queue.size]).toEqual([[], 1]);
  });

  /** Two applications hold the message at once, and the other one commits first. */
  async function prepareRace(inputs: string[]) {
    const table = await createTable();
    const [winner, loser] = [await table.startGateway(), await table.startGateway()];
    const commit = await prepare(loser, inputs, ["second"]);
    await (await prepare(winner, ["in"], ["first"]))();
    return { ...loser, commit };
  }

  test("makes a second commit succeed without its sends", async () => {
    const { broker, commit } = await prepareRace(["in"]);
    await commit();
    expect([broker.sent, broker.queue.size]).toEqual([[], 0]);
    expect(broker.problemCodes).toEqual(["INPUT_REPEATED"]);
  });

  test("closes a connection that commits it with others, and only those return", {
    timeout: 60_000,
  }, async () => {
    const { broker, client, connect, commit } = await prepareRace(["in", "other"]);
    const startedAt = performance.now();
    await expect(commit()).rejects.toThrow("an earlier commit had consumed message in");
    await client.closed;
    const consumer = await (await connect()).consume("inputs");
    await consumer.next();
    // The gateway holds the inputs of every unanswered commit, because its write may be late.
    expect(performance.now() - startedAt).toBeGreaterThan(9_000);
    await soon(() => [...broker.queue.keys()]).toEqual(["other"]);
    expect([consumer.received.map(({ text }) => text), broker.sent]).toEqual([["other"], []]);
  });
});

describe("a gateway's sweep", () => {
  async function startAfterCrash(beforeStart: (gateway: Gateway) => void = () => {}) {
    const shift = useShiftedDate();
    const table = await createTable();
    const crashed = await table.startGateway();
    cutOff(crashed);
    await (await prepare(crashed, [], ["a", "b"]))();
    shift(20_000);
    const gateway = await table.startGateway();
    beforeStart(gateway);
    await gateway.service.broker.commitTable?.start();
    return gateway;
  }

  test("sends the outputs that another gateway left", async () => {
    const { broker } = await startAfterCrash();
    await soon(() => broker.sentBodies).toEqual(["a", "b"]);
  });

  test("reports and counts the commits that it cannot send", async () => {
    const { broker, service } = await startAfterCrash(cutOff);
    await soon(() => service.broker.commitTable?.sweeper.overdueCount).toBe(1);
    expect(broker.problemCodes).toEqual(["OUTPUTS_PENDING"]);
  });
});
