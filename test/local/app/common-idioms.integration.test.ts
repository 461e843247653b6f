import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ScanCommand } from "@aws-sdk/client-dynamodb";
import { InvokeCommand } from "@aws-sdk/client-lambda";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { type LocalApp, synthesizeApp } from "../../../local/index.ts";
import { startApp } from "../../../local/start-app.ts";
import { longWait } from "../../support/eventually.ts";
import { createAppProject } from "./project.ts";

const { folder } = createAppProject({
  "package.json": { type: "module" },
  "app.mjs": `
    import { App, Duration, Fn, RemovalPolicy, Stack } from "aws-cdk-lib";
    import { Table } from "aws-cdk-lib/aws-dynamodb";
    import { Key } from "aws-cdk-lib/aws-kms";
    import { Code, Function, Runtime } from "aws-cdk-lib/aws-lambda";
    import { NodejsFunction } from "aws-cdk-lib/aws-lambda-nodejs";
    import { Bucket } from "aws-cdk-lib/aws-s3";
    import { CfnQueue, Queue } from "aws-cdk-lib/aws-sqs";
    import { AwsCustomResource } from "aws-cdk-lib/custom-resources";
    import { BrokerStack, readNetwork, SpanMqFunction } from "spanmq/cdk";
    import { brokers } from "./lib/brokers.mjs";
    import "./lib/tags.cjs";
    const app = new App();
    const network = readNetwork({ network: "shop", brokers });
    const eu = new BrokerStack(app, "Eu", { network, broker: "eu" });
    const stack = new Stack(app, "App");
    const key = (name) => ({ name, type: "S" });
    const suffix = Fn.select(4, Fn.split("-", Fn.select(2, Fn.split("/", stack.stackId))));
    const orders = new Table(stack, "Orders", { tableName: "orders-" + suffix, partitionKey: key("id") });
    orders.addGlobalSecondaryIndex({ indexName: "byTwo", partitionKeys: [key("a"), key("b")] });
    const zone = Fn.select(1, Fn.getAzs());
    new Table(stack, "Zoned", { tableName: "zoned-" + zone, partitionKey: key("id") });
    new CfnQueue(eu, "Odd", { queueName: "odd", fifoQueue: true });
    new Key(stack, "Key");
    new Bucket(stack, "Files", { autoDeleteObjects: true, removalPolicy: RemovalPolicy.DESTROY });
    const onCreate = { service: "SQS", action: "listQueues", physicalResourceId: { id: "a" } };
    new AwsCustomResource(stack, "Seed", { onCreate, policy: { resources: ["*"], statements: [] } });

    const props = { runtime: Runtime.NODEJS_22_X, timeout: Duration.minutes(10) };
    const source = { ...props, entry: "main.mjs", handler: "refund" };
    const asset = { ...props, code: Code.fromAsset("asset"), handler: "index.refund" };
    const own = new SpanMqFunction(stack, "Own", source);
    for (const fn of [own, new NodejsFunction(stack, "Node", source), new Function(stack, "Asset", asset)])
      fn.node.defaultChild.handler = "/opt/nodejs/node_modules/wrapper/handler.handler";
    orders.grantReadData(own);
    for (const name of ["legacy", "extra"]) Table.fromTableName(stack, name, name).grantReadData(own);
    Queue.fromQueueArn(stack, "Old", "arn:aws:sqs:eu-west-1:111122223333:old").grantSendMessages(own);
    new Function(stack, "Busy", { ...asset, functionName: "busy", handler: "index.busy" });
    new SpanMqFunction(stack, "Loop", { ...source, handler: "loop" });`,
  "lib/brokers.mjs":
    'export const brokers = { eu: { region: "eu-west-1", account: "111122223333" } };',
  "lib/tags.cjs": "",
  "main.mjs": `
    export const handler = () => "the wrong export";
    export const refund = (event) => ({ refunded: event });
    export function loop() { console.log("looping"); for (;;); }`,
  "asset/index.js": `
    exports.refund = (event) => ({ refunded: require("./lib.js")(event) });
    exports.busy = async (event) => event?.ends ?? new Promise(() => {});`,
  "asset/lib.js": "module.exports = (event) => event;",
});
const assembly = join(folder, "assembly");
const lines: string[] = [];
let app: LocalApp;
let sources: readonly string[];

beforeAll(async () => {
  await synthesizeApp({ app: folder }, assembly);
  ({ app, sources } = await startApp({
    app: folder,
    assembly,
    tables: [{ name: "extra", partitionKey: "id" }],
    stopTimeoutMs: 0,
    onHandlerOutput: (line) => lines.push(line),
  }));
}, 400_000);

afterAll(() => app?.stop());

test("lists what it cannot create or find, but not the CDK's helpers or keys", () => {
  const wrapper = "the wrapper /opt/nodejs/node_modules/wrapper/handler.handler";
  expect(app.omitted).toEqual([
    expect.stringMatching(/^Eu\/Odd: AWS::SQS::Queue, which cannot be created: .*fifo/i),
    "App/Orders: the index byTwo, whose key has several attributes",
    "App/Seed: Custom::AWS",
    `App/Own: ${wrapper}; the table legacy, which the app does not create; ` +
      "the queue old, which the app does not create",
    `App/Node: ${wrapper}`,
    `App/Asset: ${wrapper}`,
  ]);
});

test.for(["orders-000000000000", "zoned-not-local-Fn-Select"])("creates table %s", async (name) => {
  expect(await scan(name)).toMatchObject({ Count: 0 });
});

test("names a missing table in its error", async () => {
  await expect(scan("legacy")).rejects.toMatchObject({
    name: "ResourceNotFoundException",
    message: expect.stringContaining("Table: legacy not found"),
  });
});

test.for(["App/Own", "App/Node", "App/Asset"])("runs the wrapped export of %s", async (path) => {
  expect(await app.invoke(path)).toEqual({ refunded: {} });
});

test.for([null, "text", { Records: 1 }, { Records: [null] }, { Records: [{ dynamodb: {} }] }])(
  "invokes a function with the event %j",
  async (event) => {
    expect(await app.invoke("App/Asset", event)).toEqual({ refunded: event });
  },
);

test("lists the functions if invoke names none of them", async () => {
  await expect(app.invoke("Own")).rejects.toThrow(/no function Own runs .* App\/Own, App\/Node/);
});

test("points other processes at the local S3", () => {
  expect(app.environmentFor("eu-west-1").AWS_ENDPOINT_URL_S3).toMatch(/^http:\/\/127\.0\.0\.1:/);
});

test("knows the files whose edits need a restart", () => {
  const own = sources.filter((path) => path.startsWith(folder)).sort();
  const names = ["app.mjs", "cdk.json", "lib/brokers.mjs", "lib/tags.cjs"];
  expect([...new Set(own)]).toEqual(names.map((name) => join(folder, name)));
});

test("limits a function's instances and says so, but answers a caller", async () => {
  const { lambda } = app.clientsFor("eu-west-1");
  for (let count = 0; count < 12; count += 1)
    await lambda.send(new InvokeCommand({ FunctionName: "busy", InvocationType: "Event" }));
  expect(await app.invoke("App/Busy", { ends: true })).toBe(true);
  expect(lines.filter((line) => line.includes("local limit"))).toEqual([
    expect.stringContaining("App/Busy has reached the local limit of 10 instances"),
  ]);
});

test("stops although a function is in an endless loop", async () => {
  const { lambda } = app.clientsFor("eu-west-1");
  const template = readFileSync(join(assembly, "App.template.json"), "utf8");
  const FunctionName = `App-${/"(Loop[0-9A-F]{8})"/.exec(template)?.[1]}`;
  await lambda.send(new InvokeCommand({ FunctionName, InvocationType: "Event" }));
  await vi.waitFor(() => expect(lines).toContain("App/Loop | looping"), longWait);
  await app.stop();
  expect(lines.join("\n")).toContain("App/Loop failed: the network has stopped");
});

test("does not start without one of a broker's resources", async () => {
  const file = join(assembly, "Eu.template.json");
  const template = readFileSync(file, "utf8");
  onTestFinished(() => writeFileSync(file, template));
  writeFileSync(file, template.replace('"odd"', '"spanmq-shop-eu-q-odd"'));
  await expect(startApp({ app: folder, assembly })).rejects.toThrow("Eu/Odd cannot be created");
});

function scan(TableName: string) {
  return app.clientsFor("eu-west-1").dynamodb.send(new ScanCommand({ TableName }));
}
