import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { addImportExtensions, readCodeBlocks } from "../support/code-blocks.ts";
import { compileSnippets } from "../support/compile-snippets.ts";

/** The names that a block may use without defining them. */
const globals = `
import type * as cdk from "aws-cdk-lib";
import type * as client from "spanmq";
import type * as constructs from "spanmq/cdk";
import type * as testing from "spanmq/testing";

declare global {
  const connect: typeof client.connect, startNetwork: typeof testing.startNetwork;
  const send: typeof client.send;
  const us: client.Client, eu: typeof us, worker: client.MessageConsumer;
  const network: testing.LocalNetwork;
  const broker: constructs.BrokerStack, usStack: typeof broker, euStack: typeof broker;

  const app: cdk.App, stack: cdk.Stack, pipeline: cdk.pipelines.CodePipeline;
  const role: cdk.aws_iam.Role, fn: cdk.aws_lambda.Function, accounts: cdk.aws_dynamodb.Table;
  const ordersQueue: cdk.aws_sqs.Queue, archiveQueue: typeof ordersQueue, topic: cdk.aws_sns.Topic;
  const vpc: cdk.aws_ec2.IVpc, application: cdk.aws_ec2.IConnectable, gateway: constructs.GatewayService;
  const certificate: cdk.aws_certificatemanager.ICertificate, hostedZone: cdk.aws_route53.IHostedZone;
  const Duration: typeof cdk.Duration, Stage: typeof cdk.Stage, lambda: typeof cdk.aws_lambda;
  const SpanMqFunction: typeof constructs.SpanMqFunction;

  const expect: typeof import("vitest").expect, pool: import("pg").Pool;
  const test: typeof import("vitest").test;
  const readFile: typeof import("node:fs/promises").readFile;

  // The reader's own code
  type Payment = { account: string; amount: number };
  const id: string, order: { id: string }, orders: (typeof order)[], ledger: Set<unknown>;
  function handler(message: client.Message): Promise<void>;
  function insertAll(messages: readonly client.Message[]): Promise<Set<string>>;
  function startBilling(connection: client.Client): Promise<void>;
  function render(text: string, options: { signal: AbortSignal }): Promise<void>;
  function archive(bytes: Uint8Array): Promise<void>;
  function bill(amount: number): Promise<void>;
}`;

test("the manual's code blocks compile against the entry points", { timeout: 120_000 }, () => {
  // test/site compiles the README's code.
  const blocks = globSync("docs/**/*.md")
    .flatMap((page) => [...readCodeBlocks(page)])
    .map(([name, code]) => [name, addImportExtensions(code)]);
  expect(blocks).not.toEqual([]);
  const helpers = globSync("examples/walkthrough/*").map((file) => [
    file,
    readFileSync(file, "utf8"),
  ]);
  const files = {
    ...Object.fromEntries(blocks),
    ...Object.fromEntries(helpers),
    "globals.ts": globals,
    "orders.ts": readFileSync("examples/service/src/orders.ts", "utf8"),
    "api.ts": readFileSync("examples/service/src/api.ts", "utf8"),
    "bill.ts": readFileSync("examples/service/src/bill.ts", "utf8"),
    "inbox.ts": readFileSync("examples/postgres/inbox.ts", "utf8"),
    "uninstalled.d.ts": [
      "@opentelemetry/sdk-node",
      "@sentry/aws-serverless",
      "@aws-lambda-powertools/idempotency*",
    ]
      .map((name) => `declare module "${name}";`)
      .join("\n"),
    // Proves that the compiler checks JavaScript too, with SpanMQ's types.
    "mistake.mjs": "eu.sned();",
  };
  const errors = compileSnippets(files, { checkJs: true, noUncheckedIndexedAccess: false });
  expect(errors).toEqual([expect.stringMatching(/^mistake\.mjs.*'sned'/)]);
});
