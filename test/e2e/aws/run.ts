import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { GetCallerIdentityCommand } from "@aws-sdk/client-sts";
import { confirm } from "../../../cli/admin/confirm.ts";
import { print } from "../../../cli/terminal/output.ts";
import { createClients, regions, type Variables } from "../../support/e2e/account.ts";
import { repository, searchPath } from "../../support/e2e/command.ts";
import { killProcessGroup } from "../../support/process-group.ts";
import { cleanUp } from "./cleanup.ts";
import { openSandbox, type Probe, type Sandbox } from "./fixtures.ts";
import {
  type Caller,
  checkBootstrap,
  describeCredentials,
  describeEstimate,
  describeQuotas,
  refuseRootUser,
} from "./preflight.ts";
import { probes, serialProbes } from "./probes.ts";

export interface RunOptions {
  readonly yes?: boolean;
  readonly probesOnly?: boolean;
  /** The name of an earlier run, which is only cleaned up. */
  readonly cleanup?: string;
  /** A temporary folder that the caller deletes. */
  readonly folder: string;
}

export const runNamePattern = /^e2e[0-9a-f]{8}$/;

const suites = ["test/e2e/failover.release.test.ts", "test/e2e/deployed.slow.test.ts"];

/** Asks for confirmation, runs the probes and the suites, and cleans up. True if all succeeded. */
export async function runInAccount(
  env: Variables,
  peerEnv: Variables | undefined,
  options: RunOptions,
): Promise<boolean> {
  const account = await identify(env);
  const peer = peerEnv && (await identify(peerEnv));
  if (peer?.id === account.id) throw new Error("--peer-profile must select a different account.");
  const accounts = peer ? [account, peer] : [account];
  const run = options.cleanup ?? `e2e${randomBytes(4).toString("hex")}`;
  const target = env.AWS_ENDPOINT_URL ? `the emulator at ${env.AWS_ENDPOINT_URL}` : "AWS";
  const action = options.cleanup ? "deletes" : "creates, at your expense, and then deletes";
  const where = accounts.map(({ id }) => `account ${id}`).join(" and ");
  if (!options.cleanup) {
    for (const each of accounts) refuseRootUser(each);
    for (const line of await describeQuotas(account)) print(line);
    if (!options.probesOnly) await checkBootstrap(account);
    for (const line of describeCredentials(env)) print(line);
    print(describeEstimate(options));
  }
  await confirm(
    `This ${action} resources and IAM roles named spanmq-${run}* in ${where} on ${target}, ` +
      `in ${Object.values(regions).join(" and ")}.`,
    options,
  );

  const signal = abortOnSignals();
  print(`Run ${run} in ${where} on ${target}.`);
  print(`If its cleanup does not finish, repeat the command with: --cleanup ${run}`);
  const results: boolean[] = [];
  try {
    if (!options.cleanup) {
      print(`\nObserved on ${target}:`);
      const sandbox = openSandbox(account, run, signal);
      results.push(
        await runProbes(probes, serialProbes, sandbox, peer && openSandbox(peer, run, signal)),
      );
      if (!options.probesOnly)
        results.push(await runSuites(signal, (file) => runSuite(file, sandbox, options.folder)));
    }
  } finally {
    print("\nCleaning up.");
    const remaining = (await Promise.all(accounts.map((each) => cleanUp(each, run)))).flat();
    for (const name of remaining) print(`Not deleted: ${name}`);
    if (remaining.length > 0) print(`Try again with: --cleanup ${run}`);
    else print(`Nothing of ${run} remains, except any assets in the CDK's bootstrap buckets.`);
    results.push(remaining.length === 0);
  }
  return !signal.aborted && results.every(Boolean);
}

async function identify(env: Variables): Promise<Caller> {
  const { sts } = createClients(env, regions.us);
  const { Account: id = "", Arn: arn = "" } = await sts.send(new GetCallerIdentityCommand({}));
  return { id, arn, env };
}

/** Keeps handling the signals, because npm repeats a Ctrl-C and the cleanup must survive that. */
function abortOnSignals(): AbortSignal {
  const controller = new AbortController();
  process.stdout.on("error", () => controller.abort());
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(name, () => {
      print(`Stopping after the cleanup. To skip it: kill -9 ${process.pid}`);
      controller.abort();
    });
  return controller.signal;
}

/** Any observation is a success. A probe fails only if it cannot make one. */
export async function runProbes(
  concurrent: Readonly<Record<string, Probe>>,
  serial: Readonly<Record<string, Probe>>,
  sandbox: Sandbox,
  peer?: Sandbox,
): Promise<boolean> {
  async function observe([name, probe]: [string, Probe]): Promise<boolean> {
    try {
      print(`- ${name}: ${await probe(sandbox, peer)}`);
      return true;
    } catch (error) {
      print(`- ${name}: FAILED: ${error}`);
      return false;
    }
  }
  const running = Object.entries(concurrent).map(observe);
  const results: boolean[] = [];
  for (const entry of Object.entries(serial))
    if (!sandbox.signal.aborted) results.push(await observe(entry));
  return [...results, ...(await Promise.all(running))].every(Boolean);
}

/**
 * Runs one suite at a time, because they share the account's Lambda concurrency. Stops at a failed
 * one, because its network stays deployed until the cleanup.
 */
export async function runSuites(
  signal: AbortSignal,
  run: (file: string) => Promise<boolean>,
): Promise<boolean> {
  for (const file of suites) if (signal.aborted || !(await run(file))) return false;
  return true;
}

/** Runs a suite as a process group, so that no CDK process can deploy during the cleanup. */
async function runSuite(
  file: string,
  { id, env, run, signal }: Sandbox,
  folder: string,
): Promise<boolean> {
  const args = ["run", "--project", "e2e", "--reporter", "verbose", file];
  const child = spawn("vitest", args, {
    cwd: repository,
    detached: true,
    stdio: ["ignore", "inherit", "inherit"],
    env: { ...env, PATH: searchPath, TMPDIR: folder, SPANMQ_E2E_RUN: run, SPANMQ_E2E_ACCOUNT: id },
  });
  const killGroup = (): void => killProcessGroup(child);
  signal.addEventListener("abort", killGroup);
  const [code] = await once(child, "exit");
  signal.removeEventListener("abort", killGroup);
  killGroup();
  return code === 0;
}
