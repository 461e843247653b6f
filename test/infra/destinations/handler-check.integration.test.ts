import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { App, Stack, Stage } from "aws-cdk-lib";
import { Annotations, Match, Template } from "aws-cdk-lib/assertions";
import {
  Code,
  type IFunction,
  Function as LambdaFunction,
  Runtime,
  StartingPosition,
} from "aws-cdk-lib/aws-lambda";
import { SqsEventSource } from "aws-cdk-lib/aws-lambda-event-sources";
import { NodejsFunction } from "aws-cdk-lib/aws-lambda-nodejs";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { buildSync } from "esbuild";
import { afterAll, describe, expect, test } from "vitest";
import {
  AuditTable,
  Broker,
  BrokerStack,
  readNetwork,
  SpanMqFunction,
} from "../../../infra/index.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { usAccount } from "../../support/template/networks.ts";

const env = { region: "us-east-1", account: usAccount };
const network = readNetwork({
  network: "n",
  brokers: {
    us: {
      ...env,
      queues: ["jobs"],
      consumers: [
        { destination: "counted", countsFailures: true },
        { destination: "listed" },
        { destination: "shared", worker: true },
      ],
      destinationPolicies: [{ destination: "queue://>", visibilityTimeoutSeconds: 180 }],
    },
  },
});
const folder = mkdtempSync(join(tmpdir(), "spanmq-"));
afterAll(() => rmSync(folder, { recursive: true }));

function toCode(files: Record<string, string>) {
  const root = mkdtempSync(join(folder, "code-"));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  return { code: Code.fromAsset(root), handler: "index.handler" };
}

/** Returns the minified bundle of a function that calls one of the client's exports. */
function bundleCall(name: string): string {
  return bundle(`import { ${name} } from "./client/index.ts"; export const handler = ${name}();`);
}

function bundle(contents: string): string {
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: process.cwd() },
    bundle: true,
    minify: true,
    platform: "node",
    packages: "external",
    write: false,
  });
  return outputFiles[0]?.text ?? "";
}

function synthesise(props: object, options = {}, context = {}, queue = "jobs") {
  const stack = new Stack(new App({ context, builtinCloudFormationValidation: false }), "App", {
    env,
  });
  const broker = Broker.fromNetwork(stack, "Us", { network, broker: "us" });
  broker.queue(queue).addConsumer(new SpanMqFunction(stack, "Bill", props), options);
  const pattern = Match.stringLikeRegexp("no SpanMQ handler");
  const warnings = Annotations.fromStack(stack).findWarning("*", pattern);
  return { warnings: warnings.map(({ entry }) => entry.data), template: Template.fromStack(stack) };
}

const plain = "exports.handler = async () => {};";

const stated = { countsFailures: true };

test.for(["jobs", "shared"])("refuses the bundle of a plain handler on the queue %s", (queue) => {
  const entry = join(import.meta.dirname, "../spanmq-function.entry.ts");
  expect(() => synthesise({ entry }, {}, {}, queue)).toThrow(
    /^queue \w+: App\/Bill has countsFailures.*set countsFailures to false.*layer.*set it to true/,
  );
});

test.for(["createHandler", "createBatchHandler", "workerMiddleware"])(
  "accepts a bundle that calls only %s",
  (name) => {
    expect(synthesise(toCode({ "index.js": bundleCall(name) })).warnings).toEqual([]);
  },
);

test.for(["onceInLambda", "connect"])("refuses a bundle that calls only %s", (name) => {
  expect(() => synthesise(toCode({ "index.js": bundleCall(name) }))).toThrow("no SpanMQ handler");
});

test.for([
  ["a layer's handler", 'module.exports = require("/opt/nodejs/bill.js");'],
  ["a placeholder", plain],
] as const)(
  "only warns of %s, if the app or its network file says that it counts",
  ([, script]) => {
    const code = () => toCode({ "index.js": script });
    expect(synthesise(code(), stated).warnings).toHaveLength(1);
    expect(synthesise(code(), {}, {}, "counted").warnings).toHaveLength(1);
  },
);

test.for<[string, Record<string, string>, object?, object?]>([
  ["requires SpanMQ from a layer", { "index.js": 'require("spanmq")' }],
  ["imports SpanMQ from a layer", { "index.mjs": 'import{createHandler}from"spanmq"' }],
  ["has several scripts", { "index.js": plain, "other.js": plain }],
  ["has node_modules", { "index.js": plain, "node_modules/a/index.js": plain }],
  ["leaves the count to SQS", { "index.js": plain }, { countsFailures: false }],
  ["is not bundled by this command", { "index.js": plain }, {}, { "aws:cdk:bundling-stacks": [] }],
])("does not warn of a function that %s", ([, files, options, context]) => {
  expect(synthesise(toCode(files), options, context).warnings).toEqual([]);
});

test("the warning does not change the template", () => {
  const results = [plain, 'require("spanmq")'].map((code) =>
    synthesise(toCode({ "index.js": code }), stated),
  );
  expect(results.map(({ warnings }) => warnings.length)).toEqual([1, 0]);
  const [warningd, silent] = results.map(({ template }) =>
    JSON.stringify(template.toJSON()).replace(/\w+\.zip/, ""),
  );
  expect(warningd).toBe(silent);
});

describe("a team's own function", () => {
  const handler = { "index.js": bundleCall("createHandler") };

  /** Returns the warnings that SQS counts. Only the function's stack is bundled. */
  function addConsumer(files: Record<string, string>, options = {}, queue = "jobs"): string[] {
    const app = new App({ context: { "aws:cdk:bundling-stacks": ["App"] } });
    const props = { ...toCode(files), runtime: Runtime.NODEJS_26_X };
    const fn = new LambdaFunction(new Stack(app, "App", { env }), "Bill", props);
    new BrokerStack(app, "Us", { network, broker: "us" }).queue(queue).addConsumer(fn, options);
    return listAnnotations(app, "warning").filter((text) => text.includes("SQS counts"));
  }

  test.for([
    ["jobs", "pass countsFailures: true to addConsumer"],
    ["listed", 'set "countsFailures": true in its entry'],
  ] as const)("with a SpanMQ handler is refused if SQS would count for %s", ([queue, remedy]) => {
    expect(() => addConsumer(handler, {}, queue)).toThrow(
      new RegExp(`^queue ${queue}: App/Bill bundles a SpanMQ handler.*${remedy}`),
    );
  });

  test.for([
    [{ countsFailures: true }, "jobs"],
    [{ countsFailures: false }, "jobs"],
    [{}, "counted"],
  ] as const)("with a SpanMQ handler is accepted with %j on the queue %s", ([options, queue]) => {
    expect(addConsumer(handler, options, queue)).toEqual([]);
  });

  test.for<[string, () => Record<string, string>]>([
    ["is plain", () => ({ "index.js": plain })],
    ["has several scripts", () => ({ ...handler, "other.js": plain })],
    [
      "is plain CommonJS, and requires send",
      () => ({
        "index.js": bundle(
          'const { send } = require("./client/index.ts"); exports.handler = () => send("a", "b");',
        ),
      }),
    ],
  ])("only gets a warning if it %s", ([, listFiles]) => {
    expect(addConsumer(listFiles())).toHaveLength(1);
  });
});

describe("the CDK's own event source", () => {
  const reports = ["ReportBatchItemFailures"];
  const runtime = Runtime.NODEJS_26_X;
  const inline = { code: Code.fromInline("//"), handler: "index.handler" };

  function createStack(): Stack {
    const app = new App({ builtinCloudFormationValidation: false });
    return new Stack(new Stage(app, "Prod"), "App", { env });
  }

  function readResponseTypes(stack: Stack): unknown[] {
    const mappings = Template.fromStack(stack).findResources("AWS::Lambda::EventSourceMapping");
    return Object.values(mappings).map(({ Properties }) => Properties.FunctionResponseTypes);
  }

  function addPlainFunction(stack: Stack, files: Record<string, string>): void {
    const fn = new NodejsFunction(stack, "Bill", { ...toCode(files), runtime });
    fn.addEventSource(new SqsEventSource(new Queue(stack, "Jobs")));
  }

  test("reports a SpanMqFunction's failures, also through an alias or a version, but not a stream's", () => {
    const stack = createStack();
    const fn = new SpanMqFunction(stack, "Bill", inline);
    const queue = new Queue(stack, "Jobs");
    for (const target of [fn, fn.addAlias("live"), fn.currentVersion])
      target.addEventSource(new SqsEventSource(queue));
    fn.addEventSourceMapping("Own", { eventSourceArn: queue.queueArn });
    const eventSourceArn = `arn:aws:kinesis:us-east-1:${usAccount}:stream/clicks`;
    fn.addEventSourceMapping("Stream", {
      eventSourceArn,
      startingPosition: StartingPosition.LATEST,
    });
    expect(readResponseTypes(stack).toSorted()).toEqual([
      reports,
      reports,
      reports,
      reports,
      undefined,
    ]);
  });

  test("stays as it is for a SpanMqFunction that only sends", () => {
    const stack = createStack();
    const fn = new SpanMqFunction(stack, "Bill", toCode({ "index.js": bundleCall("send") }));
    fn.addEventSource(new SqsEventSource(new Queue(stack, "Jobs")));
    expect(readResponseTypes(stack)).toEqual([undefined]);
  });

  test.for([
    ["createHandler", reports],
    ["createBatchHandler", reports],
    ["workerMiddleware", reports],
    ["onceInLambda", reports],
    ["connect", undefined],
  ] as const)("of a NodejsFunction that calls %s has the response types %j", ([name, types]) => {
    const stack = createStack();
    addPlainFunction(stack, { "index.js": bundleCall(name), "node_modules/a/index.js": plain });
    Broker.fromNetwork(stack, "Us", { network, broker: "us" });
    expect(readResponseTypes(stack)).toEqual([types]);
  });

  test.for([
    ['import{onceInLambda as a}from"spanmq"', reports],
    ['import{send}from"spanmq"', undefined],
    ["export const handler = () => ({ batchItemFailures: [] })", undefined],
  ] as const)("of the code %s has the response types %j", ([code, types]) => {
    const stack = createStack();
    new AuditTable(stack, "Once");
    addPlainFunction(stack, { "index.mjs": code });
    expect(readResponseTypes(stack)).toEqual([types]);
  });
});

describe("a function's version of Node.js", () => {
  function connectFunction(
    method: "addConsumer" | "addProducer",
    runtime: Runtime,
    script: string,
  ) {
    const stack = new Stack(new App(), "App", { env });
    const fn = new LambdaFunction(stack, "Bill", { runtime, ...toCode({ "index.js": script }) });
    const broker = Broker.fromNetwork(stack, "Us", { network, broker: "us" });
    broker.queue("jobs")[method](fn.addAlias("live") as IFunction);
  }

  const refusal = /^App\/Bill has the runtime nodejs20\.x.*needs Node\.js 22.*Set runtime/;

  test("is refused below 22 in a SpanMqFunction", () => {
    const props = { runtime: Runtime.NODEJS_20_X, ...toCode({ "index.js": plain }) };
    expect(() => synthesise(props)).toThrow(refusal);
  });

  test.for([
    ["addConsumer", "createHandler"],
    ["addProducer", "send"],
  ] as const)("is refused below 22 by %s, if the bundle calls %s", ([method, name]) => {
    const script = bundleCall(name);
    expect(() => connectFunction(method, Runtime.NODEJS_20_X, script)).toThrow(refusal);
    expect(() => connectFunction(method, Runtime.NODEJS_22_X, script)).not.toThrow();
  });

  test("can be older without the library", () => {
    expect(() => connectFunction("addConsumer", Runtime.NODEJS_20_X, plain)).not.toThrow();
  });
});
