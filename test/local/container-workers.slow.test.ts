import { GetQueueUrlCommand, SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { countQueueMessages } from "../../aws/sqs/depths.ts";
import { type LocalNetwork, startNetwork } from "../../local/index.ts";
import { eventually } from "../support/eventually.ts";

const names = ["jobs", "long", "poison", "selected", "grouped", "ordered.fifo"];
let network: LocalNetwork;
let us: Awaited<ReturnType<LocalNetwork["connect"]>>;

beforeAll(async () => {
  const redeliveryPolicy = { maximumRedeliveries: 1, initialRedeliveryDelay: 0 };
  network = await startNetwork({
    network: "media-dev",
    bestEffortFifoQueues: ["ordered.fifo"],
    defaults: {
      queues: names,
      policy: { redeliveryPolicy },
      destinationPolicies: [{ destination: "queue://grouped", messageGroups: true }],
    },
    brokers: {
      us: { region: "us-east-1", queues: [{ name: "uploads", entry: true }] },
      eu: {
        region: "eu-west-1",
        consumers: names.map((destination) => ({ destination, worker: true })),
      },
    },
    links: ["us -> eu"],
  });
  expect(await network.waitForRouting(120_000)).toEqual([]);
  us = await network.connect("us");
});

afterAll(() => network?.stop());

function connectWorker() {
  return network.connect("eu", { onProblem() {} });
}

async function countAtEu(name: string): Promise<number> {
  const { sqs } = network.clientsFor("eu-west-1");
  const QueueName = `spanmq-media_dev-eu-q-${name}`;
  const { QueueUrl = "" } = await sqs.send(new GetQueueUrlCommand({ QueueName }));
  return countQueueMessages(sqs, QueueUrl);
}

test("jobs wait in the workers' queue while none runs, and status says so", async () => {
  await Promise.all(Array.from({ length: 20 }, (_, index) => us.send("jobs", `job ${index}`)));
  await eventually(() => countAtEu("jobs")).toBe(20);
  const env = network.environmentFor("eu-west-1");
  const admin = await connectAdmin({ network: "media-dev", broker: "eu", env });
  expect((await admin.status()).problems.map(({ message }) => message)).toContain(
    "queue://jobs holds 20 messages at eu, where it has no consumer.",
  );

  const worker = await connectWorker();
  const handled = new Set<string>();
  await worker.consume("jobs", ({ text }) => void handled.add(text));
  await eventually(() => handled.size).toBe(20);
  await worker.close();
  await us.send("jobs", "after the last worker");
  await eventually(() => countAtEu("jobs")).toBe(1);
});

test("a job survives more shutdowns than it has deliveries", async () => {
  await us.send("long", "film");
  for (let shutdown = 0; shutdown < 4; shutdown++) {
    const worker = await connectWorker();
    const started = Promise.withResolvers<void>();
    const runUntilAborted = ({ signal }: { signal: AbortSignal }) => {
      started.resolve();
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    };
    await worker.consume("long", runUntilAborted, { waitTimeSeconds: 1 });
    await started.promise;
    await worker.close({ timeout: 1_500 });
  }
  const handled: string[] = [];
  await (await connectWorker()).consume("long", ({ text }) => void handled.push(text));
  await eventually(() => handled).toEqual(["film"]);
});

test("the client still dead-letters a job at the redelivery limit", async () => {
  const worker = await connectWorker();
  const events: string[] = [];
  await worker.consume("ActiveMQ.DLQ", ({ text }) => void events.push(`dead ${text}`));
  await worker.consume("poison", ({ text }) => {
    events.push(text);
    throw new Error("bad job");
  });
  await us.send("poison", "job");
  await eventually(() => events).toEqual(["job", "job", "dead job"]);
});

test.for([
  ["selected", { selector: "size > 0" }],
  ["grouped", {}],
  ["ordered.fifo", { exclusive: true }],
] as const)("a worker with a private queue gets every job of %s", async ([name, options]) => {
  const send = (body: string) => us.send(name, body, { groupId: "g", properties: { size: 1 } });
  for (const body of "abc") await send(body);
  await eventually(() => countAtEu(name)).toBe(3);
  const worker = await connectWorker();
  const handled: string[] = [];
  await worker.consume(name, ({ text }) => void handled.push(text), options);
  await worker.ready();
  for (const body of "defghi") await send(body);
  await eventually(() => (name.endsWith(".fifo") ? handled : handled.toSorted()).join("")).toBe(
    "abcdefghi",
  );
});

test("entryUrl finds an entry queue, and stop closes the connections", async () => {
  expect(() => network.entryUrl("eu", "uploads")).toThrow("has no entry queue at broker eu");
  await expect(network.connect("uk")).rejects.toThrow("use one of us, eu");
  const handled: string[] = [];
  const consumer = await us.consume("uploads", ({ text }) => void handled.push(text));
  const input = { QueueUrl: network.entryUrl("us", "uploads"), MessageBody: "event" };
  await network.clientsFor("us-east-1").sqs.send(new SendMessageCommand(input));
  await eventually(() => handled).toEqual(["event"]);
  await network.stop();
  expect(consumer.health().state).toBe("closed");
});
