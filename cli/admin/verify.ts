import { type Command, Option } from "commander";
import type { VerifyCheck, VerifyReport } from "../../admin/verify/types.ts";
import { openAdminNetwork } from "../network/connection.ts";
import { parseDurationMs } from "../terminal/arguments.ts";
import { CliError, exitCodes } from "../terminal/errors.ts";
import { escapeLine, print, printStatus, toJson } from "../terminal/output.ts";
import { waitForShutdownSignal } from "../terminal/shutdown.ts";
import { type AdminFlags, addAdminOptions, getBrokerFilter } from "./command.ts";
import { type Columns, formatTable } from "./table.ts";

interface VerifyFlags extends AdminFlags {
  readonly role?: readonly string[];
  readonly profile?: readonly string[];
  readonly timeout?: number;
  readonly wait?: boolean;
}

const help = `
Tests a queue, a topic and a reply over each link, and a selector, a durable subscription and a delay
at each broker. Each standby replays a test message, and is not promoted. The command creates its
own destinations and removes them, which needs an operator's credentials. The exit code is 1 if a
check or the cleanup fails, or if every check is skipped. If the command is killed, remove its
destinations with "spanmq durable delete" and "spanmq delete".

--role tests permissions boundaries and organisation policies, and not an application's own grants.
First give that role each broker's policy from "spanmq policy --verify".

Examples:
  spanmq verify
  spanmq verify --role arn:aws:iam::123456789012:role/test
  spanmq verify --profile eu=europe --json`;

const columns: Columns<VerifyCheck> = {
  RESULT: ({ result }) => result,
  CHECK: ({ kind, subject }) => `${kind} ${subject}`,
  LATENCY: ({ latencyMs }) => (latencyMs === undefined ? undefined : `${latencyMs} ms`),
  DETAIL: ({ message }) => message,
};

export function addVerifyCommand(program: Command): void {
  const command = program
    .command("verify")
    .description("send real messages through a deployed network, on temporary test destinations")
    .addOption(createAwsOption("--role <arns...>", "send and consume as a role: [BROKER=]ARN"))
    .addOption(createAwsOption("--profile <names...>", "use another AWS profile: [BROKER=]NAME"))
    .option(
      "--timeout <duration>",
      "how long each step may take (default: 90s, and at least 5m for a replay)",
      parseDurationMs,
    )
    .option("--wait", "wait five more minutes, until the test destinations are deleted")
    .action(runVerifyCommand);
  addAdminOptions(command, help);
}

/** A local network has no IAM, so these options would reach AWS. */
function createAwsOption(flags: string, description: string): Option {
  return new Option(flags, description).conflicts(["local", "port"]);
}

async function runVerifyCommand(flags: VerifyFlags, command: Command): Promise<void> {
  const { runVerify } = await import("../../admin/verify/verify.ts");
  const { createRoleAssumer, useProfiles } = await import("./verify-credentials.ts");
  const { role, profile, timeout, wait } = flags;
  const opened = await openAdminNetwork(flags);
  const network = profile ? await useProfiles(opened, profile) : opened;
  const stopping = new AbortController();
  const shutdown = waitForShutdownSignal();
  void shutdown.then(() => {
    printStatus("Stopping after the cleanup. Press Ctrl-C again to skip it.");
    stopping.abort();
  });
  const report = await runVerify(network, {
    ...getBrokerFilter(command),
    ...(role && { getClientOptions: createRoleAssumer(network, role) }),
    timeoutMs: timeout,
    wait,
    signal: stopping.signal,
    onProgress: printStatus,
  });
  if (flags.json) print(toJson(report));
  else printChecks(report);
  if (report.result !== "passed") {
    const exitCode = report.result === "interrupted" ? await shutdown : exitCodes.failure;
    throw new CliError(summarize(report), exitCode);
  }
  if (flags.json) return;
  print(summarize(report));
  if (!wait) print("The brokers will delete the closed test destinations in about five minutes.");
}

export function printChecks({ checks, problems }: VerifyReport): void {
  print(`${formatTable(checks, columns)}\n`);
  for (const [remedy, group] of Map.groupBy(checks, (check) => check.remedy)) {
    const names = new Set(group.map(({ kind, subject }) => `${kind} ${subject}`));
    if (remedy) print(`For ${[...names].join(", ")}:\n  ${remedy}`);
  }
  for (const problem of problems) print(`Status: ${escapeLine(problem)}`);
}

function summarize({ network, result, checks }: VerifyReport): string {
  if (result === "untested") return `Network ${network} was not tested: every check was skipped.`;
  const counts = ["passed", "failed", "skipped"].map(
    (name) => `${checks.filter((check) => check.result === name).length} ${name}`,
  );
  const note = result === "interrupted" ? " The run was interrupted." : "";
  return `Network ${network}: ${counts.join(", ")}.${note}`;
}
