import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  CreateStackCommand,
  DescribeStacksCommand,
  UpdateStackCommand,
} from "@aws-sdk/client-cloudformation";
import { CreateBucketCommand, ListBucketsCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { NetworkInput } from "../../core/config/define-network.ts";
import type { ExportedStack, ExportManifest } from "../../infra/export/manifest.ts";
import { receiveBodies } from "../../local/demo/plain-sdk.ts";
import { regions } from "../support/e2e/account.ts";
import { type Cloud, startMiniStackCloud } from "../support/e2e/cloud.ts";
import { runCommand } from "../support/e2e/command.ts";
import { prepareMiniStack } from "../support/e2e/may-run.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const network: NetworkInput = {
  network: "orders",
  brokers: {
    us: { region: regions.us },
    eu: { region: regions.eu, consumers: [{ destination: "queue://orders.new" }] },
  },
  links: ["us <-> eu"],
};

let cloud: Cloud;
let skipReason: string | undefined;
beforeAll(async () => {
  const prepared = await prepareMiniStack(process.env);
  if ("why" in prepared) skipReason = prepared.why;
  else cloud = await startMiniStackCloud(prepared.command);
});
afterAll(() => cloud?.stop());
beforeEach(({ skip }) => skip(skipReason !== undefined, skipReason));

const out = scratchFolder();

async function runExport(input: NetworkInput, TZ = "UTC"): Promise<ExportManifest> {
  const file = join(out, "network.jsonc");
  writeFileSync(file, JSON.stringify(input));
  await runCommand("node", ["cli/spanmq.entry.ts", "export", file, "--out", out], {
    env: { ...cloud.environmentFor(regions.us), TZ } as Record<string, string>,
    signal: new AbortController().signal,
    timeoutMs: 240_000,
  });
  return JSON.parse(readFileSync(join(out, "manifest.json"), "utf8"));
}

/** Does what the guide's commands do. */
async function deploy(stack: ExportedStack, action: "CREATE" | "UPDATE"): Promise<void> {
  const { s3, cloudFormation } = cloud.clientsFor(stack.region);
  const Bucket = `archives-${stack.region}`;
  if (action === "CREATE") await s3.send(new CreateBucketCommand({ Bucket }));
  for (const Key of [stack.template, ...stack.archives])
    await s3.send(new PutObjectCommand({ Bucket, Key, Body: readFileSync(join(out, Key)) }));
  const input = {
    StackName: stack.name,
    TemplateURL: `${cloud.environmentFor(stack.region).AWS_ENDPOINT_URL}/${Bucket}/${stack.template}`,
    Parameters: [{ ParameterKey: stack.bucketParameter, ParameterValue: Bucket }],
    Capabilities: stack.capabilities as "CAPABILITY_NAMED_IAM"[],
  };
  if (action === "CREATE") await cloudFormation.send(new CreateStackCommand(input));
  else await cloudFormation.send(new UpdateStackCommand(input));
  const describe = new DescribeStacksCommand({ StackName: stack.name });
  await expect
    .poll(async () => (await cloudFormation.send(describe)).Stacks?.[0]?.StackStatus, {
      timeout: 200_000,
      interval: 1_000,
    })
    .not.toMatch(/IN_PROGRESS/);
  const { Stacks } = await cloudFormation.send(describe);
  expect(Stacks?.[0]?.StackStatus, cloud.readLogTail()).toBe(`${action}_COMPLETE`);
}

function getUrl(broker: "us" | "eu", name: string, networkName = network.network): string {
  const queue = `spanmq-${networkName}-${broker}-${name}`;
  return `https://sqs.${regions[broker]}.amazonaws.com/${cloud.account}/${queue}`;
}

async function sendAcrossLink(queue: string): Promise<void> {
  const destination = { DataType: "String", StringValue: `queue://${queue}` };
  await cloud.clientsFor(regions.us).sqs.send(
    new SendMessageCommand({
      QueueUrl: getUrl("us", "sys-ingress"),
      MessageBody: "hello",
      MessageAttributes: { destination },
    }),
  );
  const url = getUrl("eu", `q-${queue.replace(".", "-")}`);
  expect(await receiveBodies(cloud.clientsFor(regions.eu).sqs, url, 1, 150_000)).toEqual(["hello"]);
}

// Each test continues from the state that the previous one left.
let first: ExportManifest;

test("an export deploys without a bootstrap, and carries a message over a link", async () => {
  first = await runExport(network);
  for (const stack of first.stacks) {
    const text = readFileSync(join(out, stack.template), "utf8");
    expect(text).not.toMatch(/bootstrap|hnb659fds|cdk-\w+-assets/i);
    expect(Object.keys(JSON.parse(text).Parameters)).toEqual(["ArchiveBucket"]);
    await deploy(stack, "CREATE");
  }
  const { Buckets = [] } = await cloud.clientsFor(regions.us).s3.send(new ListBucketsCommand());
  expect(Buckets.filter(({ Name }) => !Name?.startsWith("archives-"))).toEqual([]);
  await sendAcrossLink("orders.new");
});

test("a later export changes only the edited broker's template, and updates its stack", async () => {
  const edited = structuredClone(network);
  edited.brokers.eu?.consumers?.push({ destination: "queue://orders.paid" });
  const { stacks } = await runExport(edited, "Asia/Tokyo");
  const [us, eu = expect.fail("no stack eu")] = stacks;
  // Object keys contain the hash of their content.
  expect(us).toEqual(first.stacks[0]);
  expect(eu.template).not.toBe(first.stacks[1]?.template);
  const listed = new Set(stacks.flatMap(({ template, archives }) => [template, ...archives]));
  expect(new Set(readdirSync(join(out, "spanmq")).map((name) => `spanmq/${name}`))).toEqual(listed);
  await deploy(eu, "UPDATE");
  await sendAcrossLink("orders.paid");
});

test("an export updates a stack that the CDK deployed, and keeps its messages", async () => {
  const alone = { network: "alone", brokers: { us: { region: regions.us, queues: ["kept"] } } };
  await cloud.bootstrap([regions.us]);
  const assembly = await cloud.deploy(alone);
  const { sqs } = cloud.clientsFor(regions.us);
  const QueueUrl = getUrl("us", "q-kept", "alone");
  await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "kept" }));

  const [stack = expect.fail("no stack")] = (await runExport(alone)).stacks;
  const listResources = (path: string) =>
    Object.keys(JSON.parse(readFileSync(path, "utf8")).Resources);
  expect(listResources(join(out, stack.template))).toEqual(
    listResources(join(assembly, `${stack.name}.template.json`)),
  );
  await deploy(stack, "UPDATE");
  expect(await receiveBodies(sqs, QueueUrl, 1, 30_000)).toEqual(["kept"]);
});
