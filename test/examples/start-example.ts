import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { onTestFinished } from "vitest";
import { packageFile } from "../../infra/package-files.ts";
import { isolateEnvironment } from "../cli/run-cli.ts";
import { getObserverArguments } from "../support/iam/children.ts";
import type { DefaultRole } from "../support/iam/observer.ts";

interface RunningExample {
  readonly child: ChildProcess;
  readonly exitCode: Promise<number | null>;
  output(): string;
}

/** Runs a file, relative to `examples`, until the test ends, without the developer's AWS settings. */
export function startExample(
  file: string,
  cwd: string,
  env: Readonly<Record<string, string>>,
  role: DefaultRole = "application",
): RunningExample {
  const preload = new URL("./resolve-source.entry.ts", import.meta.url).href;
  const imports = ["--import", preload, ...getObserverArguments(role)];
  const child = spawn(process.execPath, [...imports, resolve(packageFile("examples"), file)], {
    cwd,
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...isolateEnvironment(cwd), ...env },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const chunks: string[] = [];
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => chunks.push(chunk));
  return {
    child,
    exitCode: once(child, "close").then(() => child.exitCode),
    output: () => chunks.join(""),
  };
}
