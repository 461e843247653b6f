import { RemovalPolicy, Stack } from "aws-cdk-lib";
import { Match, Template } from "aws-cdk-lib/assertions";
import { Code } from "aws-cdk-lib/aws-lambda";
import { describe, expect, test } from "vitest";
import {
  AuditTable,
  OutboxSweep,
  type OutboxSweepProps,
  SpanMqFunction,
} from "../../infra/index.ts";
import { parseNetworkOrThrow } from "../../infra/network/read-network.ts";
import { anApp, pair, usAccount } from "../support/template/networks.ts";

function synthesise(props: Partial<OutboxSweepProps> = {}, region = "us-east-1"): Template {
  const stack = new Stack(anApp(), "App", { env: { account: usAccount, region } });
  new OutboxSweep(stack, "Sweep", {
    network: parseNetworkOrThrow(pair),
    broker: "us",
    table: new AuditTable(stack, "Once"),
    destinations: ["orders.new"],
    ...props,
  });
  return Template.fromStack(stack);
}

const template = synthesise();
const aRef = (pattern: string) => ({ Ref: Match.stringLikeRegexp(pattern) });

test("invokes a function with its broker and table every minute", () => {
  template.hasResourceProperties("AWS::Lambda::Function", {
    Environment: {
      Variables: {
        SPANMQ_NETWORK: "orders",
        SPANMQ_BROKER: "us",
        SPANMQ_OUTBOX_TABLE: aRef("^Once"),
      },
    },
  });
  template.hasResourceProperties("AWS::Scheduler::Schedule", {
    ScheduleExpression: "rate(1 minute)",
    Target: { Arn: { "Fn::GetAtt": [Match.stringLikeRegexp("^SweepHandler"), "Arn"] } },
  });
});

test("grants the table's index and only the given destinations", () => {
  const policies = JSON.stringify(template.findResources("AWS::IAM::Policy"));
  for (const text of ["dynamodb:PutItem", "/index/pending", "sys-ingress", "q-orders"])
    expect(policies).toContain(text);
  expect(policies).not.toContain("sns:Publish");
  template.hasResourceProperties("AWS::DynamoDB::Table", {
    GlobalSecondaryIndexes: [{ IndexName: "pending" }],
  });
});

test("alarms on failed or missing sweeps, through the broker's alarm topic", () => {
  const network = parseNetworkOrThrow({ ...pair, deployment: { alarmTopic: "pager" } });
  synthesise({ network }).hasResourceProperties("AWS::CloudWatch::Alarm", {
    Metrics: Match.arrayWith([Match.objectLike({ Expression: "invocations - errors" })]),
    ComparisonOperator: "LessThanThreshold",
    Threshold: 1,
    TreatMissingData: "breaching",
    AlarmActions: [`arn:aws:sns:us-east-1:${usAccount}:pager`],
  });
});

test("refuses another region, and an empty list of destinations", () => {
  expect(() => synthesise({}, "eu-west-1")).toThrow("put it and its table in us-east-1");
  expect(() => synthesise({ destinations: [] })).toThrow("needs the outputs' destinations");
});

describe("a function's table", () => {
  function setUp() {
    const stack = new Stack(anApp(), "App", { env: { account: usAccount, region: "us-east-1" } });
    const fn = new SpanMqFunction(stack, "Pay", { code: Code.fromInline("//"), handler: "a.b" });
    const addSweep = (table: AuditTable) =>
      new OutboxSweep(stack, "Sweep", {
        network: parseNetworkOrThrow(pair),
        broker: "us",
        table,
        destinations: ["a"],
      });
    const readPolicies = () =>
      Object.values(Template.fromStack(stack).findResources("AWS::DynamoDB::Table")).map(
        ({ DeletionPolicy }) => DeletionPolicy,
      );
    return { stack, fn, table: new AuditTable(stack, "Once"), addSweep, readPolicies };
  }

  test("is refused if only another table has a sweep", () => {
    const { stack, fn, table, addSweep, readPolicies } = setUp();
    table.grantTransactions(fn);
    addSweep(new AuditTable(stack, "Other"));
    expect(readPolicies).toThrow(/App\/Pay leaves unsent.*OutboxSweep.*fn\.role/);
  });

  test("outlives its stack if it has transactions, unlike one with only claims", () => {
    const { stack, fn, table, addSweep, readPolicies } = setUp();
    table.grantTransactions(fn);
    addSweep(table);
    new AuditTable(stack, "Claims").grantClaims(fn);
    expect(readPolicies()).toEqual(["RetainExceptOnCreate", "Delete"]);
  });

  test("needs no sweep if an app with its own scheduler grants the role", () => {
    const { fn, table, readPolicies } = setUp();
    table.grantTransactions(fn.role ?? fn);
    expect(readPolicies()).toEqual(["RetainExceptOnCreate"]);
  });

  test("keeps the removal policy that the app sets, whichever call comes first", () => {
    const { stack, fn, table, addSweep, readPolicies } = setUp();
    table.applyRemovalPolicy(RemovalPolicy.DESTROY);
    addSweep(table);
    const other = new AuditTable(stack, "Other");
    other.grantTransactions(fn.grantPrincipal);
    other.applyRemovalPolicy(RemovalPolicy.DESTROY);
    other.grantTransactions(fn.grantPrincipal);
    expect(readPolicies()).toEqual(["Delete", "Delete"]);
  });
});
