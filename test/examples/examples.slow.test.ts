// The demo tests run examples/two-regions, and the client tests run examples/graceful-shutdown.
// The package tests run examples/service, by following the tutorial.
import { cpSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PublishCommand, SubscribeCommand } from "@aws-sdk/client-sns";
import {
  CreateQueueCommand,
  GetQueueUrlCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { connect, type SpanMqMessage } from "../../client/index.ts";
import { type Clients, type LocalNetwork, startNetwork } from "../../local/index.ts";
import { createDirectory, runCli } from "../cli/run-cli.ts";
import { runInProcess } from "../cli/run-in-process.ts";
import { eventually } from "../support/eventually.ts";
import { runsReleaseTests } from "../support/release-only.ts";
import { unusedEndpoint } from "../support/unused-endpoint.ts";
import { startExample } from "./start-example.ts";

/** A project as `spanmq init` creates it. */
const project = createDirectory({ "package-lock.json": {} });

beforeAll(async () => {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  expect(await runInProcess(["init"], { cwd: project })).toMatchObject({ code: 0 });
});

test.for(globSync("examples/*/network.jsonc"))("%s has no warnings", async (file) => {
  const cwd = createDirectory({ "network.jsonc": readFileSync(file, "utf8") });
  expect(await runInProcess(["check", "--strict"], { cwd })).toMatchObject({ code: 0, stderr: "" });
});

// The package ships the examples without the source.
test.for(globSync("examples/**/*.{mjs,ts}", { exclude: ["**/node_modules", "**/cdk.out"] }))(
  "%s imports no source file",
  (file) => {
    expect(readFileSync(file, "utf8")).not.toMatch(/"(\.\.\/\.\.|spanmq\/.*\.ts")/);
  },
);

test("plain-sdk: a message crosses regions without the client", async () => {
  const network = await startForTest("examples/plain-sdk/network.jsonc");
  const env = network.environmentFor("us-east-1");
  expect(await startExample("plain-sdk/send.mjs", project, env).exitCode).toBe(0);
  const receiver = startExample("plain-sdk/receive.mjs", project, env);
  await eventually(receiver.output).toContain("user 7 signed in");
});

/** For an example that is only a network file. CI runs its features in other tests. */
const skip = !runsReleaseTests;

test("replicate-topic: a plain subscriber in eu receives messages published in us", {
  skip,
}, async () => {
  const network = await startForTest("examples/replicate-topic/network.jsonc");
  const [us, eu] = [network.clientsFor("us-east-1"), network.clientsFor("eu-west-1")];
  await subscribeInbox(eu, "spanmq-market-eu-t-prices");
  const TopicArn = "arn:aws:sns:us-east-1:000000000000:spanmq-market-us-t-prices";
  // Messages published before the link has subscribed are not replicated.
  await eventually(async () => {
    await us.sns.send(new PublishCommand({ TopicArn, Message: "1.08" }));
    return receiveBody(eu, "inbox");
  }).toBe("1.08");
});

test("three-regions: a message travels from us through eu to ap", { skip }, async () => {
  const { environmentFor } = await startForTest("examples/three-regions/network.jsonc");
  const network = "global";
  await using us = await connect({ network, broker: "us", env: environmentFor("us-east-1") });
  await using ap = await connect({ network, broker: "ap", env: environmentFor("ap-southeast-1") });
  const received: SpanMqMessage[] = [];
  await us.send("queue://jobs", "hello");
  await ap.consume("queue://jobs", (message) => received.push(message));
  await eventually(() => received).toMatchObject([{ text: "hello", brokerPath: ["us", "eu"] }]);
});

test("virtual-destinations: queue consumers in eu attract topic messages from us", async () => {
  const network = await startForTest("examples/virtual-destinations/network.jsonc");
  const env = network.environmentFor("us-east-1");
  const { output } = startExample("virtual-destinations/run.mjs", project, env);
  await eventually(output).toContain("include.test.bar.forward: hello");
  await eventually(output).toContain("Consumer.billing.VirtualTopic.Orders: order 1");
});

test("existing-resources: bridges carry a queue and a topic to another region", {
  skip,
}, async () => {
  const network = await startForTest("examples/existing-resources/network.jsonc");
  const [us, eu] = [network.clientsFor("us-east-1"), network.clientsFor("eu-west-1")];
  await subscribeInbox(eu, "events");
  const { QueueUrl } = await us.sqs.send(new GetQueueUrlCommand({ QueueName: "invoices" }));
  await us.sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "invoice 1" }));
  const TopicArn = "arn:aws:sns:us-east-1:000000000000:events";
  await us.sns.send(new PublishCommand({ TopicArn, Message: "event 1" }));
  await eventually(() => receiveBody(eu, "invoices")).toBe("invoice 1");
  await eventually(() => receiveBody(eu, "inbox")).toBe("event 1");
});

test("other-team: the app connects the function, and deploys no broker", async () => {
  const cwd = createDirectory({
    "network.jsonc": readFileSync("examples/other-team/network.jsonc", "utf8"),
    "billing.mjs": readFileSync("examples/other-team/billing.mjs", "utf8"),
    "package-lock.json": {},
  });
  const app = startExample("other-team/app.mjs", cwd, {
    CDK_OUTDIR: "cdk.out",
    CDK_CONTEXT_JSON: JSON.stringify({ "aws:cdk:bundling-stacks": [] }),
  });
  expect(await app.exitCode).toBe(0);
  expect(globSync("cdk.out/*.template.json", { cwd })).toEqual(["cdk.out/Billing.template.json"]);
  const template = readFileSync(join(cwd, "cdk.out/Billing.template.json"), "utf8");
  expect(template).toContain("AWS::Lambda::EventSourceMapping");
  expect(template).not.toContain("AWS::SQS::Queue");
});

test("gateway: the app starts the sidecar first, and grants the task the orders queues", async () => {
  cpSync("examples/gateway/Dockerfile", join(project, "Dockerfile"));
  const { context } = JSON.parse(readFileSync(join(project, "cdk.json"), "utf8"));
  const app = startExample("gateway/app.mjs", project, {
    CDK_OUTDIR: "cdk.out",
    CDK_CONTEXT_JSON: JSON.stringify({ ...context, "aws:cdk:bundling-stacks": [] }),
  });
  expect(await app.exitCode).toBe(0);
  const template = JSON.parse(readFileSync(join(project, "cdk.out/Shop.template.json"), "utf8"));
  const findProperties = (id: RegExp) =>
    template.Resources[Object.keys(template.Resources).find((key) => id.test(key)) ?? ""]
      .Properties;
  const [gateway, shop] = findProperties(/^Task[\dA-F]{8}$/).ContainerDefinitions;
  expect(shop.DependsOn).toEqual([
    { ContainerName: "gateway", Condition: "START" },
    { ContainerName: "ready", Condition: "SUCCESS" },
  ]);
  expect(gateway).not.toHaveProperty("HealthCheck");
  expect(gateway).not.toHaveProperty("PortMappings");
  const assets = readFileSync(join(project, "cdk.out/Shop.assets.json"), "utf8");
  expect(assets).toContain('"platform": "linux/amd64"');
  const policy = JSON.stringify(findProperties(/^TaskTaskRoleDefaultPolicy/));
  for (const name of ["sys-brain", "sys-control", "sys-ingress", "s-*", "q-orders"])
    expect(policy).toContain(`spanmq-orders-us-${name}`);

  // The command accepts the container's arguments, and gets as far as looking up the broker.
  const variables = gateway.Environment.map(({ Name, Value }: Record<string, string>) => [
    Name,
    Value,
  ]);
  const keys = { AWS_ACCESS_KEY_ID: "test", AWS_SECRET_ACCESS_KEY: "test" };
  const env = { ...keys, ...Object.fromEntries(variables) };
  expect(await runCli(["gateway", "--listen", "0", ...gateway.Command], { env })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(new URL(unusedEndpoint).hostname),
  });
});

test("lambda-consumer: the handler reports only the records that failed", async () => {
  vi.stubGlobal("console", { ...console, log() {}, error() {} });
  onTestFinished(() => void vi.unstubAllGlobals());
  const { handler } = await import(
    join(process.cwd(), "examples/lambda-consumer/handler/index.mjs")
  );
  const Records = [
    { messageId: "invalid", body: "{" },
    { messageId: "valid", body: '{"order":1}' },
  ];
  expect(await handler({ Records })).toEqual({
    batchItemFailures: [{ itemIdentifier: "invalid" }],
  });
});

/** Starts a network with the options of `spanmq local`, and stops it after the test. */
async function startForTest(file: string): Promise<LocalNetwork> {
  const network = await startNetwork(file, { standIns: true, subscriptionGraceSeconds: 0 });
  onTestFinished(() => network.stop());
  return network;
}

/** Subscribes a new queue named `inbox` to a topic in eu-west-1. */
async function subscribeInbox({ sqs, sns }: Clients, topicName: string): Promise<void> {
  await sqs.send(new CreateQueueCommand({ QueueName: "inbox" }));
  await sns.send(
    new SubscribeCommand({
      TopicArn: `arn:aws:sns:eu-west-1:000000000000:${topicName}`,
      Protocol: "sqs",
      Endpoint: "arn:aws:sqs:eu-west-1:000000000000:inbox",
      Attributes: { RawMessageDelivery: "true" },
    }),
  );
}

async function receiveBody({ sqs }: Clients, QueueName: string): Promise<string | undefined> {
  const { QueueUrl } = await sqs.send(new GetQueueUrlCommand({ QueueName }));
  const { Messages } = await sqs.send(new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 1 }));
  return Messages?.[0]?.Body;
}
