import { CfnResource } from "aws-cdk-lib";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { expect, onTestFinished, test, vi } from "vitest";
import { createErrorObserver } from "../../../functions/telemetry/health.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { buildTestStack, usAccount } from "../../support/template/networks.ts";

const shared = (deadLetterQueue: string) => ({ sharedDeadLetterStrategy: { deadLetterQueue } });
const destinationPolicies = [
  { destination: "queue://pay", deadLetterStrategy: shared("failed") },
  { destination: "queue://own.>", deadLetterStrategy: { individualDeadLetterStrategy: {} } },
  {
    destination: "queue://lossy",
    deadLetterStrategy: { discarding: {} },
    redeliveryPolicy: { maximumRedeliveries: 5 },
  },
];

function aBroker(rest: object, policies: object[] = destinationPolicies) {
  const us = { region: "us-east-1", account: usAccount, destinationPolicies: policies };
  const deployment = { alarmTopic: "on-call", dashboard: true };
  return buildTestStack({ network: "n", deployment, brokers: { us }, ...rest } as never, "us");
}

const us = aBroker({});
const deadLetterQueue = { queue: new Queue(us, "Mine", { queueName: "mine" }), maxReceiveCount: 5 };
for (const name of ["a", "b"]) us.queue(name, { deadLetterQueue });
const template = resolveTemplate(us);
const alarms = template
  .ofType("AWS::CloudWatch::Alarm")
  .filter(({ logicalId }) => logicalId.startsWith("SpanMQErrors"))
  .map(({ properties }) => properties);
const defaultQueue = us.metricQueueDepth("ActiveMQ.DLQ").dimensions?.QueueName;

test("notifies the topic of each shared or own dead-letter queue that holds a message", () => {
  expect(alarms.slice(1)).toMatchObject(
    [defaultQueue, "spanmq-n-us-q-failed", "mine"].map((Value) => ({
      MetricName: "ApproximateNumberOfMessagesVisible",
      Dimensions: [{ Name: "QueueName", Value }],
      Threshold: 1,
      AlarmActions: [expect.stringMatching(/:on-call$/)],
    })),
  );
});

test("the StatusErrors alarm watches the metric that the broker publishes", () => {
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "false");
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  createErrorObserver({ log() {} } as never, { network: "n", broker: "us" })(["a", "b"]);
  const line = JSON.parse(String(write.mock.calls[0]?.[0]));
  const [{ Namespace, MetricName, Dimensions, AlarmActions }] = alarms;
  expect(line[MetricName]).toBe(2);
  expect(line._aws.CloudWatchMetrics[0].Namespace).toBe(Namespace);
  expect(Dimensions).toEqual(
    line._aws.CloudWatchMetrics[0].Dimensions.at(-1)
      .toSorted()
      .map((Name: string) => ({ Name, Value: line[Name] })),
  );
  expect(AlarmActions).toHaveLength(1);
});

test("the dashboard shows the shared dead-letter queues", () => {
  const body = template.ofType("AWS::CloudWatch::Dashboard")[0]?.properties.DashboardBody;
  expect(body).toMatch(new RegExp(`Dead letters.*${defaultQueue}.*spanmq-n-us-q-failed`));
});

test("metricFailedMessages follows the dead-letter strategy", () => {
  const getQueue = (destination?: string) =>
    us.metricFailedMessages(destination ? { destination } : {}).dimensions?.QueueName;
  expect([getQueue(), getQueue("topic://news"), getQueue("pay"), getQueue("own.a")]).toEqual([
    defaultQueue,
    defaultQueue,
    "spanmq-n-us-q-failed",
    us.metricQueueDepth("ActiveMQ.DLQ.Queue.own.a").dimensions?.QueueName,
  ]);
  for (const destination of ["lossy", "own.>"])
    expect(() => getQueue(destination)).toThrow("does not keep its dead letters in one queue");
  const renamed = aBroker({ defaults: { policy: { deadLetterStrategy: shared("dead") } } }, []);
  expect(renamed.metricFailedMessages().dimensions).toEqual({ QueueName: "spanmq-n-us-q-dead" });
});

test("adds no alarm if alarmOnErrors is off", () => {
  const quiet = aBroker({ deployment: { alarmTopic: "on-call", alarmOnErrors: false } });
  const paths = quiet.node
    .findAll()
    .filter(CfnResource.isCfnResource)
    .map(({ node }) => node.path);
  expect(paths.filter((path) => path.includes("SpanMQErrors"))).toEqual([]);
  for (const stack of [quiet, us]) expect(listAnnotations(stack, "info")).toEqual([]);
});
