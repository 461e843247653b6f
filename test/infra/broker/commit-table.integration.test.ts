import { Stack } from "aws-cdk-lib";
import { Template } from "aws-cdk-lib/assertions";
import { AccountRootPrincipal, Role } from "aws-cdk-lib/aws-iam";
import { expect, test } from "vitest";
import { Broker, BrokerStack, OutboxSweep } from "../../../infra/index.ts";
import { aNetwork } from "../../support/template/gateway.ts";
import { anApp, usAccount } from "../../support/template/networks.ts";

const network = aNetwork({
  deployment: { operatorsRoleArn: `arn:aws:iam::${usAccount}:role/operators` },
});
const tableName = "spanmq-orders-us-sys-commits";
const tableArn = `arn:aws:dynamodb:us-east-1:${usAccount}:table/${tableName}`;

test("a broker has the table on demand, and none of its roles or grants can read a message in it", () => {
  const us = new BrokerStack(anApp(), "Us", { network, broker: "us" });
  const role = new Role(us, "Application", { assumedBy: new AccountRootPrincipal() });
  us.grantSend(role, ">");
  us.grantConsume(role, ">");
  us.grantOperate(role);
  const resources = Object.entries(
    Template.fromStack(us).toJSON().Resources as Record<string, { Properties?: object }>,
  );
  const mentions = resources.filter(([, { Properties }]) =>
    /sys-commits|HouseCommits|table\/[\w-]*\*/.test(JSON.stringify(Properties)),
  );
  expect(mentions.map(([, { Properties }]) => Properties)).toMatchObject([
    {
      TableName: tableName,
      BillingMode: "PAY_PER_REQUEST",
      GlobalSecondaryIndexes: [
        { IndexName: "pending", Projection: { ProjectionType: "KEYS_ONLY" } },
      ],
    },
    { PolicyName: expect.stringContaining("DeploymentRole") },
  ]);
  // The destroy guard counts the pending commits.
  const statements = JSON.stringify(mentions[1]).match(/{[^{}]*sys-commits[^{}]*}/g);
  expect(statements?.map((text) => JSON.parse(text))).toEqual([
    { Effect: "Allow", Action: "dynamodb:Scan", Resource: `${tableArn}/index/pending` },
  ]);
  expect(us.commitTable.tableName).toBe(tableName);
});

test("another app can sweep the table", () => {
  const stack = new Stack(anApp(), "App", { env: { account: usAccount, region: "us-east-1" } });
  const table = Broker.fromNetwork(stack, "Us", { network, broker: "us" }).commitTable;
  new OutboxSweep(stack, "Sweep", { network, broker: "us", table, destinations: [">"] });
  const policies = JSON.stringify(Template.fromStack(stack).findResources("AWS::IAM::Policy"));
  for (const arn of [tableArn, `${tableArn}/index/pending`]) expect(policies).toContain(`"${arn}"`);
});
