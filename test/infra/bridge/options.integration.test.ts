import { Stack } from "aws-cdk-lib";
import { Table } from "aws-cdk-lib/aws-dynamodb";
import { Role } from "aws-cdk-lib/aws-iam";
import { Key } from "aws-cdk-lib/aws-kms";
import { Topic } from "aws-cdk-lib/aws-sns";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { readBridgeEnvironment } from "../../../functions/environment/bridge.ts";
import { JmsBridge, type JmsBridgeProps } from "../../../infra/index.ts";
import { evaluateRequest } from "../../../local/iam/policy.ts";
import { type ResolvedTemplate, resolveTemplate } from "../../support/template/deployed.ts";
import { anApp, buildTestStack, euAccount, usAccount } from "../../support/template/networks.ts";

const sqs = `arn:aws:sqs:us-east-1:${usAccount}:`;
const kms = `arn:aws:kms:us-east-1:${usAccount}:key/`;
const roleArn = `arn:aws:iam::${euAccount}:role/writer`;

function listMappings(template: ResolvedTemplate) {
  return template.ofType("AWS::Lambda::EventSourceMapping").map(({ properties }) => properties);
}

describe("in the network file", () => {
  const encrypted = (name: string) => ({ arn: sqs + name, encryptionKey: kms + name });
  const atUs = (destination: string) => ({ broker: "us", destination });
  const atEu = (destination: string) => ({ broker: "eu", destination });
  const network: NetworkInput = {
    network: "net",
    bestEffortFifoQueues: ["a.fifo", "b.fifo"],
    brokers: {
      us: { region: "us-east-1", account: usAccount },
      eu: { region: "eu-west-1", account: euAccount },
    },
    jmsBridges: [
      {
        name: "keys",
        source: encrypted("in"),
        target: encrypted("out"),
        selector: "a = 1",
        unmatched: encrypted("rest"),
      },
      {
        name: "role",
        source: atUs("some"),
        target: { arn: `${sqs}out`, roleArn },
        selector: "a = 1",
      },
      {
        name: "fifo",
        source: atUs("a.fifo"),
        target: { broker: "eu", destination: "b.fifo" },
        maxBatchSize: 100,
      },
      { name: "there", source: atUs("topic://a"), target: atEu("topic://b"), selector: "a = 1" },
      { name: "too", source: atUs("topic://a"), target: atEu("topic://b") },
      { name: "back", source: atEu("topic://b"), target: atUs("topic://a") },
      { name: "queue", source: atUs("old"), target: atUs("new"), removed: true },
      { name: "topic", source: atUs("topic://old"), target: atUs("new"), removed: true },
    ].map((bridge) => ({ ...bridge, qualityOfServiceMode: "DUPLICATES_OK" })),
  };
  const us = resolveTemplate(buildTestStack(network, "us"));
  const findMapping = (queue: string) =>
    listMappings(us).find(
      ({ EventSourceArn }) => EventSourceArn === `${sqs}spanmq-net-us-${queue}`,
    );

  function isAllowed(name: string, action: string, resource: string, peer?: ResolvedTemplate) {
    const role = `spanmq-net-us-${name}`;
    const caller = { role: `arn:aws:iam::${usAccount}:role/${role}` };
    const request = {
      caller,
      action,
      resource,
      owner: peer ? euAccount : usAccount,
      context: { "aws:SecureTransport": "true" },
    };
    return (
      evaluateRequest(request, us.identityPolicy(role), peer?.resourcePolicy(resource) ?? []) ===
      "allowed"
    );
  }

  const selected = `${sqs}spanmq-net-us-s-bridge-role-selected`;
  test.for([
    ["bridge-keys", "kms:Decrypt", `${kms}in`, true],
    ["bridge-keys", "kms:GenerateDataKey", `${kms}in`, false],
    ["bridge-keys", "kms:GenerateDataKey", `${kms}out`, true],
    ["bridge-keys", "kms:GenerateDataKey", `${kms}rest`, true],
    ["bridge-keys", "sqs:SendMessage", `${sqs}rest`, true],
    ["bridge-keys", "sqs:GetQueueAttributes", `${sqs}in`, true],
    ["bridge-role", "sts:AssumeRole", roleArn, true],
    ["bridge-role", "sqs:SendMessage", `${sqs}out`, false],
    ["bridge-role", "sqs:ReceiveMessage", selected, true],
    ["dispatch", "sqs:SendMessage", selected, true],
  ] as const)("%s may %s on %s: %s", ([name, action, resource, may]) => {
    expect(isAllowed(name, action, resource)).toBe(may);
  });

  test("a FIFO bridge stays within Lambda's limits and may send to another account", () => {
    expect(findMapping("q-a.fifo").BatchSize).toBe(10);
    expect(findMapping("q-a.fifo").MaximumBatchingWindowInSeconds).toBeUndefined();
    const source = us.named("AWS::SQS::Queue", "QueueName", "spanmq-net-us-q-a.fifo");
    expect(source.properties.VisibilityTimeout).toBeLessThan(300);
    const ingress = `arn:aws:sqs:eu-west-1:${euAccount}:spanmq-net-eu-sys-ingress.fifo`;
    expect(
      isAllowed(
        "bridge-fifo",
        "sqs:SendMessage",
        ingress,
        resolveTemplate(buildTestStack(network, "eu")),
      ),
    ).toBe(true);
  });

  test.for([
    ["route|mark|origin", "allowed"],
    ["ingress|queue://a||id", "denied"],
  ])("a bridge with a shared target writes %s in another account: %s", ([key, expected]) => {
    const resource = `arn:aws:dynamodb:eu-west-1:${euAccount}:table/spanmq-net-eu-sys-audit`;
    const request = {
      caller: { role: `arn:aws:iam::${usAccount}:role/spanmq-net-us-bridge-too` },
      action: "dynamodb:PutItem",
      resource,
      owner: euAccount,
      context: { "dynamodb:LeadingKeys": [key as string] },
    };
    const policy = resolveTemplate(buildTestStack(network, "eu")).resourcePolicy(resource);
    const result = evaluateRequest(request, us.identityPolicy("spanmq-net-us-bridge-too"), policy);
    expect(result === "allowed" ? result : "denied").toBe(expected);
  });

  test("a removed bridge takes no new messages, but drains its subscription queue", () => {
    expect(findMapping("q-old")).toBeUndefined();
    expect(findMapping("s-bridge-topic")).toBeDefined();
    const topics = us.ofType("AWS::SNS::Subscription").map(({ properties }) => properties.TopicArn);
    expect(topics).not.toContainEqual(expect.stringMatching(/t-old$/));
  });
});

describe("in the construct", () => {
  function synthesise(getProps: (stack: Stack) => Partial<JmsBridgeProps>) {
    const stack = new Stack(anApp(), "Shop", { env: { region: "us-east-1", account: usAccount } });
    new JmsBridge(stack, "Bridge", {
      name: "archive",
      source: Queue.fromQueueArn(stack, "In", `${sqs}in`),
      target: Queue.fromQueueArn(stack, "Out", `${sqs}out.fifo`),
      qualityOfServiceMode: "DUPLICATES_OK",
      ...getProps(stack),
    });
    const template = resolveTemplate(stack);
    const variables = template.ofType("AWS::Lambda::Function")[0]?.properties.Environment.Variables;
    return {
      mappings: listMappings(template),
      statements: template
        .ofType("AWS::IAM::Policy")
        .flatMap(({ properties }) => properties.PolicyDocument.Statement),
      settings: readBridgeEnvironment({
        ...variables,
        AWS_REGION: "us-east-1",
        AWS_LAMBDA_FUNCTION_NAME: "f",
      }),
    };
  }

  test("a removed queue bridge with a selector and keys", () => {
    const { settings, statements, mappings } = synthesise((stack) => ({
      selector: "a = 1",
      unmatched: Queue.fromQueueArn(stack, "Rest", `${sqs}rest`),
      maxRetries: 3,
      removed: true,
      sourceKey: Key.fromKeyArn(stack, "InKey", `${kms}in`),
      targetKey: Key.fromKeyArn(stack, "OutKey", `${kms}out`),
    }));
    expect(settings.bridge).toMatchObject({
      selector: "a = 1",
      unmatched: "queue",
      maxRetries: 3,
      fifoTarget: "dedicated",
    });
    expect(statements.flatMap(({ Resource }) => Resource)).toEqual(
      expect.arrayContaining([`${kms}in`, `${kms}out`, `${sqs}rest`]),
    );
    expect(mappings.map(({ EventSourceArn }) => EventSourceArn)).not.toContain(`${sqs}in`);
  });

  test("a non-durable FIFO topic source and a target role", () => {
    const { settings } = synthesise((stack) => ({
      source: Topic.fromTopicArn(stack, "Topic", `arn:aws:sns:us-east-1:${usAccount}:t.fifo`),
      durable: false,
      targetRole: Role.fromRoleArn(stack, "Writer", roleArn),
      externalId: "shop",
    }));
    expect(settings).toMatchObject({
      bridge: { durable: false },
      source: { queueArn: expect.stringMatching(/\.fifo$/) },
      targetRole: { roleArn, externalId: "shop" },
    });
  });

  test("a source role makes the function poll a source in any region", () => {
    const arn = `arn:aws:sns:eu-west-1:${euAccount}:t`;
    const { settings, statements, mappings } = synthesise((stack) => ({
      source: Topic.fromTopicArn(stack, "Topic", arn),
      sourceRole: Role.fromRoleArn(stack, "Reader", roleArn),
      sourceExternalId: "shop",
      pollSeconds: 15,
    }));
    expect(settings).toMatchObject({
      source: { polled: { arn, role: { roleArn, externalId: "shop" } } },
      polling: { pollSeconds: 15 },
      bridge: { route: { sourceId: arn } },
    });
    expect(statements).toContainEqual(
      expect.objectContaining({ Action: "sts:AssumeRole", Resource: roleArn }),
    );
    // Only the queue of retry requests has an event source.
    expect(mappings).toHaveLength(1);
  });

  test("rejects an external id without its role", () => {
    expect(() => synthesise(() => ({ sourceExternalId: "shop" }))).toThrow("needs `sourceRole`");
  });

  test.for(["externalId", "sourceExternalId"])("states the rule for %s", (key) => {
    expect(() => synthesise(() => ({ [key]: "a b" }))).toThrow("must be 2 to 256 letters");
  });

  test("a route table in another region", () => {
    const tableArn = `arn:aws:dynamodb:eu-west-1:${usAccount}:table/routes`;
    const { settings, statements } = synthesise((stack) => ({
      routeTable: Table.fromTableArn(stack, "Routes", tableArn),
    }));
    expect(settings.sharedTarget).toEqual({ table: tableArn, region: "eu-west-1" });
    expect(settings.bridge.route?.sharedTargetId).toBe(`${sqs}out.fifo`);
    expect(statements.flatMap(({ Resource }) => Resource)).toContain(tableArn);
  });

  test("rejects a selector that would leave a queue's other messages nowhere", () => {
    expect(() => synthesise(() => ({ selector: "a = 1" }))).toThrow("needs `unmatched`");
  });
});
