import { cpSync, mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { packageFile } from "../../infra/package-files.ts";
import { limits } from "../limits.ts";
import { median } from "../median.ts";
import type { Figure } from "../model/figures.ts";
import { installPackage } from "./install-package.ts";
import { measureCpuMs } from "./process-cpu.ts";

const rounds = 5;

/** Measures the CPU time of new processes that call `startNetwork`, or only import the SDK. */
export async function measureLocalStart(log: (line: string) => void): Promise<Figure[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "spanmq-bench-"));
  log("building the package, and measuring startNetwork");
  // The project finds this checkout's CDK and SDK in its parent folder.
  symlinkSync(packageFile("node_modules"), join(folder.path, "node_modules"), "junction");
  const project = join(folder.path, "project");
  installPackage(project);
  const program = join(project, "start.mjs");
  cpSync(join(import.meta.dirname, "local-network.mjs"), program);

  const sdkMs: number[] = [];
  const networkMs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    sdkMs.push(await measureCpuMs(join(import.meta.dirname, "import-sdk.mjs")));
    networkMs.push(await measureCpuMs(program));
  }
  return [
    { what: "CPU to import the SDK for DynamoDB, SNS and SQS", value: median(sdkMs), unit: "ms" },
    { what: "CPU to start two brokers", value: median(networkMs), unit: "ms" },
    {
      what: "CPU of startNetwork, relative to importing the SDK",
      value: median(networkMs) / median(sdkMs),
      unit: "times",
      atMost: limits.localStartToSdk,
    },
  ];
}
