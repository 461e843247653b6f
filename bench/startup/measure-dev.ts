import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as wait } from "node:timers/promises";
import { packageFile } from "../../infra/package-files.ts";
import {
  listWithChildren,
  readCpuMicroseconds,
  readResidentMegabytes,
} from "../bridge/process-usage.ts";
import { limits } from "../limits.ts";
import { median } from "../median.ts";
import type { Figure } from "../model/figures.ts";
import { installPackage } from "./install-package.ts";

interface Start {
  /** Leaves out the app's own command, which has ended by then. */
  readonly cpuMs: number;
  readonly elapsedMs: number;
}

interface RunningCommand extends Start, AsyncDisposable {
  readonly pid: number;
  readonly urls?: Readonly<Record<string, string>>;
}

interface Edit {
  readonly elapsedMs: number;
  /** Of the command and esbuild. */
  readonly megabytes: number;
}

const rounds = 3;
/** The app's outbox sweeps start after a minute. Their instances are no growth from edits. */
const firstSweepMs = 75_000;
const editCount = 100;
const editsPerMemorySample = 20;

/** Measures `spanmq dev` from the built package, with examples/orders. */
export async function measureDev(log: (line: string) => void): Promise<Figure[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "spanmq-bench-"));
  const project = join(folder.path, "orders");
  log("building this package");
  symlinkSync(packageFile("node_modules"), join(folder.path, "node_modules"), "junction");
  for (const name of ["app.ts", "cdk.json", "network.jsonc", "package.json", "src"])
    cpSync(packageFile(`examples/orders/${name}`), join(project, name), { recursive: true });
  writeFileSync(join(project, "package-lock.json"), "{}");
  installPackage(project);

  const starts: Record<"local" | "dev", Start[]> = { local: [], dev: [] };
  for (let round = 1; round <= rounds; round += 1) {
    log(`starting spanmq local and spanmq dev: round ${round} of ${rounds}`);
    for (const name of ["local", "dev"] as const) {
      await using command = await startCommand(project, name);
      starts[name].push(command);
    }
  }
  log(`editing a function ${editCount} times`);
  return toFigures(starts.local, starts.dev, await measureEdits(project));
}

async function startCommand(cwd: string, name: string): Promise<RunningCommand> {
  const startedAt = performance.now();
  const args = ["node_modules/spanmq/dist/esm/spanmq.js", name, "--port", "0", "--json"];
  const env = {
    PATH: dirname(process.execPath),
    AWS_EC2_METADATA_DISABLED: "true",
    CDK_DISABLE_CLI_TELEMETRY: "true",
  };
  const child = spawn(process.execPath, args, { cwd, env });
  const { pid = 0 } = child;
  const errors = child.stderr.toArray();
  const exit = once(child, "exit");
  const [line] = await Promise.race([once(createInterface(child.stdout), "line"), exit]);
  if (typeof line !== "string")
    throw new Error(`spanmq ${name} failed:\n${(await errors).join("")}`);
  return {
    pid,
    urls: JSON.parse(line).urls,
    cpuMs: readCpuMicroseconds(listWithChildren(pid)) / 1_000,
    elapsedMs: performance.now() - startedAt,
    async [Symbol.asyncDispose]() {
      child.kill("SIGINT");
      await exit;
    },
  };
}

/** Each edit changes the API's answer, so that old code cannot pass for new. */
async function measureEdits(project: string): Promise<Edit[]> {
  await using dev = await startCommand(project, "dev");
  const [url] = Object.values(dev.urls ?? {});
  const file = join(project, "src/api.ts");
  const source = readFileSync(file, "utf8");
  await wait(firstSweepMs);
  const edits: Edit[] = [];
  for (let edit = 1; edit <= editCount; edit += 1) {
    const startedAt = performance.now();
    writeFileSync(
      file,
      source.replace("handle(api)", `handle(api.get("/", (c) => c.text("${edit}")))`),
    );
    const answer = await (await fetch(`${url}`)).text();
    if (answer !== String(edit)) throw new Error(`after edit ${edit}, the API answered: ${answer}`);
    const elapsedMs = performance.now() - startedAt;
    edits.push({ elapsedMs, megabytes: readResidentMegabytes(listWithChildren(dev.pid)) });
  }
  return edits;
}

function toFigures(
  local: readonly Start[],
  dev: readonly Start[],
  edits: readonly Edit[],
): Figure[] {
  const localCpuMs = median(local.map(({ cpuMs }) => cpuMs));
  const devCpuMs = median(dev.map(({ cpuMs }) => cpuMs));
  const startMs = median(dev.map(({ elapsedMs }) => elapsedMs));
  const editMs = median(edits.map(({ elapsedMs }) => elapsedMs));
  const memory = edits.map(({ megabytes }) => megabytes);
  // The first edits fill esbuild's cache and the allocator's pools.
  const early = median(memory.slice(editsPerMemorySample, 2 * editsPerMemorySample));
  const late = median(memory.slice(-editsPerMemorySample));
  return [
    { what: "spanmq local: CPU to start", value: localCpuMs, unit: "ms" },
    { what: "spanmq dev: CPU to start, without the app's command", value: devCpuMs, unit: "ms" },
    {
      what: "CPU to start, relative to spanmq local",
      value: devCpuMs / localCpuMs,
      unit: "times",
      atMost: limits.devStartRatio,
    },
    { what: "time to start", value: startMs, unit: "ms" },
    { what: "time from an edit to the next answer", value: editMs, unit: "ms" },
    {
      what: "time of an edit, relative to a start",
      value: editMs / startMs,
      unit: "times",
      atMost: limits.devEditRatio,
    },
    { what: `memory after ${editCount} edits`, value: late, unit: "MB" },
    {
      what: "memory in the last fifth of the edits, relative to the second",
      value: late / early,
      unit: "times",
      atMost: limits.devMemoryRatio,
    },
  ];
}
