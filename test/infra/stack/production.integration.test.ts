import { type App, Stack } from "aws-cdk-lib";
import { AccountRootPrincipal, Role } from "aws-cdk-lib/aws-iam";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { beforeAll, describe, expect, test } from "vitest";
import { estimateResources } from "../../../core/config/deployment/stack-limits.ts";
import { type ResolvedTemplate, resolveTemplate } from "../../support/template/deployed.ts";
import { buildTestStack, usAccount } from "../../support/template/networks.ts";
import { euKey, production, usKey } from "../../support/template/production.ts";

let us: ResolvedTemplate;
let application: ResolvedTemplate;

beforeAll(() => {
  const stack = buildTestStack(production, "us", { linkConcurrency: 7 });
  new Queue(stack, "Own", { queueName: "own" });
  const other = new Stack(stack.node.root, "Application");
  const addRole = (roleName: string) =>
    new Role(other, roleName, { roleName, assumedBy: new AccountRootPrincipal() });
  stack.queue("from.code").grantSend(addRole("sender"));
  stack.queue("orders").grantConsume(addRole("consumer"));
  stack.topic("prices").grantSend(addRole("publisher"));
  stack.durableSubscriptions[0]?.grantConsume(addRole("subscriber"));
  us = resolveTemplate(stack);
  application = resolveTemplate(other);
});

/** Lists the distinct values of a property, leaving out the app's own queue. */
function listValues(type: string, property: string, template = us): unknown[] {
  const values = template
    .ofType(type)
    .filter(({ properties }) => properties.QueueName !== "own")
    .map(({ properties }) => JSON.stringify(properties[property] ?? null));
  return [...new Set(values)].sort().map((value) => JSON.parse(value));
}

function listKeys(template: ResolvedTemplate, role: string): unknown[] {
  return template
    .identityPolicy(role)
    .filter(({ Action }) => [Action].flat().includes("kms:Decrypt"))
    .flatMap(({ Resource }) => Resource);
}

describe("deployment settings", () => {
  test.for<[string, string, unknown]>([
    ["AWS::SQS::Queue", "KmsMasterKeyId", usKey],
    ["AWS::SQS::Queue", "SqsManagedSseEnabled", false],
    ["AWS::SNS::Topic", "KmsMasterKeyId", usKey],
    ["Custom::SpanMQAdopted", "KmsMasterKeyId", usKey],
    [
      "AWS::DynamoDB::Table",
      "SSESpecification",
      expect.objectContaining({ KMSMasterKeyId: usKey }),
    ],
    ["AWS::IAM::Role", "PermissionsBoundary", `arn:aws:iam::${usAccount}:policy/boundary`],
    ["AWS::Logs::LogGroup", "RetentionInDays", 90],
    ["AWS::CloudWatch::Alarm", "AlarmActions", [`arn:aws:sns:us-east-1:${usAccount}:on-call`]],
    ["AWS::CloudWatch::Dashboard", "DashboardBody", expect.stringContaining("us-in-eu-")],
  ])("every %s has the configured %s", ([type, property, value]) => {
    expect(listValues(type, property)).toEqual([value]);
  });

  test("every queue has the configured tags", () => {
    const tagLists = listValues("AWS::SQS::Queue", "Tags");
    expect(tagLists).not.toEqual([]);
    for (const tags of tagLists) expect(tags).toContainEqual({ Key: "team", Value: "orders" });
  });

  test.for(["dispatch", "control", "bridge-archive"])("configure the %s function", (suffix) => {
    const name = `spanmq-shop-us-${suffix}`;
    expect(us.named("AWS::Lambda::Function", "FunctionName", name).properties).toMatchObject({
      MemorySize: 1024,
      Environment: { Variables: { POWERTOOLS_LOG_LEVEL: "WARN" } },
      // A higher application level would drop the embedded metrics.
      LoggingConfig: {
        LogGroup: expect.anything(),
        LogFormat: "JSON",
        SystemLogLevel: "WARN",
        ApplicationLogLevel: "INFO",
      },
    });
    expect(listKeys(us, name)).toEqual([euKey, usKey]);
  });

  test("give only the standard ingress queue a batching window, and time to wait for it", () => {
    const windows = us
      .ofType("AWS::Lambda::EventSourceMapping")
      .map(({ properties }) => properties)
      .filter(({ EventSourceArn }) => /-(sys-|in-)/.test(String(EventSourceArn)))
      .filter(({ MaximumBatchingWindowInSeconds }) => MaximumBatchingWindowInSeconds);
    const name = "spanmq-shop-us-sys-ingress";
    expect(windows).toMatchObject([
      {
        EventSourceArn: `arn:aws:sqs:us-east-1:${usAccount}:${name}`,
        MaximumBatchingWindowInSeconds: 2,
        BatchSize: 10,
      },
    ]);
    const ingress = us.named("AWS::SQS::Queue", "QueueName", name);
    expect(ingress.properties.VisibilityTimeout).toBe(6 * 60 + 20);
  });

  test.for(["sender", "consumer", "publisher", "subscriber"])("give a %s the key", (role) => {
    expect(listKeys(application, role)).toEqual([usKey]);
  });

  test("limit every event source, and let linkConcurrency override the limit", () => {
    expect(listValues("AWS::Lambda::EventSourceMapping", "ScalingConfig")).toEqual([
      { MaximumConcurrency: 4 },
      { MaximumConcurrency: 7 },
    ]);
  });

  test.for(["sys-dead-letters.fifo", "sys-ingress", "dispatch", "q-from-code"])(
    "add an alarm for %s",
    (name) => {
      expect(listValues("AWS::CloudWatch::Alarm", "Dimensions").flat()).toContainEqual(
        expect.objectContaining({ Value: `spanmq-shop-us-${name}` }),
      );
    },
  );

  test("do not encrypt the app's own queue", () => {
    const { properties } = us.named("AWS::SQS::Queue", "QueueName", "own");
    expect(properties).not.toHaveProperty("KmsMasterKeyId");
  });
});

describe("the stack's lifecycle", () => {
  test("starts with unprotected tables, so that a failed first deployment can roll back", () => {
    expect(listValues("AWS::DynamoDB::Table", "DeletionProtectionEnabled")).not.toContain(true);
  });

  test("deletes the guard before every other resource", () => {
    const others = us.resources.filter(({ type }) => type !== "Custom::SpanMQGuard");
    expect(us.ofType("Custom::SpanMQGuard")[0]?.dependsOn.toSorted()).toEqual(
      others.map(({ logicalId }) => logicalId).sort(),
    );
  });

  test("checks the name of a declared queue before creating it, unless it is adopted", () => {
    const [check] = us.ofType("Custom::SpanMQDestinations");
    const queue = us.named("AWS::SQS::Queue", "QueueName", "spanmq-shop-us-q-from-code");
    expect(queue.dependsOn).toContain(check?.logicalId);
    expect(check?.properties.resources).toContain("queue://from.code");
    expect(check?.properties.resources).not.toMatch(/late|sys-/);
    expect(listValues("AWS::SQS::Queue", "QueueName").join()).toContain("sys-exhausted");
  });
});

test("the resource estimate is a close upper bound", () => {
  const config = JSON.parse(us.ofType("Custom::SpanMQBroker")[0]?.properties.slice);
  const margin = estimateResources(config) - us.resources.length;
  expect(margin).toBeGreaterThanOrEqual(0);
  expect(margin).toBeLessThan(15);
});

test.for([
  { region: "us-gov-west-1", isCommercial: false },
  { region: "cn-north-1", isCommercial: false },
  { region: "mx-central-1", isCommercial: true },
])("leaves out the Lambda properties that $region lacks", ({ region, isCommercial }) => {
  const template = resolveTemplate(
    buildTestStack({ network: "n", brokers: { a: { region } } }, "a"),
  );
  const functions = JSON.stringify(template.ofType("AWS::Lambda::Function"));
  expect(functions.includes("RecursiveLoop")).toBe(isCommercial);
  expect(functions.includes("LogFormat")).toBe(isCommercial);
  expect(listValues("AWS::Lambda::EventSourceMapping", "Tags", template)).toEqual([
    isCommercial ? expect.any(Array) : null,
  ]);
});

test("a second synthesis gives the same template", () => {
  const stack = buildTestStack(production, "us");
  const synthesize = () =>
    (stack.node.root as App).synth({ force: true }).getStackArtifact(stack.artifactId).template;
  const first = synthesize();
  expect(synthesize()).toEqual(first);
});
