import { CfnWaitConditionHandle, Duration, Stack } from "aws-cdk-lib";
import { Template } from "aws-cdk-lib/assertions";
import { Code } from "aws-cdk-lib/aws-lambda";
import { describe, expect, test } from "vitest";
import { Broker, BrokerStack, readNetwork, SpanMqFunction } from "../../../infra/index.ts";
import { evaluateAlarm, type Series } from "../../support/template/alarms.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { anApp, euAccount, usAccount } from "../../support/template/networks.ts";
import type { Input } from "../../support/virtual-aws/tables.ts";

const env = { region: "us-east-1", account: usAccount };
const unlimited = { maximumRedeliveries: -1 };
const us = {
  ...env,
  queues: ["imported", { name: "existing", arn: `arn:aws:sqs:us-east-1:${usAccount}:legacy` }],
  consumers: [
    {
      destination: "topic://news",
      clientID: "app",
      subscriptionName: "mail",
      countsFailures: false,
    },
  ],
  destinationPolicies: [
    { destination: "queue://unlimited", redeliveryPolicy: unlimited },
    { destination: "queue://days", redeliveryPolicy: { initialRedeliveryDelay: 36_000_000 } },
    { destination: "queue://imported", visibilityTimeoutSeconds: 1_200 },
  ],
};

function addFunction(stack: Stack, id: string, seconds = 30) {
  const code = Code.fromInline("exports.handler = () => {};");
  return new SpanMqFunction(stack, id, {
    handler: "index.handler",
    code,
    timeout: Duration.seconds(seconds),
  });
}

function createBroker(deployment: object = { alarmTopic: "on-call" }, options = {}, broker = us) {
  const network = readNetwork({ network: "n", deployment, brokers: { us: broker } });
  return { network, stack: new BrokerStack(anApp(), "Us", { network, broker: "us", ...options }) };
}

/** Returns the alarms by the end of their queue's name. */
function listAlarms(stack: Stack): [string, Input][] {
  return Object.entries(Template.fromStack(stack).findResources("AWS::CloudWatch::Alarm"))
    .filter(([id]) => id.includes("Stalled"))
    .map(([, { Properties }]) => {
      const { Dimensions } = Properties.Metrics[1].MetricStat.Metric;
      return [Dimensions[0].Value.replace(/^spanmq-n-us-(q-)?|-app-mail.*/g, ""), Properties];
    });
}

const listMinutes = (stack: Stack) =>
  listAlarms(stack).map(([queue, { EvaluationPeriods }]) => `${queue} ${EvaluationPeriods}`);

describe("with an alarmTopic", () => {
  const foreign = { name: "foreign", arn: `arn:aws:sqs:us-east-1:${euAccount}:theirs` };
  const { network, stack } = createBroker(
    undefined,
    {},
    { ...us, queues: [...us.queues, foreign] },
  );
  const other = new Stack(stack.node.root as never, "Other", { env });
  const quick = addFunction(stack, "Quick");
  const slow = addFunction(other, "Slow", 600);
  for (const name of ["default", "unlimited", "days", "shared", "existing", "foreign"])
    stack.queue(name).addConsumer(quick);
  stack.queue("shared").addConsumer(slow);
  stack.queue("hidden", { visibilityTimeout: Duration.hours(2) }).configureForLambda(30);
  stack.queue("unread");
  stack.durableSubscription("app:mail").addConsumer(slow);
  const imported = Broker.fromNetwork(other, "Us", { network, broker: "us" });
  imported.queue("imported").addConsumer(addFunction(other, "Imported"));
  const alarm = new Map(listAlarms(stack)).get("unlimited");

  test("each queue with a function has one alarm, which waits for the longest normal delay", () => {
    expect(listMinutes(stack)).toEqual([
      "default 14",
      "unlimited 5",
      "days 1440",
      "shared 60",
      "legacy 14",
      "hidden 120",
    ]);
    expect(listMinutes(other)).toEqual(["s-durable 60", "imported 20"]);
    const actions = [`arn:aws:sns:us-east-1:${usAccount}:on-call`];
    expect(alarm).toMatchObject({ AlarmActions: actions, OKActions: actions });
  });

  const none = undefined;
  test.for<[string, Series, Series, boolean]>([
    ["two messages are postponed or throttled", [2, 2, 2, 2, 2], [0, 0, 0, 0, 0], true],
    ["SQS reports no deletes at all", [2, 2, 2, 2, 2], [], true],
    ["the latest minute is not published yet", [9, 9, 9, 9, 9, none], [0, 0, 0, 0, 0], true],
    ["the stall is a minute too short", [0, 2, 2, 2, 2], [0, 0, 0, 0, 0], false],
    ["one message is postponed", [1, 1, 1, 1, 1], [0, 0, 0, 0, 0], false],
    ["a busy queue finishes one message", [90, 90, 90, 90, 90], [0, 0, 1, 0, 0], false],
    ["the queue is idle, and has no metrics", [none, none, none, none, none], [], false],
  ])("if %s: in flight %j, deleted %j, alarm %s", ([, inFlight, deleted, isOn]) => {
    const read = (name: string) => (name === "NumberOfMessagesDeleted" ? deleted : inFlight);
    expect(evaluateAlarm(alarm, read).at(-1)).toBe(isOn);
  });
});

test("the stack's alarmAfterSeconds overrides the file's", () => {
  const { stack } = createBroker(undefined, { alarmAfterSeconds: 3_000 });
  const fn = addFunction(stack, "Bill");
  stack.queue("default").addConsumer(fn);
  stack.durableSubscription("app:mail").addConsumer(fn);
  expect(listMinutes(stack)).toEqual(["default 50", "s-durable 50"]);
});

test("a broker without an alarmTopic has no such alarm", () => {
  const { stack } = createBroker({ alarmAfterSeconds: 300 });
  stack.queue("default").addConsumer(addFunction(stack, "Bill"));
  expect(listAlarms(stack)).toEqual([]);
});

test("a full stack omits Stalled first, then the other alarms, and then names the remedy", () => {
  function build(ownResources: number) {
    const { stack } = createBroker();
    stack.durableSubscription("app:mail").addConsumer(addFunction(stack, "Mail"));
    stack.queue("default").addConsumer(addFunction(stack, "Bill"));
    for (let index = 0; index < ownResources; index++)
      new CfnWaitConditionHandle(stack, `Own${index}`);
    const count = Object.keys(Template.fromStack(stack).toJSON().Resources).length;
    const omitted = listAnnotations(stack, "warning").flatMap(
      (text) => /no (\w+) alarm/.exec(text)?.[1] ?? [],
    );
    return { count, omitted };
  }
  const room = 500 - build(0).count;
  expect(build(room + 2)).toEqual({ count: 500, omitted: ["Stalled"] });
  expect(build(room + 4)).toEqual({ count: 500, omitted: ["Stalled", "Waiting", "Errors"] });
  expect(() => build(room + 5)).toThrow(/has 501 resources.*move your functions to another stack/);
});

test("a stack that the app limits to fewer resources omits Stalled too", () => {
  const { network } = createBroker();
  const stack = new Stack(anApp(), "Other", { env });
  // This fits the function, its role, policy, log group, event source and Errors alarm.
  stack.node.setContext("@aws-cdk/core:stackResourceLimit", 6);
  const broker = Broker.fromNetwork(stack, "Us", { network, broker: "us" });
  broker.queue("imported").addConsumer(addFunction(stack, "Bill"));
  expect(listAlarms(stack)).toEqual([]);
  expect(listAnnotations(stack, "warning").join()).toMatch(
    /limit of 6 resources.*no Stalled alarm/,
  );
});
