import { Fn, Stack } from "aws-cdk-lib";
import { Match, Template } from "aws-cdk-lib/assertions";
import { type IVpc, Vpc } from "aws-cdk-lib/aws-ec2";
import { type ISecret, Secret } from "aws-cdk-lib/aws-secretsmanager";
import { Topic } from "aws-cdk-lib/aws-sns";
import { expect, test } from "vitest";
import { type AmqpBridgeProps, buildNetwork, JmsBridge } from "../../../infra/index.ts";
import { parseValidNetwork } from "../../core/config/parse.ts";
import { anApp } from "../../support/template/networks.ts";

const amqp = { url: "amqps://mq.invalid", destination: "queue://orders" };
const base = { name: "legacy", qualityOfServiceMode: "DUPLICATES_OK" } as const;

test("a network's bridge gets its VPC, its secret, a schedule and an alarm", () => {
  const app = anApp();
  const target = { broker: "us", destination: "orders" };
  const source = { amqp: { ...amqp, credentials: { secretId: "mq/login" } } };
  const network = parseValidNetwork({
    network: "net",
    brokers: { us: { region: "us-east-1" } },
    deployment: { alarmAfterSeconds: 300, alarmTopic: "alarms" },
    jmsBridges: [
      {
        ...base,
        source,
        target,
        vpc: { subnetIds: ["subnet-0a1b2c3d"], securityGroupIds: ["sg-0a1b2c3d"] },
      },
      { ...base, name: "old", source: { amqp }, target, removed: true },
    ],
  });
  buildNetwork(app, network);
  const template = Template.fromStack(app.node.children.find(Stack.isStack) as Stack);
  template.resourcePropertiesCountIs(
    "AWS::Lambda::Function",
    { VpcConfig: { SubnetIds: ["subnet-0a1b2c3d"], SecurityGroupIds: ["sg-0a1b2c3d"] } },
    1,
  );
  template.resourcePropertiesCountIs(
    "AWS::Scheduler::Schedule",
    { Target: { Input: '{"poll":true}' } },
    1,
  );
  template.resourcePropertiesCountIs(
    "AWS::CloudWatch::Alarm",
    { MetricName: "bridge-down", EvaluationPeriods: 5, AlarmActions: Match.anyValue() },
    1,
  );
  const policies = JSON.stringify(template.findResources("AWS::IAM::Policy"));
  expect(policies.match(/:secret:[^"]*/g)).toEqual([":secret:mq/login-??????"]);
  expect(policies).toContain("ec2:CreateNetworkInterface");
});

test("the construct takes a VPC, a secret and a URL that is known only after deployment", () => {
  const stack = new Stack(anApp(), "App");
  const credentials = new Secret(stack, "Login") as ISecret;
  const end = { amqp: { ...amqp, url: Fn.importValue("url"), credentials } };
  const topic = new Topic(stack, "Topic");
  const vpc = new Vpc(stack, "Vpc", { restrictDefaultSecurityGroup: false }) as IVpc;
  const inbound = new JmsBridge(stack, "In", {
    ...base,
    source: end,
    target: topic,
    selector: "a = 1",
    vpc,
    alarmAfterSeconds: 60,
  });
  new JmsBridge(stack, "Out", { ...base, source: topic, target: end });
  expect(inbound.connections.securityGroups).toHaveLength(1);
  expect(inbound.alarms).toHaveLength(4);
  const template = Template.fromStack(stack);
  // Each bridge checks its health, and one polls.
  template.resourceCountIs("AWS::Scheduler::Schedule", 3);
  template.allResources("AWS::Lambda::Function", {
    Metadata: { "spanmq:entry": "functions/amqp.entry.ts" },
  });
  const text = JSON.stringify(template);
  expect(text.match(/secretsmanager:GetSecretValue/g)).toHaveLength(2);
  expect(text).not.toContain("{{resolve:");
});

test.for([
  ["target must differ from the source", { target: { amqp } }],
  [
    "source.amqp.url must be",
    { source: { amqp: { ...amqp, url: "amqp://me:hunter2@mq.invalid" } } },
  ],
  ["must be a CDK secret", { source: { amqp: { ...amqp, credentials: { password: "hunter2" } } } }],
  ["vpcSubnets needs `vpc`", { vpcSubnets: {} }],
  ["sourceExternalId does not apply to an AMQP source", { sourceExternalId: "shop" }],
  ["targetRole does not apply to an AMQP target", { targetRole: { roleArn: "role" } }],
  ["only when the source is an AMQP topic", { clientID: "me" }],
] as const)("the construct reports: %s", ([text, overrides]) => {
  const props = {
    ...base,
    source: { amqp },
    target: { amqp: { ...amqp, destination: "b" } },
    ...overrides,
  };
  const create = () => new JmsBridge(new Stack(anApp(), "App"), "In", props as AmqpBridgeProps);
  expect(create).toThrow(text);
  expect(create).not.toThrow("hunter2");
});
