// Runs the check of grants on what the CDK generates for ordinary production settings.
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { type LocalApp, startNetwork } from "../../../local/index.ts";
import { takeDenials } from "../../support/iam/denials.ts";
import { createAppProject } from "./project.ts";

const cdkApp = `
import { App, Duration, Stack } from "aws-cdk-lib";
import { Table } from "aws-cdk-lib/aws-dynamodb";
import { Rule } from "aws-cdk-lib/aws-events";
import { LambdaFunction } from "aws-cdk-lib/aws-events-targets";
import { Role } from "aws-cdk-lib/aws-iam";
import { LambdaInsightsVersion } from "aws-cdk-lib/aws-lambda";
import { Secret } from "aws-cdk-lib/aws-secretsmanager";
import { BrokerStack, readNetwork, SpanMqFunction } from "spanmq/cdk";

const app = new App();
const roleArn = "arn:aws:iam::111122223333:role/outside";
const deployment = { operatorsRoleArn: roleArn, readOnlyRoleArn: roleArn + "-reader" };
const brokers = { us: { region: "us-east-1", deployment } };
const us = new BrokerStack(app, "Us", { network: readNetwork({ network: "shop", brokers }), broker: "us" });
const eu = new Stack(app, "Eu", { env: { account: us.account, region: "eu-west-1" } });
const addFunction = (stack, functionName, props) =>
  new SpanMqFunction(stack, functionName, { entry: "api.mjs", functionName, timeout: Duration.minutes(2), ...props });

const secretName = "orders/payment-key";
const primary = new Secret(us, "Key", { secretName, replicaRegions: [{ region: "eu-west-1" }] });
for (const stack of [us, eu])
  Secret.fromSecretNameV2(stack, "LocalKey", secretName).grantRead(addFunction(stack, "good"));

const bad = addFunction(eu, "bad", { insightsVersion: LambdaInsightsVersion.VERSION_1_0_229_0 });
primary.grantRead(bad);
addFunction(eu, "public").addFunctionUrl({ authType: "NONE" }).grantInvokeUrl(bad);
new Table(eu, "Items", { tableName: "items", partitionKey: { name: "id", type: "S" }, replicationRegions: ["us-east-1"] });
new Rule(eu, "Paid", { eventPattern: { detail: { status: "paid" } }, targets: [new LambdaFunction(bad)] });
us.queue("jobs").addProducer(addFunction(us, "imported", { role: Role.fromRoleArn(us, "Outside", roleArn) }));`;

const api = `
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { Lambda } from "@aws-sdk/client-lambda";
import { SecretsManager } from "@aws-sdk/client-secrets-manager";
import { connect } from "spanmq";

const actions = {
  readSecret: () => new SecretsManager().getSecretValue({ SecretId: "orders/payment-key" }),
  invoke: () => new Lambda().invoke({ FunctionName: "public", Payload: "{}" }),
  put: () => new DynamoDB().putItem({ TableName: "items", Item: { id: { S: "a" } } }),
  connect: () => connect({ network: "shop", broker: "us", region: "us-east-1" }),
};
export const handler = async ({ action }) => (await actions[action]?.())?.SecretString;`;

const { folder } = createAppProject({ "app.mjs": cdkApp, "api.mjs": api });
const lines: string[] = [];
let app: LocalApp;

beforeAll(async () => {
  app = await startNetwork({
    app: folder,
    secrets: { "orders/payment-key": "test" },
    onHandlerOutput: (line) => lines.push(line),
  });
}, 400_000);
// The tests' own IAM check would fail each test for the planted mistakes.
afterEach(() => void takeDenials());
afterAll(() => app?.stop().finally(takeDenials));

test("warns of an invalid event pattern, but not of roles in the real account", () => {
  expect(app.warnings).toEqual([
    expect.stringMatching(/^Eu\/Paid: AWS would refuse .*needs an array/),
  ]);
  expect(app.omitted.join()).not.toContain("Eu/Paid");
});

test("names the function whose role is imported", () => {
  expect(lines.filter((line) => line.includes("not checked"))).toEqual([
    expect.stringContaining("notice: the grants of Us/imported are"),
  ]);
});

test.each(["Us/good", "Eu/good"])(
  "%s reads its region's secret without a warning",
  async (path) => {
    expect(await app.invoke(path, { action: "readSecret" })).toBe("test");
    expect(app.warnings.join()).not.toContain(path);
    expect(takeDenials()).toEqual([]);
  },
);

test.each([
  ["readSecret", /GetSecretValue on arn:aws:secretsmanager:eu-west-1:/],
  ["invoke", /InvokeFunction on .*:public,/],
  ["put", /PutItem on .*table\/items,/],
  ["connect", /GetItem on .*table\/spanmq-.*addProducer/],
])("warns of the ungranted call %s", async (action, pattern) => {
  await app.invoke("Eu/bad", { action });
  expect(app.warnings).toContainEqual(expect.stringMatching(pattern));
});
