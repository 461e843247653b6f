import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { createDirectory, type RunningCli, runCli, startCli } from "./run-cli.ts";
import { runInProcess } from "./run-in-process.ts";

const queues = ["uploads", "jobs.fifo"].map((name) => ({ name, entry: true }));
const cwd = createDirectory({
  "network.jsonc": {
    network: "media-dev",
    bestEffortFifoQueues: ["jobs.fifo"],
    brokers: { us: { region: "us-east-1", queues } },
  },
  "print.mjs": `export const handler = ({ Records }) => {
    const { LABEL = "none", SECOND = "none" } = process.env;
    console.log(\`handled \${Records.length} of \${Records[0].body} with \${LABEL} and \${SECOND}\`);
  };`,
});

let local: RunningCli;
let env: Record<string, string>;

beforeAll(async () => {
  const uploads = ["--handler", "uploads=print.mjs", "--batch-size", "12", "--batch-window", "300"];
  const variables = ["--env", "LABEL=a=b", "--env", "SECOND=2"];
  const flags = [...uploads, ...variables, "--handler", "jobs.fifo=print.mjs"];
  local = startCli(["local", ...flags, "--port", "0", "--no-console", "--json"], { cwd });
  env = JSON.parse(await local.waitFor("stdout", "\n")).environment;
});

test("passes events from an entry queue to a handler with its own batch and variables", async () => {
  const args = ["send", "uploads", "--entry", "--count", "12"];
  expect(await runCli(args, { cwd, env, input: "event" })).toMatchObject({ code: 0 });
  expect(await local.waitFor("stderr", "of event")).toContain("handled 12 of event with a=b and 2");
});

test("delivers a repeated FIFO sample to a handler that has the default settings", async () => {
  const args = ["send", "jobs.fifo", "job", "--entry", "--group-id", "g", "--count", "2", "--json"];
  const { stdout } = await runInProcess(args, { cwd, env });
  expect(new Set(stdout.trim().split("\n")).size).toBe(2);
  expect(await local.waitFor("stderr", "of job")).toContain("handled 1 of job with none and none");
});

test.for([
  ["send other x --entry", "has one for queue://jobs.fifo, queue://uploads"],
  ["send jobs.fifo x --entry", "pass --group-id"],
  ["send uploads  --entry", "needs a body"],
  ["send uploads x --entry --ttl 5s", "cannot be used with"],
  ["local --batch-size 5", "after the --handler"],
  ["local --handler a=print.mjs --env LABEL", "NAME=VALUE"],
] as const)("refuses %s", async ([command, reason]) => {
  const { code, stderr } = await runInProcess(command.split(" "), { cwd, env });
  expect(stderr).toContain(reason);
  expect(code).not.toBe(0);
});

test("says when the network file has changed", async () => {
  expect(await local.waitFor("stderr", "Ctrl-C")).not.toContain("has changed");
  appendFileSync(join(cwd, "network.jsonc"), "\n// An edit");
  expect(await local.waitFor("stderr", "has changed")).toContain("Restart this command");
});
