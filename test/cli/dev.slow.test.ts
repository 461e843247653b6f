import { appendFileSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { createAppProject } from "../local/app/project.ts";
import { eventually } from "../support/eventually.ts";
import { type RunningCli, runCli, startCli } from "./run-cli.ts";
import { runInProcess } from "./run-in-process.ts";

const consumers = ["plain", "guarded"].map((destination) => ({
  destination,
  countsFailures: true,
}));
const destinationPolicies = [{ destination: "queue://>", visibilityTimeoutSeconds: 180 }];
const us = { region: "eu-north-1", queues: ["plain", "guarded"], consumers, destinationPolicies };

// Another app deploys the broker.
const { folder: cwd } = createAppProject({
  "network.jsonc": { network: "shop", brokers: { us } },
  "app.mjs": `
    import { App, Stack } from "aws-cdk-lib";
    import { AuditTable, Broker, loadNetworkSync, SpanMqFunction } from "spanmq/cdk";
    const app = new App();
    const env = { region: process.env.CDK_DEFAULT_REGION };
    const stack = new Stack(app, app.node.getContext("name"), { env });
    const us = Broker.fromNetwork(stack, "Us", { network: loadNetworkSync(), broker: "us" });
    const table = new AuditTable(stack, "Once");
    const environment = { TABLE: table.tableName };
    const create = (handler) =>
      new SpanMqFunction(stack, handler, { entry: "main.ts", handler, environment });
    create("api").addFunctionUrl();
    us.queue("plain").addConsumer(create("plain"));
    const guarded = create("guarded");
    us.queue("guarded").addConsumer(guarded);
    table.grantClaims(guarded);`,
  "main.ts": `
    import { createHandler, dynamoStore } from "spanmq";
    export const api = async () => process.env.GREETING;
    export const plain = createHandler(({ text }) => {
      console.log(text);
      while (text === "loop");
    });
    export const guarded = createHandler(() => {}, {
      once: { store: dynamoStore({ table: process.env.TABLE }), handlerTimeout: 30_000 },
    });`,
});

let dev: RunningCli;
let announcement: string;
let env: Record<string, string>;

beforeAll(async () => {
  const flags = "--port 0 --seed 7 --context name=App --env App/api:GREETING=hi";
  const args = ["dev", basename(cwd), "--write-env", join(cwd, ".env"), ...flags.split(" ")];
  dev = startCli(args, { cwd: dirname(cwd), input: "fail us s3\ninvoke App/api\n" });
  await dev.waitFor("stderr", "Press Ctrl-C to stop");
  announcement = await dev.waitFor("stdout", "#token=");
  const exports = readFileSync(join(cwd, ".env"), "utf8").matchAll(/^export (\w+)=(.*)$/gm);
  env = Object.fromEntries([...exports].map(([, name, value]) => [name, value]));
}, 400_000);

test("prints a function's URL, and a line for each request", async () => {
  const [, url] = /^App\/api +(\S+)$/m.exec(announcement) ?? [];
  expect(await (await fetch(`${url}hello`)).text()).toBe("hi");
  expect(await dev.waitFor("stdout", "GET")).toMatch(
    /^[\d:]{8} +us +App\/api +GET \/hello +200 +\d+ ms$/m,
  );
});

test.each([
  ["status --broker us", 0],
  ["destinations", 0],
  ["browse missing --broker us", 1],
])("%s exits although a call is still pending", async (command, code) => {
  // The timer stands in for the SDK's retries of a region that hangs.
  const NODE_OPTIONS = "--import=data:text/javascript,setInterval(()=>{},1000)";
  const result = await runCli(command.split(" "), { cwd, env: { ...env, NODE_OPTIONS } });
  expect(result).toMatchObject({ code });
});

test("prints its port, and suggests options that reach the network", async () => {
  const { port } = new URL(String(env.AWS_ENDPOINT_URL_SQS));
  const { networkArgs } = await callConsole("settings", {});
  expect(await dev.waitFor("stderr", "Ctrl-C")).toContain(`Give other commands --port ${port} `);
  expect(await runInProcess(["destinations", ...networkArgs], { cwd: dirname(cwd) })).toMatchObject(
    {
      code: 0,
      stdout: expect.stringContaining("guarded"),
    },
  );
});

test("prints a delivery and its output, and sends it again from the console", async () => {
  await runInProcess(["send", "plain", "parcel"], { cwd, env });
  await dev.waitFor("stdout", "App/plain | parcel");
  expect(await dev.waitFor("stdout", "queue://plain")).toMatch(
    /App\/plain +queue:\/\/plain +ok +\d+ ms +id /,
  );
  const { items } = await callConsole("listActivity", { filter: "parcel" });
  await callConsole("resendActivity", { sequence: items[0]?.sequence });
  await eventually(async () => new Set(await listIds("plain", "ok")).size).toBe(2);
});

test("with a seed, repeats messages, which once then skips", async () => {
  await dev.waitFor("stderr", "with seed 7");
  for (const queue of ["plain", "guarded"])
    await runInProcess(["send", queue, "x", "--count", "50"], { cwd, env });
  const countRepeats = (ids: string[]) => ids.length - new Set(ids).size;
  await eventually(() => listIds("plain", "ok").then(countRepeats)).toBeGreaterThan(0);
  await eventually(() => listIds("guarded", "skipped")).not.toEqual([]);
  await eventually(() => listIds("guarded", "ok")).toHaveLength(50);
  expect(countRepeats(await listIds("guarded", "ok"))).toBe(0);
});

test("runs a function for the typed command invoke", async () => {
  expect(await dev.waitFor("stderr", "returned")).toContain('App/api returned "hi"');
});

test("advises a restart after an edit to the CDK app", async () => {
  appendFileSync(join(cwd, "app.mjs"), "\n");
  expect(await dev.waitFor("stderr", "has changed")).toMatch(
    /app\.mjs has changed, but only functions reload\. Restart/,
  );
});

test("reads drill commands, and exits at Ctrl-C", async () => {
  await dev.waitFor("stderr", "Failed s3 in us.");
  await runInProcess(["send", "plain", "loop"], { cwd, env });
  await dev.waitFor("stdout", "App/plain | loop");
  dev.child.kill("SIGINT");
  expect(await dev.result).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining("warning"),
  });
  expect((await dev.result).stdout).toContain("App/plain failed: the network has stopped");
});

async function listIds(queue: string, outcome: string): Promise<string[]> {
  const pattern = new RegExp(`(?<=queue://${queue} +${outcome} .* id )\\S+\\n`, "g");
  return (await dev.waitFor("stdout", "")).match(pattern) ?? [];
}

async function callConsole(operation: string, input: object) {
  const [, url, token] = /^console +(\S+)#token=(\S+)/m.exec(announcement) ?? [];
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(`${url}api/${operation}`, {
    method: "POST",
    headers,
    body: JSON.stringify(input),
  });
  expect(response.status, await response.clone().text()).toBe(200);
  return (await response.json()) as { items: { sequence: number }[]; networkArgs: string[] };
}
