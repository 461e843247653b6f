import { Stack } from "aws-cdk-lib";
import {
  AccountRootPrincipal,
  Group,
  type IGrantable,
  ManagedPolicy,
  PolicyStatement,
  Role,
  User,
} from "aws-cdk-lib/aws-iam";
import { Bucket } from "aws-cdk-lib/aws-s3";
import { describe, expect, test } from "vitest";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { buildPolicyDocument } from "../../../infra/access/policy-document.ts";
import { getTopology } from "../../../infra/config/topology.ts";
import { grantConsumeByName, grantSendByName } from "../../../infra/iam/destination-grants.ts";
import { BrokerStack, readNetwork } from "../../../infra/index.ts";
import { evaluateRequest, type Statement } from "../../../local/iam/policy.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { anApp, usAccount } from "../../support/template/networks.ts";
import { listAccess } from "../../support/template/shared-network.ts";

const env = { region: "us-east-1", account: usAccount };
const names = ["注文.new", "złożone", "📦.new", "café", `a$\{b}`];
const fifoNames = names.map((name) => `${name}.fifo`);
const network = readNetwork({
  network: "orders",
  deployment: { operatorsRoleArn: `arn:aws:iam::${usAccount}:role/ops` },
  defaults: { queues: [...names, ...fifoNames], topics: names },
  brokers: {
    us: {
      ...env,
      destinationPolicies: fifoNames.map((destination) => ({ destination, home: "us" })),
      consumers: [{ destination: "topic://注文.new", clientID: "店", subscriptionName: "履歴" }],
    },
    eu: {
      ...env,
      region: "eu-west-1",
      destinationPolicies: fifoNames.map((destination) => ({ destination, home: "us" })),
    },
  },
  links: ["us <-> eu"],
});
const topology = getTopology(getBrokerConfig(network, brokerId("us")), network.brokers);
const { local } = topology;
/** IAM rejects these characters, and reads the rest as a policy variable. */
const invalidText = /[^ -\xff]|\$\{/;

function aRole(stack: Stack): Role {
  return new Role(stack, "App", { roleName: "app", assumedBy: new AccountRootPrincipal() });
}

function listPatterns(count: number, stem = "billing.invoices"): string[] {
  return Array.from({ length: count }, (_, index) => `${stem}${index}.>`);
}

function mayWrite(policy: readonly object[], action: string, table: string, key: string): boolean {
  const request = {
    caller: { role: local.roleArn("app") },
    action: `dynamodb:${action}`,
    resource: local.tableArn(table),
    owner: usAccount,
    context: { "dynamodb:LeadingKeys": [key] },
  };
  return evaluateRequest(request, policy as Statement[], []) === "allowed";
}

describe("characters", () => {
  test.for(names)("the printed policy for %s is valid and covers its rows", (name) => {
    const all = [name, `${name}.fifo`, `topic://${name}.>`];
    const { Statement: policy } = buildPolicyDocument(topology, {
      send: all,
      consume: all,
      request: all,
      lambda: [name],
      durable: ["店:履歴"],
    });
    const mayCancel = (queue: string): boolean =>
      mayWrite(policy, "UpdateItem", local.auditTable, `cancelled|queue://${queue}|id`);

    expect(JSON.stringify(policy)).not.toMatch(invalidText);
    expect([name, "orders.new"].map(mayCancel)).toEqual([true, false]);
    expect(mayWrite(policy, "PutItem", local.stateTable, `owner#queue://${name}.fifo`)).toBe(true);
  });

  test("every identity and resource policy of a stack is valid", () => {
    const stack = new BrokerStack(anApp(), "Us", { network, broker: "us" });
    const role = aRole(stack);
    for (const name of [...names, ...fifoNames]) {
      stack.queue(name).grantSend(role);
      stack.queue(name).grantConsume(role);
    }
    const policies = resolveTemplate(stack).resources.flatMap(
      ({ properties }) => properties.PolicyDocument ?? properties.ResourcePolicy ?? [],
    );
    expect(policies.length).toBeGreaterThan(20);
    expect(JSON.stringify(policies).match(invalidText)?.[0]).toBeUndefined();
    expect(listAnnotations(stack, "warning").join()).not.toContain("policy-size");
  });
});

describe("size", () => {
  test.for([
    { how: "one grant", grants: [listPatterns(70)] },
    { how: "many grants", grants: listPatterns(25, "x".repeat(150)).map((name) => [name]) },
  ])("a role's policies hold the patterns of $how", ({ grants }) => {
    const stack = new Stack(anApp(), "Shop", { env });
    const role = aRole(stack);
    for (const patterns of grants) grantConsumeByName(role, local, patterns);
    const template = resolveTemplate(stack);
    const sizes = template
      .ofType("AWS::IAM::ManagedPolicy")
      .map(({ properties }) => JSON.stringify(properties.PolicyDocument).length);
    const listValues = (policy: readonly object[]): Set<string> =>
      new Set(JSON.stringify(policy).match(/"[^"]+"/g));
    const printed = buildPolicyDocument(topology, { consume: grants.flat() }).Statement;

    expect(Math.max(...sizes)).toBeLessThanOrEqual(6_144);
    expect(listValues(template.identityPolicy("app"))).toEqual(listValues(printed));
    expect(listAnnotations(stack, "warning")).toEqual([]);
  });

  test.for<[string, number, number, (stack: Stack) => IGrantable]>([
    ["an imported role", 10, 10_240, (stack) => Role.fromRoleName(stack, "App", "app")],
    ["a user", 1, 2_048, (stack) => new User(stack, "App")],
    ["a group", 5, 5_120, (stack) => new Group(stack, "App")],
    ["a managed policy", 6, 6_144, (stack) => new ManagedPolicy(stack, "App")],
  ])("warns that %s cannot hold %i patterns", ([, count, limit, create]) => {
    const stack = new Stack(anApp(), "Shop", { env });
    const grantee = create(stack);
    grantSendByName(grantee, local, listPatterns(count));
    grantConsumeByName(grantee, local, listPatterns(count));
    const [size] = resolveTemplate(stack).resources.flatMap(
      ({ properties }) => JSON.stringify(properties.PolicyDocument)?.length ?? [],
    );
    expect(listAnnotations(stack, "warning")).toEqual([
      expect.stringMatching(`Shop/App.* ${size} characters.* ${limit}.*ManagedPolicy`),
    ]);
  });

  test.for([
    { second: "app", warnings: 1 },
    { second: "other", warnings: 0 },
  ])("adds up inline policies by role: app and $second", ({ second, warnings }) => {
    const stack = new Stack(anApp(), "Shop", { env });
    grantConsumeByName(Role.fromRoleName(stack, "First", "app"), local, listPatterns(8));
    grantConsumeByName(Role.fromRoleName(stack, "Second", second), local, listPatterns(8));
    resolveTemplate(stack);
    expect(listAnnotations(stack, "warning")).toHaveLength(warnings);
  });

  test("a user can consume through a managed policy", () => {
    const stack = new Stack(anApp(), "Shop", { env });
    const policy = new ManagedPolicy(stack, "Access", { users: [new User(stack, "App")] });
    grantConsumeByName(policy, local, ["orders"]);
    const [resource] = resolveTemplate(stack).ofType("AWS::IAM::ManagedPolicy");
    expect(listAccess(resource?.properties.PolicyDocument.Statement).join()).toContain("q-orders");
    expect(listAnnotations(stack, "warning")).toEqual([]);
  });

  test("reports the resource policies of a broker's stack that are too large", () => {
    const stack = new BrokerStack(anApp(), "Us", {
      network: readNetwork({ network: "orders", brokers: { us: env } }),
      broker: "us",
    });
    const { ingress, advisories, audit } = stack.resources;
    for (const resource of [ingress, advisories, audit, new Bucket(stack, "Bucket")])
      resource.addToResourcePolicy(
        new PolicyStatement({
          principals: [new AccountRootPrincipal()],
          actions: ["*"],
          resources: [local.queueArn("x".repeat(31_000))],
        }),
      );
    resolveTemplate(stack);
    const limits = listAnnotations(stack, "warning")
      .join()
      .match(/(?<=limit is )\d+/g);
    expect(limits?.toSorted()).toEqual(["20480", "20480", "30720", "8192"]);
  });
});
