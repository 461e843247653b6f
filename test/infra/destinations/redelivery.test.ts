import { Duration } from "aws-cdk-lib";
import { Annotations, Match } from "aws-cdk-lib/assertions";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { expect, test } from "vitest";
import { evaluateRequest } from "../../../local/iam/policy.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { buildTestStack, usAccount } from "../../support/template/networks.ts";

const settings = { redeliveryPolicy: { maximumRedeliveries: 3 }, visibilityTimeoutSeconds: 45 };
const us = {
  region: "us-east-1",
  account: usAccount,
  queues: ["clients"],
  consumers: [
    { destination: "queue://plain" },
    { destination: "topic://news", clientID: "app", subscriptionName: "audit" },
  ],
  destinationPolicies: ["queue://>", "topic://>"].map((destination) => ({
    destination,
    ...settings,
  })),
};
const stack = buildTestStack({ network: "n", brokers: { us } }, "us");
const worker = new LambdaFunction(stack, "Worker", {
  runtime: Runtime.NODEJS_22_X,
  handler: "index.handler",
  code: Code.fromInline("exports.handler = () => {};"),
  timeout: Duration.seconds(10),
});
stack.queue("lambda").addConsumer(worker);
stack.queue("plain").configureForLambda(1);
const deadLetterQueue = { queue: stack.queue("clients").queue, maxReceiveCount: 9 };
stack.queue("own", { deadLetterQueue }).addConsumer(worker);
const template = resolveTemplate(stack);

function findQueue(prefix: string) {
  return template
    .ofType("AWS::SQS::Queue")
    .find(({ properties }) => properties.QueueName?.startsWith(`spanmq-n-us-${prefix}`))
    ?.properties;
}

test.each([
  ["q-clients", 45, undefined],
  ["q-plain", 45, 4],
  ["q-lambda", 60, 4],
  ["q-own", 60, 9],
  ["s-durable", 45, 4],
])("%s has visibility %i and receive limit %s", (name, seconds, limit) => {
  const { VisibilityTimeout, RedrivePolicy } = findQueue(name);
  expect([VisibilityTimeout, RedrivePolicy?.maxReceiveCount]).toEqual([seconds, limit]);
});

test.each(["q-lambda", "s-durable"])("dispatch consumes what SQS moves from %s", (name) => {
  const resource = findQueue(name).RedrivePolicy.deadLetterTargetArn;
  const role = "spanmq-n-us-dispatch";
  const caller = { role: `arn:aws:iam::${usAccount}:role/${role}` };
  const request = { caller, action: "sqs:ReceiveMessage", resource, owner: usAccount };
  expect(evaluateRequest(request, template.identityPolicy(role), [])).toBe("allowed");
  expect(
    template.named("AWS::Lambda::EventSourceMapping", "EventSourceArn", resource),
  ).toBeDefined();
});

test("addConsumer takes a batchSize, and warns if it is above 1 on a FIFO queue", () => {
  const input = { network: "n", bestEffortFifoQueues: [">"], brokers: { us } };
  const broker = buildTestStack(input, "us");
  const consumer = new LambdaFunction(broker, "Consumer", {
    runtime: Runtime.NODEJS_22_X,
    handler: "index.handler",
    code: Code.fromInline("exports.handler = () => {};"),
  });
  broker.queue("a").addConsumer(consumer, { batchSize: 3 });
  broker.queue("b.fifo").addConsumer(consumer);
  broker.queue("c.fifo").addConsumer(consumer, { batchSize: 5 });
  broker.queue("d.fifo").configureForLambda(1);
  const sizes = resolveTemplate(broker)
    .ofType("AWS::Lambda::EventSourceMapping")
    .filter(({ logicalId }) => logicalId.startsWith("Consumer"))
    .map(({ properties }) => properties.BatchSize);
  expect(sizes).toEqual([3, 1, 5]);
  const warnings = Annotations.fromStack(broker).findWarning("*", Match.stringLikeRegexp("batch"));
  expect(warnings.map(({ entry }) => String(entry.data).slice(0, 12))).toEqual([
    "queue c.fifo",
    "queue d.fifo",
  ]);
});
