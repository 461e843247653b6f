import middy from "@middy/core";
import type { Context } from "aws-lambda";
import { expect, onTestFinished, test } from "vitest";
import { connectSource, connectTarget } from "../../bridge/providers/aws/spanmq.ts";
import { connect, type SpanMqError, workerMiddleware } from "../../client/index.ts";
import { createGateway } from "../../gateway/index.ts";
import { connectJms } from "../gateway/jms/jms-client.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { getAddresses, regions } from "./network.ts";

const large = "x".repeat(1_100_000);
const everything = {
  send: ["queue://>", "topic://>"],
  consume: ["queue://>", "topic://>"],
  commits: true,
};
const queues = ["jobs", "fast", "safe", "ledger.fifo"];

function describeNetwork(us: object[], eu: object[], broker: object = {}, rest: object = {}) {
  return prepareNetwork({
    defaults: { topics: ["news"] },
    brokers: {
      us: { region: regions.us, queues, destinationPolicies: us, ...broker },
      eu: { region: regions.eu, queues, destinationPolicies: eu, ...broker },
    },
    links: ["us <-> eu"],
    ...rest,
  });
}

const home = { destination: "queue://ledger.fifo", home: "us" };
const before = describeNetwork([home], [home], {}, { deployment: { fairTopics: false } });
const everywhere = [
  home,
  { destination: "queue://added.fifo", home: "eu" },
  { destination: "queue://fast", direct: true },
  { destination: "queue://jobs", redeliveryPolicy: { maximumRedeliveries: 0 } },
];
const after = describeNetwork(
  [
    ...everywhere,
    { destination: "queue://safe", standby: { broker: "eu", mode: "sync", onFailure: "fail" } },
  ],
  everywhere,
  { queues: [...queues, "added.fifo"], largeMessages: true },
);

/** `deploy` returns 70 seconds after the last stack. The role has its new grants by then. */
async function start() {
  const world = await startEnforcedAccount(before);
  const role = world.grant("app", everything);
  async function deploy(network = after): Promise<void> {
    const deployed = world.deploy(network);
    world.grant("app", everything);
    await deployed;
  }
  const countSends = (queue: RegExp) =>
    world.calls.filter(
      ({ caller, operation, input }) =>
        caller === role.token && operation.startsWith("SendMessage") && queue.test(input.QueueUrl),
    ).length;
  const listCodes = () => role.problems.map((problem) => (problem as SpanMqError).code);
  return { ...world, role, deploy, countSends, listCodes };
}

type Role = Awaited<ReturnType<typeof start>>["role"];
type Send = (queue: string, body: string) => Promise<unknown>;

async function openGateway(role: Role) {
  const gateway = await createGateway({ ...role.options, ...role.at(), port: 0 });
  const client = await connectJms(gateway.port);
  onTestFinished(() => client.close().then(gateway.close));
  return client;
}

const producers: Record<string, (role: Role) => Promise<Send>> = {
  async client(role) {
    const connection = await role.connect();
    onTestFinished(() => connection.close());
    return connection.send;
  },
  async "failover client"(role) {
    const connection = await connect({ ...role.options, brokers: [role.at()] });
    onTestFinished(() => connection.close());
    return connection.send;
  },
  async gateway(role) {
    const producer = await (await openGateway(role)).createProducer({});
    return (to, body) => producer.send({ to, body, durable: true });
  },
};

test.for(Object.keys(producers))(
  "a %s follows a deployment under traffic",
  async (kind, { skip }) => {
    keepInCiIf(kind === "client", skip);
    const { aws, role, deploy, countSends, listCodes } = await start();
    const send = (await producers[kind]?.(role)) as Send;
    const consumer = await role.connect();
    onTestFinished(() => consumer.close());
    const received: Record<string, string[]> = {};
    const collect = (queue: string) =>
      consumer.consume(queue, ({ text }) => {
        received[queue] = [...(received[queue] ?? []), text.slice(0, 10)];
      });
    const busy = ["fast", "safe", "ledger.fifo"];
    for (const queue of busy) await collect(queue);
    await consumer.ready();
    await expect(send("added.fifo", "early")).rejects.toBeDefined();
    await expect(send("safe", large)).rejects.toBeDefined();

    let isDeployed = false;
    const deployment = sleep(10_000)
      .then(() => deploy())
      .finally(() => {
        isDeployed = true;
      });
    const sent: string[] = [];
    while (!isDeployed) {
      const bodies = [`m${sent.length}`, `m${sent.length + 1}`];
      sent.push(...bodies);
      await Promise.all(bodies.flatMap((body) => busy.map((queue) => send(queue, body))));
      await sleep(2_000);
    }
    await deployment;

    await collect("added.fifo");
    await send("added.fifo", large);
    const counts = [countSends(/-q-fast$/), countSends(/journal/)];
    await send("fast", "direct");
    expect(countSends(/-q-fast$/)).toBe((counts[0] as number) + 1);
    await sleep(30_000);
    expect(received["ledger.fifo"]).toEqual(sent);
    expect(received.safe?.toSorted()).toEqual(sent.toSorted());
    expect(received.fast?.toSorted()).toEqual([...sent, "direct"].toSorted());
    expect(received["added.fifo"]).toEqual([large.slice(0, 10)]);
    expect(counts[1]).toBeGreaterThan(0);
    expect(listCodes()).toEqual([]);

    aws.fail(regions.eu, "error");
    await send("safe", "unprotected").catch(role.options.onProblem);
    expect(listCodes()).toContain("UNPROTECTED");
    aws.restore(regions.eu);
  },
);

test("an idle client follows fairTopics, and keeps the old path without a grant for direct", async () => {
  const world = await startEnforcedAccount(before);
  const role = world.grant("app", { send: ["queue://fast", "topic://news"] });
  // Like a real producer, the role has the grants of its own broker only.
  const { caller, statements = [] } = world.principals.get(role.token) ?? {};
  const own = statements.filter((each) => !JSON.stringify(each).includes(regions.eu));
  world.principals.set(role.token, { caller, statements: own } as never);
  const connection = await role.connect();
  onTestFinished(() => connection.close());
  await connection.send("fast", "before");
  await connection.publish("news", "before");
  await world.deploy(after);
  const consumer = await world.grant("consumer", everything).connect("eu");
  onTestFinished(() => consumer.close());
  const texts: string[] = [];
  await consumer.consume("fast", ({ text }) => void texts.push(text));
  await consumer.ready();

  await sleep(10_000);
  await connection.publish("news", "after");
  await connection.send("fast", "after");
  await sleep(10_000);
  expect(texts.toSorted()).toEqual(["after", "before"]);
  const publishes = world.calls.filter(
    ({ caller, operation }) => caller === role.token && operation === "Publish",
  );
  expect(publishes.map(({ input }) => "MessageGroupId" in input)).toEqual([false, true]);
  const message = expect.stringContaining("Deploy the application's grants");
  expect(role.problems).toMatchObject([{ code: "DIRECT_SEND_FAILED", message }]);
});

test("an idle gateway admits a new destination, and its consumer follows a new policy", async () => {
  const { role, deploy, grant } = await start();
  const client = await openGateway(role);
  const consumer = await client.createConsumer("jobs");
  await deploy();
  await (await client.createProducer("added.fifo")).send("a");

  await (await client.createProducer("jobs")).send({ body: "poison", durable: true });
  (await consumer.take(1)).delivery.modified({ delivery_failed: true });
  await sleep(30_000);
  const admin = await grant("operator", { operate: true }).connectAdmin();
  expect(await admin.listDeadLetters({ broker: "us" })).toMatchObject([
    { message: { text: "poison" } },
  ]);
  expect(consumer.bodies()).toEqual(["poison"]);
});

test("a warm Lambda handler sends receipts to a new standby", async () => {
  const { role, deploy, countSends } = await start();
  const addresses = getAddresses("us");
  const record = {
    messageId: "id",
    receiptHandle: "receipt",
    body: "a",
    attributes: { ApproximateReceiveCount: "1", SentTimestamp: String(Date.now()) },
    messageAttributes: {},
    eventSourceARN: addresses.queueArn(addresses.queue("safe")),
  };
  const handler = middy()
    .use(workerMiddleware({ ...role.options, ...role.at() }))
    .handler((event) => event.consume(() => {}));
  const context = { getRemainingTimeInMillis: () => 30_000 } as Context;
  const invoke = () => handler({ Records: [record] } as never, context);
  await invoke();
  await deploy();
  await invoke();
  expect([countSends(/journal/), role.problems]).toEqual([1, []]);
});

test("a consumer stays at a moved home and asks for a restart, and a bridge reconnects", async () => {
  const { role, deploy, listCodes, calls } = await start();
  const connection = await role.connect();
  onTestFinished(() => connection.close());
  await connection.consume("ledger.fifo", () => {});
  const failures: unknown[] = [];
  const source = await connectSource(
    { network: "shop", ...role.at(), destination: "queue://ledger.fifo" } as never,
    {
      connectTimeoutMs: 30_000,
      onAbandoned() {},
      reportFailure: (error: unknown) => failures.push(error),
    } as never,
  );
  const moved = { ...home, home: "eu" };
  await deploy(describeNetwork([moved], [moved], { removalPolicy: "destroy" }));
  expect(listCodes()).toContain("RESTART_NEEDED");
  expect(failures).toMatchObject([{ code: "RESTART_NEEDED" }]);
  await source.close();
  const isAtEu = ({ caller, region }: (typeof calls)[0]) =>
    caller === role.token && region === regions.eu;
  expect(calls.some(isAtEu)).toBe(false);

  await connection.consume("ledger.fifo", () => {});
  expect(calls.some(isAtEu)).toBe(true);
});

test("a bridge's target follows largeMessages", async () => {
  const { role, deploy } = await start();
  const options = { network: "shop", ...role.at(), destination: "queue://jobs" };
  const target = await connectTarget(options as never, {} as never);
  const send = () =>
    target.send([{ id: "1", properties: {}, body: { type: "text", text: large } } as never]);
  expect(await send()).toMatchObject([{ status: "rejected" }]);
  await deploy();
  expect(await send()).toMatchObject([{ status: "accepted" }]);
  await target.close();
});
