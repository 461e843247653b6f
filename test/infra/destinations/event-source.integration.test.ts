import { Duration, Stack } from "aws-cdk-lib";
import { Annotations, Match } from "aws-cdk-lib/assertions";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { expect, test } from "vitest";
import type { DeclaredConsumer } from "../../../core/config/declared-consumer.ts";
import { Broker, BrokerStack, readNetwork } from "../../../infra/index.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { anApp, usAccount } from "../../support/template/networks.ts";

const env = { region: "us-east-1", account: usAccount };
const consumers = [
  { destination: "listed" },
  { destination: "topic://news", clientID: "app", subscriptionName: "audit" },
];
const network = readNetwork({
  network: "n",
  bestEffortFifoQueues: ["rows.fifo"],
  defaults: {
    destinationPolicies: [
      { destination: "queue://off", redeliveryPolicy: { maximumRedeliveries: 1 } },
    ],
  },
  brokers: { us: { ...env, queues: ["rows", "off", "rows.fifo"], consumers } },
});
const largest = { batchSize: 10_000, maxBatchingWindow: Duration.minutes(5) };
const short = { maxBatchingWindow: Duration.seconds(1) };

function aFunction(stack: Stack) {
  return new LambdaFunction(stack, "Worker", {
    runtime: Runtime.NODEJS_26_X,
    handler: "index.handler",
    code: Code.fromInline("exports.handler = () => {};"),
    timeout: Duration.seconds(10),
  });
}

function importBroker() {
  const stack = new Stack(anApp(), "Shop", { env });
  const broker = Broker.fromNetwork(stack, "Us", { network, broker: "us" });
  return { stack, broker, worker: aFunction(stack) };
}

function listMappings(stack: Stack) {
  return resolveTemplate(stack)
    .ofType("AWS::Lambda::EventSourceMapping")
    .filter(({ logicalId }) => logicalId.startsWith("Worker"))
    .map(({ properties }) => properties);
}

function listDisabledWarnings(stack: Stack) {
  return Annotations.fromStack(stack)
    .findWarning("*", Match.stringLikeRegexp("is disabled"))
    .map(({ entry }) => String(entry.data).split(": ")[0])
    .sort();
}

const us = new BrokerStack(anApp(), "Us", { network, broker: "us" });
const ownWorker = aFunction(us);
us.queue("rows").addConsumer(ownWorker, { ...largest, enabled: true });
us.queue("off").addConsumer(ownWorker, { enabled: false });
us.queue("listed").addConsumer(ownWorker, { enabled: false });
us.durableSubscription("app:audit").addConsumer(ownWorker, { ...short, enabled: false });

test("passes the options to Lambda, and adds the window to the visibility timeout", () => {
  const mappings = listMappings(us);
  expect(mappings).toMatchObject([
    { BatchSize: 10_000, MaximumBatchingWindowInSeconds: 300, Enabled: true },
    { Enabled: false },
    { Enabled: false },
    { MaximumBatchingWindowInSeconds: 1, Enabled: false },
  ]);
  const queues = resolveTemplate(us)
    .ofType("AWS::SQS::Queue")
    .map(({ properties }) => properties);
  const timeouts = mappings.map(
    ({ EventSourceArn }) =>
      queues.find(({ QueueName }) => EventSourceArn.endsWith(QueueName)).VisibilityTimeout,
  );
  expect(timeouts).toEqual([360, 60, 60, 80]);
});

test("declares a function as disabled, and keeps its redelivery limit", () => {
  const config = JSON.parse(
    resolveTemplate(us).ofType("Custom::SpanMQBroker")[0]?.properties.slice,
  );
  expect(
    config.consumers
      .map((each: DeclaredConsumer) => `${each.destination} ${each.disabled ? "off" : "on"}`)
      .sort(),
  ).toEqual([
    "queue://listed off",
    "queue://listed on",
    "queue://off off",
    "queue://rows on",
    "topic://news off",
  ]);
  expect(us.queue("off").resource.node.tryFindChild("Exhausted")).toBeDefined();
  expect(listDisabledWarnings(us)).toEqual(["queue listed", "subscription app:audit"]);
});

test("an imported broker takes the same options", () => {
  const { stack, broker, worker } = importBroker();
  const sources = [
    broker.queue("off"),
    broker.queue("listed"),
    broker.durableSubscription("app:audit"),
  ];
  for (const source of sources)
    source.addConsumer(worker, { ...short, batchSize: 11, enabled: false });
  expect(listMappings(stack)).toMatchObject(
    sources.map(() => ({ BatchSize: 11, MaximumBatchingWindowInSeconds: 1, Enabled: false })),
  );
  expect(listDisabledWarnings(stack)).toEqual(["queue listed", "subscription app:audit"]);
});

test.for<[string, string, object]>([
  ["rows", "batchSize 11 needs a maxBatchingWindow", { batchSize: 11 }],
  ["rows", "from 1 to 10000", { ...short, batchSize: 10_001 }],
  ["rows", "must be a fixed Duration", { batchSize: 11, maxBatchingWindow: 5 }],
  ["rows", 'run for 310: set "visibilityTimeoutSeconds": 360', largest],
  ["rows.fifo", "batchSize 11 must be a whole number from 1 to 10", { batchSize: 11 }],
  ["rows", "must be a fixed Duration", { maxBatchingWindow: 5 }],
  ["rows", "whole seconds", { maxBatchingWindow: Duration.millis(500) }],
  ["rows", "must be true or false", { enabled: "false" }],
  ["rows", "run for 310", { maxBatchingWindow: Duration.minutes(5) }],
  ["rows.fifo", "addConsumer has no batching window for a FIFO queue", short],
])("%s refuses options with: %s", ([name, says, options]) => {
  const { broker, worker } = importBroker();
  expect(() => broker.queue(name).addConsumer(worker, options)).toThrow(says);
});
