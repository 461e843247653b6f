import { expect, test } from "vitest";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { evaluateRequest } from "../../../local/iam/policy.ts";
import { listNames } from "../../support/large-networks.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { buildTestStack, euAccount, usAccount } from "../../support/template/networks.ts";

function createNetwork(topics: string[], network = "net"): NetworkInput {
  const us = { region: "us-east-1", account: usAccount, topics };
  return {
    network,
    brokers: { us, eu: { region: "eu-west-1", account: euAccount } },
    links: ["us -> eu"],
  };
}

function listFifoSources(template: ReturnType<typeof resolveTemplate>): string[] {
  return template
    .ofType("AWS::Lambda::EventSourceMapping")
    .map(({ properties }) => properties.EventSourceArn)
    .filter((arn) => arn.endsWith(".fifo"));
}

test.for(["net", "n".repeat(38)])(
  "the functions of network %s may read every FIFO feed",
  (network) => {
    const topics = ["paid.fifo", `${"long".repeat(30)}.fifo`];
    const template = resolveTemplate(buildTestStack(createNetwork(topics, network), "us"));
    const decide = (role: string, action: string, resource: string) => {
      const name = `spanmq-${network}-us-${role}`;
      const caller = { role: `arn:aws:iam::${usAccount}:role/${name}` };
      return evaluateRequest(
        { caller, action, resource, owner: usAccount },
        template.identityPolicy(name),
        [],
      );
    };
    const sources = listFifoSources(template);
    // The ingress, the shared feed and one feed per topic.
    expect(new Set(sources).size).toBe(4);
    for (const arn of sources) {
      expect(decide("dispatch", "sqs:ReceiveMessage", arn), arn).toBe("allowed");
      expect(decide("control", "sqs:GetQueueAttributes", arn), arn).toBe("allowed");
    }
  },
);

test("the feed of a topic that CDK code declares gets the deployment's settings", () => {
  const deployment = { alarmTopic: "alarms", alarmAfterSeconds: 300, tags: { team: "shop" } };
  const stack = buildTestStack({ ...createNetwork(["paid.fifo"]), deployment }, "us");
  stack.topic("late.fifo");
  const template = resolveTemplate(stack);
  const name = "spanmq-net-us-sys-feed-late.fifo";
  expect(template.named("AWS::SQS::Queue", "QueueName", name).properties.Tags).toContainEqual({
    Key: "team",
    Value: "shop",
  });
  const alarms = template
    .ofType("AWS::CloudWatch::Alarm")
    .filter(({ properties }) => properties.Dimensions?.[0]?.Value === name);
  expect(alarms).toMatchObject([
    { properties: { AlarmActions: [expect.stringContaining("alarms")] } },
  ]);
});

const listFifoNames = (count: number) => listNames(count, "t").map((name) => `${name}.fifo`);

test("a stack with 80 FIFO topics has a feed for each, and fits", () => {
  const template = resolveTemplate(buildTestStack(createNetwork(listFifoNames(80)), "us"));
  expect(template.resources.length).toBeLessThan(500);
  expect(listFifoSources(template)).toHaveLength(80 + 2);
  const [deployment] = template.ofType("Custom::SpanMQBroker");
  expect(JSON.parse(deployment?.properties.slice).hasTopicFeeds).toBe(true);
});

test.for([
  { inFile: 150, inCode: 0 },
  { inFile: 50, inCode: 100 },
])("refuses a stack without room for its FIFO topics' feeds: %j", ({ inFile, inCode }) => {
  const names = listFifoNames(inFile + inCode);
  const stack = buildTestStack(createNetwork(names.slice(0, inFile)), "us");
  for (const name of names.slice(inFile)) stack.topic(name);
  expect(() => resolveTemplate(stack)).toThrow(
    "each of its 150 FIFO topics needs its own feed queue, so move some destinations",
  );
});
