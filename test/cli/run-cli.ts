import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { packageFile } from "../../infra/package-files.ts";
import { afterEachFile } from "../support/after-each-file.ts";
import { getObserverArguments } from "../support/iam/children.ts";
import type { DefaultRole } from "../support/iam/observer.ts";
import { speedVariables } from "../support/speed-variables.ts";
import { unusedEndpoint } from "../support/unused-endpoint.ts";

interface Output {
  stdout: string;
  stderr: string;
}

export interface CliOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string | Uint8Array;
  /** Leaves the standard input open, so that a test can type into it. */
  readonly isInteractive?: boolean;
}

const serverRoles: Record<string, DefaultRole> = { gateway: "application", local: "local" };

export interface RunningCli {
  readonly child: ChildProcessWithoutNullStreams;
  readonly result: Promise<Output & { code: number | null }>;
  /** Returns the stream's content once it includes the text. Rejects if the process exits first. */
  waitFor(stream: keyof Output, text: string): Promise<string>;
}

const children: ChildProcessWithoutNullStreams[] = [];
const directories: string[] = [];

afterEachFile(() => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true });
});

export function runCli(args: readonly string[], options?: CliOptions): RunningCli["result"] {
  return startCli(args, options).result;
}

/** Starts the command without the developer's AWS settings. */
export function startCli(
  args: readonly string[],
  { cwd = createDirectory(), env, input, isInteractive }: CliOptions = {},
): RunningCli {
  // The observer loads the SDK, which would slow down the commands that use no network.
  const usesNetwork =
    env?.AWS_ENDPOINT_URL_SQS || args.some((arg) => /^(demo|local|--local|--port)$/.test(arg));
  const role = serverRoles[args[0] ?? ""] ?? "operator";
  const observer = usesNetwork ? getObserverArguments(role) : [];
  const child = spawn(
    process.execPath,
    [...observer, packageFile("cli/spanmq.entry.ts"), ...args],
    { cwd, env: { ...isolateEnvironment(cwd), ...env } },
  );
  children.push(child);
  if (!isInteractive) child.stdin.end(input);
  const output: Output = { stdout: "", stderr: "" };
  for (const stream of ["stdout", "stderr"] as const) {
    child[stream].setEncoding("utf8").on("data", (text: string) => {
      output[stream] += text;
    });
  }
  const result = once(child, "close").then(() => ({ ...output, code: child.exitCode }));
  async function waitFor(stream: keyof Output, text: string): Promise<string> {
    while (!output[stream].includes(text)) {
      const event = await Promise.race([once(child[stream], "data"), result]);
      if ("code" in event)
        throw new Error(
          `spanmq exited before printing "${text}":\n${output.stdout}${output.stderr}`,
        );
    }
    return output[stream];
  }
  return { child, result, waitFor };
}

/** Returns the variables of a program that must not see the developer's AWS settings. */
export function isolateEnvironment(home: string): NodeJS.ProcessEnv {
  return {
    ...speedVariables,
    HOME: home,
    AWS_ENDPOINT_URL: unusedEndpoint,
    AWS_EC2_METADATA_DISABLED: "true",
    CDK_DISABLE_CLI_TELEMETRY: "true",
  };
}

/** Creates a temporary directory with the given files. Objects are written as JSON. */
export function createDirectory(files: Readonly<Record<string, string | object>> = {}): string {
  const directory = mkdtempSync(join(tmpdir(), "spanmq cli "));
  directories.push(directory);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(
      join(directory, name),
      typeof content === "string" ? content : JSON.stringify(content),
    );
  }
  return directory;
}
