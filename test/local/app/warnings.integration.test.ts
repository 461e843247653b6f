// Plants mistakes in an app that work locally, beside correct code that resembles them.
import { InvokeCommand } from "@aws-sdk/client-lambda";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { type LocalApp, startNetwork } from "../../../local/index.ts";
import { longWait } from "../../support/eventually.ts";
import { takeDenials } from "../../support/iam/denials.ts";
import { createAppProject } from "./project.ts";

const cdkApp = `
import { Annotations, App, Duration, Stack } from "aws-cdk-lib";
import { TableV2 } from "aws-cdk-lib/aws-dynamodb";
import { EventBus } from "aws-cdk-lib/aws-events";
import { Code, Function, Runtime } from "aws-cdk-lib/aws-lambda";
import { Bucket } from "aws-cdk-lib/aws-s3";
import { Secret } from "aws-cdk-lib/aws-secretsmanager";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { AuditTable, BrokerStack, readNetwork, SpanMqFunction } from "spanmq/cdk";

const app = new App();
const brokers = { us: { region: "us-east-1", queues: ["orders.new"], topics: ["news"] } };
const network = readNetwork({ network: "shop", brokers });
const us = new BrokerStack(app, "Us", { network, broker: "us" });
const web = new Stack(app, "Web", { env: { region: "us-east-1" } });
const timeout = Duration.minutes(2);
const partitionKey = { name: "id", type: "S" };
const items = new TableV2(web, "Items", { tableName: "items", partitionKey, replicas: [{ region: "eu-west-1" }] });
const files = new Bucket(web, "Files", { bucketName: "files" });
const once = new AuditTable(web, "Once", { tableName: "once" });
const jobs = new Queue(web, "Jobs", { queueName: "jobs", visibilityTimeout: timeout });

const [good, bad] = ["good", "bad"].map((functionName) => {
  const fn = new SpanMqFunction(web, functionName, { entry: "api.mjs", functionName, timeout });
  us.queue("orders.new").addProducer(fn);
  return fn;
});
new SpanMqFunction(web, "unbound", { entry: "api.mjs", functionName: "unbound", timeout });
us.topic("news").addProducer(good);
items.grantWriteData(good);
files.grantPut(good);
new Secret(web, "Key", { secretName: "key" }).grantRead(good);
new EventBus(web, "Bus", { eventBusName: "shop" }).grantPutEventsTo(good);
// Unlike grantTransactions, this does not allow the background sweep.
once.grant(good, "dynamodb:GetItem", "dynamodb:PutItem", "dynamodb:UpdateItem");
bad.addEventSourceMapping("Jobs", { eventSourceArn: jobs.queueArn });

for (const [functionName, runtime] of [["node22", Runtime.NODEJS_22_X], ["node24", Runtime.NODEJS_24_X]])
  new Function(web, functionName, { functionName, runtime, timeout, handler: "index.handler", code: Code.fromAsset("asset") });

us.queue("orders.nwe");
us.queue("orders.*");
Annotations.of(jobs).addError("planted error");
Annotations.of(jobs).addWarningV2("other:rule", "planted warning");`;

const api = `
import { request } from "node:http";
import { DynamoDBClient, PutItemCommand } from "@aws-sdk/client-dynamodb";
import { PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { SecretsManager } from "@aws-sdk/client-secrets-manager";
import { connect, publish, send, transact } from "spanmq";

const dynamo = new DynamoDBClient();
const s3 = new S3Client();
const put = (TableName) => dynamo.send(new PutItemCommand({ TableName, Item: { id: { S: "a" } } }));
const commit = (options) => transact((tx) => tx.send("orders.new", "a"), { table: "once", ...options });
const ping = () => fetch(process.env.AWS_ENDPOINT_URL_SQS + "/health");
const headers = {
  authorization: "Credential=" + process.env.AWS_ACCESS_KEY_ID + "/20300101/us-east-1/events/aws4_request",
  "x-amz-target": "AWSEvents.PutEvents",
};
const Entries = [{ EventBusName: "shop", Source: "a", DetailType: "b", Detail: "{}" }];
const actions = {
  putEvent: () => new Promise((resolve) => request(process.env.AWS_ENDPOINT_URL, { method: "POST", headers }, resolve).end(JSON.stringify({ Entries }))),
  readSecret: () => new SecretsManager().getSecretValue({ SecretId: "key" }),
  send: () => send("orders.new", "a"),
  publish: () => publish("news", "a"),
  put: () => put("items"),
  putOutside: () => put("outside"),
  upload: () => s3.send(new PutObjectCommand({ Bucket: "files", Key: crypto.randomUUID(), Body: "a" })),
  commit,
  commitWithoutWait: () => commit({ sendTimeoutMs: 0 }),
  cancel: async () => (await connect()).cancelScheduled("orders.new", await actions.send()),
  ping,
  forgetSend: () => void actions.send(),
  forgetCommit: () => void commit(),
  forgetPut: () => void put("outside"),
  forgetPing: () => void ping(),
  failEarly: () => Promise.all([put("outside"), Promise.reject(new Error("planted"))]),
};
export const handler = async ({ action }) => void (await actions[action]());`;

const { folder } = createAppProject({
  "app.mjs": cdkApp,
  "api.mjs": api,
  "asset/index.mjs": "export const handler = async (event, context, callback) => 1;",
});
const lines: string[] = [];
let app: LocalApp;
let startWarnings: string[];
let startDenials: string[];

beforeAll(async () => {
  app = await startNetwork({
    app: folder,
    tables: [{ name: "outside", partitionKey: "id" }],
    onHandlerOutput: (line) => lines.push(line),
  });
  startWarnings = [...app.warnings];
  startDenials = takeDenials();
}, 400_000);
// The tests' own IAM check would fail each test for the planted mistakes.
afterEach(() => void takeDenials());
afterAll(() => app?.stop().finally(takeDenials));

test("warns of synthesis's errors and SpanMQ's warnings, and of an unreadable event source", () => {
  expect(startWarnings).toEqual([
    expect.stringMatching(/^Us: .*did you mean "orders.new"/),
    expect.stringMatching(/^Us: .*"orders\.\*" declares one destination/),
    expect.stringMatching(/^Web\/Jobs: planted error/),
    expect.stringMatching(/^Web\/bad: .* sqs:ReceiveMessage on .*:jobs, .*addConsumer/),
  ]);
  expect(lines).toEqual(expect.arrayContaining(startWarnings.map((text) => `warning: ${text}`)));
});

test("the tests' IAM check finds the unreadable event source", () => {
  expect(startDenials).toEqual(
    ["ReceiveMessage", "DeleteMessage", "GetQueueAttributes"].map((action) =>
      expect.stringMatching(`Web-badServiceRole\\w+ may not sqs:${action} on .*:jobs$`),
    ),
  );
});

test("the tests' IAM check accepts granted calls, and finds a denied one", async () => {
  for (const action of ["send", "publish", "put", "upload", "putEvent", "readSecret"])
    await invoke("good", action);
  expect(takeDenials()).toEqual([]);
  await invoke("bad", "publish");
  expect(takeDenials()).toEqual([
    expect.stringMatching(/Web-badServiceRole\w+ may not sns:Publish on .*t-news$/),
  ]);
});

test("the tests' IAM check finds a denied background call", async () => {
  await invoke("good", "commit");
  const sweep = expect.stringMatching(/Web-goodServiceRole\w+ may not dynamodb:Scan on .*once/);
  await vi.waitFor(() => expect(takeDenials()).toContainEqual(sweep), longWait);
});

test("prints a notice for a table with replicas", () => {
  expect(lines.filter((line) => /^notice: Web\/Items: .* as one table/.test(line))).toHaveLength(1);
});

test("accepts granted and awaited calls, and SpanMQ's own background calls", async () => {
  const actions = [
    ...["send", "publish", "commit", "commitWithoutWait", "cancel"],
    ...["put", "putOutside", "upload", "putEvent", "readSecret", "ping"],
  ];
  for (const action of actions) expect(await invoke("good", action)).toBeUndefined();
  expect(await invoke("good", "failEarly")).toBe("Unhandled");
  await invoke("good", "send");
  expect(listWarnings("good")).toEqual([]);
});

test.each([
  ["publish", /sns:Publish on .*t-news, so AWS would deny it.*addProducer/],
  ["put", /dynamodb:PutItem on .*table\/items, .*Grant the function/],
  ["upload", /s3:PutObject on arn:aws:s3:::files\//],
  ["putEvent", /events:PutEvents on .*:event-bus\/shop,/],
  ["readSecret", /secretsmanager:GetSecretValue on .*:secret:key-\w{6},/],
  ["commit", /dynamodb:PutItem on .*table\/once, .*grantTransactions/],
  ["forgetSend", /a send \(orders.new\) outlived its invocation.*Await it/],
  ["forgetCommit", /a transaction \(once\) outlived/],
  ["forgetPut", /a request to dynamodb outlived/],
  ["forgetPing", /a request to 127.0.0.1 outlived/],
])("runs the mistake %s, and warns once", async (action, pattern) => {
  const listMatches = () => listWarnings("bad").filter((text) => pattern.test(text));
  expect(await invoke("bad", action)).toBeUndefined();
  await vi.waitFor(() => expect(listMatches()).not.toEqual([]), longWait);
  await invoke("bad", action);
  expect(listMatches()).toHaveLength(1);
});

test.each([
  ["node22", []],
  ["node24", [expect.stringMatching(/three parameters.*Node.js 24.*Remove the callback/)]],
])("runs a handler with three parameters on %s", async (name, expected) => {
  expect(await invoke(name)).toBeUndefined();
  expect(listWarnings(name)).toEqual(expected);
});

test("warns once of a function that sends without any addProducer", async () => {
  for (const action of ["send", "publish"]) await invoke("unbound", action);
  expect(listWarnings("unbound")).toEqual([expect.stringMatching(/has no broker.*addProducer/)]);
});

async function invoke(FunctionName: string, action?: string) {
  const command = new InvokeCommand({ FunctionName, Payload: JSON.stringify({ action }) });
  return (await app.clientsFor("us-east-1").lambda.send(command)).FunctionError;
}

function listWarnings(name: string) {
  return app.warnings.filter((text) => text.startsWith(`Web/${name}:`));
}
