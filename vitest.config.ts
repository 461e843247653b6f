import { readdirSync } from "node:fs";
import { join } from "node:path";
import { defineConfig, type TestProjectConfiguration } from "vitest/config";
import { ClosingLineReporter } from "./test/support/closing-line-reporter.ts";
import { LongestFirstSequencer } from "./test/support/longest-first-sequencer.ts";

interface Project {
  readonly timeoutMs: number;
  /** False lets the files of one worker share loaded modules and synthesised stacks. */
  readonly isolate?: false;
  /** How many concurrent tests of a file run at once. Raise it for tests that mostly wait. */
  readonly maxConcurrency?: number;
}

interface Files {
  readonly include: string[];
  readonly exclude?: string[];
}

const longFiles = "test/**/*.{slow,extended,release}.test.ts";
const releaseFiles = "test/**/*.release.test.ts";

/** The only quick test that starts a local network. It needs its own process for the IAM check. */
const networkTest = "test/local/link-and-bridge.test.ts";

/** Every test in these folders runs whole networks or the compiler, and needs no suffix to say so. */
const integrationFolders = ["core/network", "combinations", "compat", "guarantees", "outages"];

/** One project per folder of `test/`, for all but its quick tests. */
const projects: Readonly<Record<string, Project>> = {
  core: { timeoutMs: 120_000, isolate: false },
  aws: { timeoutMs: 60_000, isolate: false },
  functions: { timeoutMs: 60_000, isolate: false },
  infra: { timeoutMs: 120_000, isolate: false },
  client: { timeoutMs: 300_000 },
  admin: { timeoutMs: 60_000, isolate: false },
  bridge: { timeoutMs: 240_000, isolate: false, maxConcurrency: 30 },
  gateway: { timeoutMs: 120_000 },
  local: { timeoutMs: 300_000 },
  cli: { timeoutMs: 300_000 },
  console: { timeoutMs: 180_000 },
  examples: { timeoutMs: 300_000 },
  package: { timeoutMs: 600_000 },
  compat: { timeoutMs: 300_000 },
  bench: { timeoutMs: 240_000 },
  oracle: { timeoutMs: 60_000, isolate: false },
  chaos: { timeoutMs: 240_000, isolate: false },
  simulate: { timeoutMs: 240_000, isolate: false },
  guarantees: { timeoutMs: 60_000, isolate: false },
  combinations: { timeoutMs: 120_000 },
  outages: { timeoutMs: 300_000 },
  faults: { timeoutMs: 120_000, isolate: false },
  e2e: { timeoutMs: 300_000 },
};

/** In these projects, a local network's SDK calls are checked against its IAM policies. */
const projectsWithIamCheck = ["client", "gateway", "local", "cli", "console", "examples"];

/** Many tests wait for timers and child processes, so two cores can serve more than two workers. */
const workersByMode: Readonly<Record<string, number>> = { fast: 3, integration: 3, slow: 5 };

/** The modes `fast`, `integration`, `slow` and `release` split the files. The default runs all. */
export default defineConfig(({ mode }) => ({
  test: {
    maxWorkers: workersByMode[mode] ?? 2,
    ...(["slow", "release"].includes(mode) && { sequence: { sequencer: LongestFirstSequencer } }),
    // No title matches, so every test is loaded and then counted as skipped.
    ...(mode === "deferred" && { testNamePattern: "^$" }),
    taskTitleValueFormatTruncate: 200,
    reporters: ["default", new ClosingLineReporter()],
    coverage: {
      include: ["{admin,aws,bridge,cli,client,core,functions,gateway,infra,local}/**/*.ts"],
      reporter: ["text-summary", "html"],
    },
    env: {
      AWS_EC2_METADATA_DISABLED: "true",
      CDK_DISABLE_CLI_TELEMETRY: "true",
      SPANMQ_RELEASE_TESTS: String(mode !== "slow"),
      // Workers and child processes reuse compiled modules, which halves their start-up time.
      NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/node"),
    },
    projects: listProjects(mode),
  },
}));

function listProjects(mode: string): TestProjectConfiguration[] {
  const byFolder = readdirSync(join(import.meta.dirname, "test"), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== "brokers")
    .map(({ name }) => configure(name, projects[name] ?? { timeoutMs: 60_000 }, mode));
  switch (mode) {
    case "brokers":
      return [configureBrokers({ include: [toGlob("brokers", "*")], exclude: [releaseFiles] })];
    case "release":
      return [...byFolder, configureBrokers(selectFiles("brokers", mode))];
    case "deferred":
      return [configureShared("deferred", { include: [releaseFiles] })];
    case "integration":
    case "slow":
      return byFolder;
    default:
      return [...byFolder, configureShared("quick", selectQuickFiles())];
  }
}

/** Loading modules would take longer than these files do, so each worker loads them only once. */
function configureShared(name: string, files: Files): TestProjectConfiguration {
  return {
    extends: true,
    test: {
      name,
      ...files,
      experimental: { viteModuleRunner: false, nodeLoader: false },
      setupFiles: ["test/support/seed-properties.ts", "test/support/restore-globals.ts"],
      isolate: false,
      maxConcurrency: 30,
      testTimeout: 240_000,
      hookTimeout: 240_000,
    },
  };
}

function configure(name: string, project: Project, mode: string): TestProjectConfiguration {
  const hasIamCheck = projectsWithIamCheck.includes(name);
  return {
    extends: true,
    test: {
      name,
      // Node's own loader is faster, but the IAM check needs Vite's loader for `vi.mock`.
      experimental: { viteModuleRunner: hasIamCheck, nodeLoader: false },
      ...selectFiles(name, mode),
      setupFiles: [
        "test/support/seed-properties.ts",
        ...(hasIamCheck ? ["test/support/iam/setup.ts"] : []),
      ],
      // The CDK's template validator takes seconds to start in each process. `infra` runs it.
      env: { CDK_VALIDATION: String(name === "infra") },
      maxConcurrency: project.maxConcurrency ?? 5,
      isolate: project.isolate ?? true,
      testTimeout: project.timeoutMs,
      hookTimeout: 2 * project.timeoutMs,
    },
  };
}

function selectQuickFiles(): Files {
  const otherFolders = [...integrationFolders, "brokers"].map((folder) => toGlob(folder, "*"));
  return {
    include: ["test/**/*.test.ts"],
    exclude: [longFiles, "test/**/*.integration.test.ts", ...otherFolders, networkTest],
  };
}

/**
 * A file's suffix selects the command that runs it. An `extended` file is a slow file that
 * `test:release` runs again, with the tests that `runsReleaseTests` guards.
 */
function selectFiles(name: string, mode: string): Files {
  const quick = name === "local" ? [networkTest] : [];
  const folders = integrationFolders.filter((folder) => folder.split("/")[0] === name);
  const integration = [
    toGlob(name, "*.integration"),
    ...folders.map((folder) => toGlob(folder, "*")),
  ];
  switch (mode) {
    case "fast":
      return { include: quick };
    case "integration":
      return { include: integration, exclude: [longFiles] };
    case "coverage":
      return { include: [...quick, ...integration], exclude: [longFiles] };
    case "slow":
      return { include: [toGlob(name, "*.{slow,extended}")] };
    case "release":
      return { include: [toGlob(name, "*.{release,extended}")] };
    default:
      return { include: [...quick, ...integration, toGlob(name, "*.{slow,extended,release}")] };
  }
}

function toGlob(folder: string, files: string): string {
  return `test/${folder}/**/${files}.test.ts`;
}

/** These tests need Java and Maven, so only `--mode brokers` and `--mode release` run them. */
function configureBrokers(files: Files): TestProjectConfiguration {
  return {
    extends: true,
    test: {
      name: "brokers",
      ...files,
      globalSetup: "test/brokers/setup.entry.ts",
      testTimeout: 90_000,
      hookTimeout: 400_000,
    },
  };
}
