import { Stack } from "aws-cdk-lib";
import { AccountRootPrincipal, Role } from "aws-cdk-lib/aws-iam";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { expect, test } from "vitest";
import { Broker, readNetwork } from "../../infra/index.ts";
import { resolveTemplate } from "../support/template/deployed.ts";
import { anApp, usAccount } from "../support/template/networks.ts";
import { listAccess, shared } from "../support/template/shared-network.ts";
import { createDirectory, runCli } from "./run-cli.ts";
import { runInProcess } from "./run-in-process.ts";

const unplaced = { network: "shop", brokers: { us: { region: "us-east-1" } } };
const consumers = Array.from({ length: 50 }, (_, index) => ({
  destination: `jobs${index}`,
  sqsEndpoint: true,
}));
const sidecars = {
  network: "shop",
  defaults: {
    policy: { visibilityTimeoutSeconds: 60, redeliveryPolicy: { maximumRedeliveries: 2 } },
  },
  brokers: {
    us: { region: "us-east-1", account: usAccount, consumers },
    eu: { region: "eu-west-1", account: usAccount, consumers },
  },
  links: [{ link: "us <-> eu", standby: "sync" }],
};
const cwd = createDirectory({
  "network.jsonc": shared,
  "unplaced.jsonc": unplaced,
  "sidecars.jsonc": sidecars,
});

/** Makes the command's process behave as if the CDK were not installed. */
const hideCdk = `
  import Module from "node:module";
  function check(name) {
    if (/^(aws-cdk-lib|constructs)/.test(name))
      throw Object.assign(new Error(name + " is not installed"), { code: "MODULE_NOT_FOUND" });
  }
  Module.registerHooks({ resolve: (name, context, next) => check(name) ?? next(name, context) });
  const resolve = Module._resolveFilename;
  Module._resolveFilename = (name, ...rest) => check(name) ?? resolve(name, ...rest);`;
const withoutCdk = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hideCdk)}` };

function runPolicy(flags: string) {
  return runInProcess(["policy", "-b", "us", ...flags.split(" ")], { cwd });
}

const grants: Record<string, (us: Broker, fn: LambdaFunction) => unknown> = {
  "--send orders.> legacy topic://prices": (us, fn) =>
    us.grantSend(fn, "orders.>", "legacy", "topic://prices"),
  "--consume orders.new --request jobs.fifo": (us, fn) => [
    us.grantConsume(fn, "orders.new"),
    us.grantRequest(fn, "jobs.fifo"),
  ],
  "--lambda orders.new --durable audit:prices": (us, fn) => [
    us.queue("orders.new").addConsumer(fn),
    us.durableSubscription("audit:prices").addConsumer(fn),
  ],
  "--read-only --json": (us, fn) => us.grantReadOnly(fn),
  "--operate": (us, fn) => us.grantOperate(fn),
};

const stack = new Stack(anApp(), "Team", { env: { region: "us-east-1", account: usAccount } });
const us = Broker.fromNetwork(stack, "Us", { network: readNetwork(shared), broker: "us" });
for (const [index, grant] of Object.values(grants).entries()) {
  const roleName = `role${index}`;
  const role = new Role(stack, roleName, { roleName, assumedBy: new AccountRootPrincipal() });
  const code = Code.fromInline("exports.handler = async () => {}");
  const props = { role, code, runtime: Runtime.NODEJS_26_X, handler: "index.handler" };
  grant(us, new LambdaFunction(stack, `Fn${index}`, props));
}
const template = resolveTemplate(stack);

/** The CDK joins statements that differ only in their keys. These calls name one key either way. */
function listAccessByKey(statements: Parameters<typeof listAccess>[0]): string[] {
  const lines = listAccess(statements).flatMap((line) => {
    const [, before, keys, after] =
      /^(dynamodb:(?:Get|Update)Item .*?Keys":)(\[.*?\])(.*)$/.exec(line) ?? [];
    return keys ? JSON.parse(keys).map((key: string) => `${before}${key}${after}`) : line;
  });
  return [...new Set(lines)].sort();
}

test.for(Object.keys(grants))(
  "%s prints the CDK's grant without loading the CDK",
  async (flags) => {
    const args = ["policy", "-b", "us", ...flags.split(" ")];
    const { code, stdout, stderr } = await runCli(args, { cwd, env: withoutCdk });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    const { Version, Statement } = JSON.parse(stdout);
    expect(Version).toBe("2012-10-17");
    const granted = template.identityPolicy(`role${Object.keys(grants).indexOf(flags)}`);
    expect(listAccessByKey(Statement)).toEqual(listAccessByKey(granted));
  },
);

test("--transaction-table prints the grants on the table and its index", async () => {
  const { stdout } = await runPolicy("--transaction-table once");
  const table = `arn:aws:dynamodb:us-east-1:${usAccount}:table/once`;
  expect(JSON.parse(stdout).Statement).toEqual([
    { Effect: "Allow", Action: ["dynamodb:GetItem", "dynamodb:PutItem"], Resource: [table] },
    { Effect: "Allow", Action: ["dynamodb:Scan"], Resource: [`${table}/index/pending`] },
  ]);
});

test("--account places a broker that names none, and a long policy gets a warning", async () => {
  const queues = Array.from({ length: 120 }, (_, index) => `queue${index}`).join(" ");
  expect(await runPolicy(`-c unplaced.jsonc --account ${usAccount} --send ${queues}`)).toEqual({
    code: 0,
    stdout: expect.stringContaining(`arn:aws:sqs:us-east-1:${usAccount}:spanmq-shop-us-q-queue7`),
    stderr: expect.stringContaining("a managed policy holds 6144. Pass --split"),
  });
});

test.for([
  ["jobs0", 1],
  ["jobs0 jobs1 jobs2", 2],
  [">", 8],
] as const)(
  "--split gives a sidecar of %s its grants in %i policies that fit",
  async ([names, count]) => {
    const flags = `-c sidecars.jsonc --consume ${names}`;
    const [whole, split] = await Promise.all([runPolicy(flags), runPolicy(`${flags} --split`)]);
    expect(split).toMatchObject({ code: 0, stderr: "" });
    const policies: { Statement: never[] }[] = JSON.parse(split.stdout);
    expect(policies).toHaveLength(count);
    for (const policy of policies) expect(JSON.stringify(policy).length).toBeLessThanOrEqual(6_144);
    expect(listAccessByKey(policies.flatMap(({ Statement }) => Statement))).toEqual(
      listAccessByKey(JSON.parse(whole.stdout).Statement),
    );
  },
);

test("--split warns of more policies than a role takes, and is no grant", async () => {
  const split = (length: number) =>
    runPolicy(`--send ${Array.from({ length }, (_, index) => `queue${index}`).join(" ")} --split`);
  const fitting = await split(1_000);
  expect(JSON.parse(fitting.stdout).length).toBeGreaterThan(10);
  expect(fitting).toMatchObject({ code: 0, stderr: "" });
  expect(await split(2_000)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("IAM attaches 20 to a role"),
  });
  expect(await runPolicy("--split")).toMatchObject({ code: 2 });
});

test.for([
  ["-c unplaced.jsonc --send orders", "Pass --account"],
  ["-c network.jsonc", "Name at least one grant"],
  ["--account 123 --operate", "12 digits"],
  ["--send topic:prices", "queue:// or topic://"],
  ["--lambda orders.> topic://prices orders.nwe", "did you mean queue://orders.new?"],
  ["--lambda prices", "did you mean topic://prices?"],
] as const)("%s is refused with advice", async ([flags, advice]) => {
  expect(await runPolicy(flags)).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining(advice),
  });
});

test("export says how to install the CDK library", async () => {
  expect(await runCli(["export"], { cwd, env: withoutCdk })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("npm install --save-dev aws-cdk-lib constructs"),
  });
});

test("export refuses a directory with another program's manifest", async () => {
  const out = createDirectory({ "manifest.json": { version: "48.0.0" } });
  expect(await runInProcess(["export", "--out", out], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("Choose another --out"),
  });
});
