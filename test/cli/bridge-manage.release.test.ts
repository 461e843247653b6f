import { CreateQueueCommand, SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { type AdminClient, connectAdmin, connectBridgeFunction } from "../../admin/index.ts";
import { type Client, connect, type SpanMqMessage } from "../../client/index.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { receiveBodies } from "../../local/demo/plain-sdk.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { deleteQueueAndFreeName } from "../support/delete-queue.ts";
import { eventually } from "../support/eventually.ts";
import { createSession, getRole } from "../support/iam/recorder.ts";
import { operatorsRoleArn } from "../support/iam/roles.ts";
import { subscriberQueues, waitForIdleNetwork } from "../support/idle-network.ts";
import { createDirectory, runCli } from "./run-cli.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const regions = { us: "us-east-1", eu: "eu-west-1" };
const configuration: NetworkInput = {
  network: "net",
  bestEffortFifoQueues: ["steps.fifo"],
  deployment: { operatorsRoleArn },
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
  jmsBridges: [
    {
      name: "plain",
      source: plain("in"),
      target: plain("out"),
      selector: "size = 'large'",
      unmatched: plain("rest"),
      maxRetries: 1,
    },
    { name: "large", source: at("us", "orders"), target: at("us", "large"), selector: "size > 5" },
    { name: "ordered", source: at("us", "topic://steps.fifo"), target: at("eu", "steps.fifo") },
    { name: "mirror", source: at("us", "topic://news"), target: at("eu", "topic://news") },
    { name: "rename", source: at("us", "topic://a"), target: at("eu", "topic://b") },
    { name: "back", source: at("eu", "topic://b"), target: at("eu", "topic://a") },
    { name: "move", source: at("us", "jobs"), target: at("eu", "jobs") },
  ].map((bridge) => ({
    ...bridge,
    qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
    maxBatchSize: 10,
    maxBatchTime: 1,
    failureRetryInterval: 1,
  })),
};
const cwd = createDirectory({ "network.jsonc": configuration });

let network: LocalNetwork;
let admin: AdminClient;
beforeAll(async () => {
  network = await startNetwork(configuration, { standIns: true, subscriptionGraceSeconds: 0 });
  expect(await network.waitForRouting(120_000)).toEqual([]);
  admin = await connectAdmin(getOptions("us"));
});
afterAll(() => network?.stop());

test("stops a bridge, reports its failure and starts it again", async () => {
  const { sqs } = network.clientsFor(regions.us);
  const bridge = await admin.getBridge("plain");
  expect(JSON.parse((await run("stop", "plain", "--json")).stdout)).toMatchObject({
    state: "stopped",
  });
  for (const size of ["large", "small"]) {
    const MessageAttributes = { size: { DataType: "String", StringValue: size } };
    await sqs.send(
      new SendMessageCommand({ QueueUrl: getUrl("in"), MessageBody: size, MessageAttributes }),
    );
  }
  expect((await run("list")).stdout).toMatch(/^plain +us +stopped +2 +0 +0$.*^back +eu +running/ms);

  await deleteQueueAndFreeName(sqs, getUrl("out"));
  await bridge.start();
  await eventually(bridge.status).toMatchObject({
    state: "failed",
    lastError: expect.stringMatching(/exist/i),
  });

  await sqs.send(new CreateQueueCommand({ QueueName: "out" }));
  expect((await run("start", "--function", "spanmq-net-us-bridge-plain")).stdout).toMatch(
    /^Bridge plain is running/,
  );
  expect(await receiveBodies(sqs, getUrl("out"), 1, 60_000)).toEqual(["large"]);
  expect(await receiveBodies(sqs, getUrl("rest"), 1, 60_000)).toEqual(["small"]);
  await eventually(bridge.status).toMatchObject({
    counters: { messageCount: 1, unmatchedCount: 1 },
  });
});

test("explains an unknown bridge", async () => {
  expect(await run("pause", "plian")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("found large, mirror, move, ordered, plain,"),
  });
  await expect(admin.getBridge("bakc")).rejects.toMatchObject({ code: "BRIDGE_NOT_FOUND" });
  const missing = await connectBridgeFunction({
    ...getOptions("us"),
    functionName: "spanmq-net-us-bridge-missing",
  });
  await expect(missing.status()).rejects.toMatchObject({ code: "BRIDGE_NOT_FOUND" });
});

test("leaves unmatched messages to the other consumers of a broker's queue", async () => {
  const us = await open("us");
  for (const size of [1, 9]) await us.send("orders", String(size), { properties: { size } });
  const { sqs } = network.clientsFor(regions.us);
  expect(await receiveBodies(sqs, getUrl("spanmq-net-us-q-large"), 1, 60_000)).toEqual(["9"]);
  expect(await receiveBodies(sqs, getUrl("spanmq-net-us-q-orders"), 1, 60_000)).toEqual(["1"]);
});

test("keeps the group and order between FIFO ends", async () => {
  const [us, eu] = [await open("us"), await open("eu")];
  const received: string[] = [];
  await eu.consume("steps.fifo", ({ groupId, text }) => received.push(`${groupId}${text}`));
  for (const text of "123456") await us.publish("steps.fifo", text, { groupId: "g" });
  await eventually(() => received.join()).toBe("g1,g2,g3,g4,g5,g6");
});

test("a link does not return a queue message to its bridge", async () => {
  const us = await open("us");
  await us.send("jobs", "job");
  const { sqs } = network.clientsFor(regions.eu);
  expect(await receiveBodies(sqs, getUrl("spanmq-net-eu-q-jobs"), 1, 60_000)).toEqual(["job"]);
});

test("cycles of bridges and links deliver once, and a resend delivers again", async () => {
  const [us, eu] = [await open("us"), await open("eu")];
  const inboxes = await Promise.all([
    subscribe(us, "news"),
    subscribe(eu, "news"),
    subscribe(us, "a"),
  ]);
  const readCounters = async (name: string) =>
    (await (await admin.getBridge(name)).status()).counters;
  const back = await admin.getBridge("back");
  await us.publish("news", "first");
  await us.publish("a", "round");
  await eventually(() => readCounters("mirror")).toMatchObject({ messageCount: 1 });
  await eventually(back.status).toMatchObject({ counters: { messageCount: 1 } });
  await eu.publish("news", "second");
  await eventually(() => readCounters("mirror")).toMatchObject({ echoCount: 1 });
  await us.publish("news", "first", { properties: inboxes[1][0]?.properties ?? {} });
  await eventually(() => readCounters("mirror")).toMatchObject({ messageCount: 2 });
  const news = ["first", "first", "second"];
  await waitForIdleNetwork(network, subscriberQueues);
  expect(inboxes.map((inbox) => inbox.map(({ text }) => text).toSorted())).toEqual([
    news,
    news,
    ["round"],
  ]);
  expect(network.failures()).toEqual([]);
});

function plain(name: string) {
  return { arn: `arn:aws:sqs:us-east-1:123456789012:${name}` };
}

function at(broker: string, destination: string) {
  return { broker, destination };
}

function getUrl(name: string): string {
  return `${network.endpoints.sqs}/000000000000/${name}`;
}

function getOptions(broker: keyof typeof regions) {
  const session = createSession(getRole(operatorsRoleArn));
  return {
    network: "net",
    broker,
    env: { ...network.environmentFor(regions[broker]), ...session },
  };
}

function run(...args: string[]) {
  return runCli(["bridge", ...args], { cwd, env: getOptions("us").env as Record<string, string> });
}

async function open(broker: keyof typeof regions): Promise<Client> {
  const connection = await connect(getOptions(broker));
  onTestFinished(() => connection.close());
  return connection;
}

async function subscribe(connection: Client, topic: string): Promise<SpanMqMessage[]> {
  const received: SpanMqMessage[] = [];
  await connection.subscribe(topic, (message) => received.push(message));
  await connection.ready();
  return received;
}
