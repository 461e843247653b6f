import { spawn } from "node:child_process";
import { once } from "node:events";
import { GetQueueAttributesCommand } from "@aws-sdk/client-sqs";
import { afterAll, expect, type TestContext, test } from "vitest";
import { connect, type FailoverError } from "../../../client/index.ts";
import { longWait, pace } from "../../support/eventually.ts";
import { waitForIdleNetwork } from "../../support/idle-network.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { numbered } from "../fake-broker.ts";
import { useEmulatedNetwork } from "../test-network.ts";
import { startRegionProxy } from "./region-proxy.ts";

// The brokers' functions keep a reference to Date.now, so it is replaced before they load.
const realNow = Date.now;
let clockOffsetMs = 0;
Date.now = () => realNow() + clockOffsetMs;
afterAll(() => {
  Date.now = realNow;
});

const settings = {
  subscriptionGrace: 0,
  queues: ["orders", "replayed", "stuck", "graceful", "killed"],
  topics: ["prices"],
  destinationPolicies: [
    { destination: "queue://>", replayWhenNoConsumers: true },
    { destination: "queue://stuck", replayWhenNoConsumers: false },
  ],
};
const { env, connectTo, clients, running } = useEmulatedNetwork(
  {
    network: "test",
    brokers: {
      us: {
        ...settings,
        region: "us-east-1",
        networkConnectors: [{ name: "us-eu", to: "eu", duplex: true }],
      },
      eu: { ...settings, region: "eu-west-1" },
    },
  },
  [],
);
const bodies = numbered(5);

test.concurrent("producers, consumers and subscribers move to us and back to eu", async (context) => {
  const { connection, eu, problems } = await connectThroughProxy(context);
  const received = new Set<string>();
  await connection.consume("orders", ({ text }) => received.add(`queue ${text}`));
  await connection.subscribe("prices", ({ text }) => received.add(`topic ${text}`));
  const durable = await connection.subscribeDurable("prices", "audit", ({ text }) =>
    received.add(`durable ${text}`),
  );

  for (const [change, broker] of [
    [eu.fail, "us"],
    [eu.recover, "eu"],
  ] as const) {
    change();
    await connection.publish("prices", "during the move");
    await eventually(context, () => connection.broker).toBe(broker);
    await connection.ready();
    await eventually(
      context,
      () => problems.filter(({ code }) => code === "BACKLOG_LEFT_BEHIND").length,
    ).toBe(broker === "us" ? 1 : 2);
    await connection.send("orders", broker);
    await connection.publish("prices", broker);
    await eventually(context, () => [...received]).toEqual(
      expect.arrayContaining([`queue ${broker}`, `topic ${broker}`, `durable ${broker}`]),
    );
  }
  expect(problems).toContainEqual(expect.objectContaining({ code: "SEND_IN_DOUBT", broker: "eu" }));

  await durable.close();
  await connection.unsubscribe("audit");
  for (const broker of ["eu", "us"]) {
    const direct = await connectTo(broker, [], "app");
    await expect(direct.unsubscribe("audit")).rejects.toMatchObject({
      code: "SUBSCRIPTION_NOT_FOUND",
    });
  }
});

test.concurrent("after a consumer moves, its backlog follows only with replayWhenNoConsumers", async (context) => {
  const { connection, eu, problems } = await connectThroughProxy(context, { startsDown: true });
  const received = { replayed: [] as string[], stuck: [] as string[] };
  const slowWork = new AbortController();
  const finished = once(slowWork.signal, "abort");
  context.onTestFinished(() => slowWork.abort());
  for (const [queue, texts] of Object.entries(received))
    await connection.consume(queue, ({ text }) => finished.then(() => texts.push(text)), {
      concurrency: 1,
    });
  await connection.ready();
  await Promise.all(Object.keys(received).map((queue) => buildBacklog(context, queue, "eu", "us")));

  eu.recover();
  for (const queue of Object.keys(received)) {
    await eventually(context, () =>
      problems.find(({ destination }) => destination === `queue://${queue}`),
    ).toMatchObject({ code: "BACKLOG_LEFT_BEHIND", broker: "us", messageCount: 5 });
  }
  slowWork.abort();
  await eventually(context, () => received.replayed.toSorted()).toEqual(bodies);
  expect(received.stuck).toHaveLength(1);
});

test.concurrent("on SIGTERM a worker finishes its message, and another region consumes the rest", async (context) => {
  const worker = await startBusyWorker(context, "graceful");
  expect(await worker.kill("SIGTERM")).toEqual([0, null]);
  const received = [...worker.output().matchAll(/finished (\w+)/g)].map(([, text]) => text);
  expect(received).toHaveLength(1);
  await using us = await connectTo("us");
  await us.consume("graceful", ({ text }) => received.push(text));
  await eventually(context, () => received.toSorted()).toEqual(bodies);
});

// This test comes last, because it moves the network's clock past the three-minute lease.
test.runIf(runsReleaseTests)(
  "after kill -9, another region consumes every message once the lease expires",
  async (context) => {
    const worker = await startBusyWorker(context, "killed");
    expect(await worker.kill("SIGKILL")).toEqual([null, "SIGKILL"]);
    // A broker counts a gap in its ticks as its own downtime, and would extend the lease.
    for (let minute = 0; minute < 3; minute += 1) {
      clockOffsetMs += 61_000;
      await Promise.all(["eu", "us"].map((broker) => running().tickNow(broker)));
      await waitForIdleNetwork(running(), /-sys-control/);
    }
    const received: string[] = [];
    await using us = await connectTo("us");
    await us.consume("killed", ({ text }) => received.push(text));
    await eventually(context, () => received.toSorted()).toEqual(bodies);
  },
);

/** Opens a connection that prefers eu, which it reaches through a proxy. */
async function connectThroughProxy(context: TestContext, { startsDown = false } = {}) {
  const eu = await startRegionProxy(context, env("eu"));
  if (startsDown) eu.fail();
  const problems: FailoverError[] = [];
  const connection = await connect({
    network: "test",
    brokers: [
      { broker: "eu", env: eu.env },
      { broker: "us", env: env("us") },
    ],
    clientID: "app",
    healthCheckIntervalMs: 1_000,
    failbackDelayMs: 0,
    onProblem: (problem) => problems.push(problem as FailoverError),
  });
  context.onTestFinished(() => connection.close());
  return { connection, eu, problems };
}

/** Sends five messages, and waits until a busy consumer holds one and four wait at its broker. */
async function buildBacklog(
  context: TestContext,
  queue: string,
  from: string,
  to: string,
): Promise<void> {
  await using producer = await connectTo(from);
  await Promise.all(bodies.map((body) => producer.send(queue, body)));
  const command = new GetQueueAttributesCommand({
    QueueUrl: `${running().endpoints.sqs}/000000000000/spanmq-test-${to}-q-${queue}`,
    AttributeNames: ["All"],
  });
  await eventually(
    context,
    async () => (await clients(to).sqs.send(command)).Attributes,
  ).toMatchObject({
    ApproximateNumberOfMessages: "4",
    ApproximateNumberOfMessagesNotVisible: "1",
  });
}

async function startBusyWorker(context: TestContext, queue: string) {
  const child = spawn(process.execPath, ["test/client/failover-worker.entry.ts", queue], {
    env: { ...env("eu"), AWS_EC2_METADATA_DISABLED: "true" },
  });
  context.onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "close");
  const chunks: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => chunks.push(String(chunk)));
  const output = () => chunks.join("");
  await eventually(context, output).toMatch(/^ready$/m);
  await buildBacklog(context, queue, "us", "eu");
  await eventually(context, output).toContain("started");

  function kill(signal: NodeJS.Signals): Promise<unknown[]> {
    child.kill(signal);
    return exited;
  }

  return { output, kill };
}

/** Concurrent tests must poll with their own `expect`. */
function eventually<T>(context: TestContext, read: () => T) {
  return context.expect.poll(pace(read), longWait);
}
