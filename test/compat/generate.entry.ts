import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { extractRelease, releases } from "../support/release.ts";
import { readCommands } from "./support/commands.ts";
import { readEveryKey } from "./support/configuration.ts";
import { formatCommits, writeFixture } from "./support/fixtures.ts";
import { laterKeys } from "./support/later-keys.ts";
import { runLaterReadScenario } from "./support/later-read-scenario.ts";
import { runLaterWriteScenario } from "./support/later-write-scenario.ts";
import { readMetricNames } from "./support/metric-names.ts";
import { readPublicTypes } from "./support/public-types.ts";
import { runReadScenario } from "./support/read-scenario.ts";
import { synthesiseResources } from "./support/resources.ts";
import { readStoredTypes } from "./support/stored-types.ts";
import { runWriteScenario } from "./support/write-scenario.ts";

/** Runs the code in `checkout`, and returns fixtures by name. */
type Generator = (checkout: string) => Promise<Record<string, unknown>>;

const generatorsByCommit: Record<string, Record<string, Generator>> = {
  [releases["0.1"]]: { names: generateFirstNames, state: generateState },
  [formatCommits[2]]: { state: generateReadableState },
  [formatCommits[3]]: { state: generateReadableState, "later-state": generateReadableLaterState },
  [releases["0.2"]]: {
    names: generateLaterNames,
    state: generateState,
    "later-state": generateLaterState,
  },
};

const [commit = "", part = ""] = process.argv.slice(2);
const generate = generatorsByCommit[commit]?.[part];
if (!generate) {
  const choices = Object.entries(generatorsByCommit).map(
    ([known, parts]) => `  ${known} ${Object.keys(parts).join("|")}\n`,
  );
  process.stderr.write(
    `Usage: node test/compat/generate.entry.ts COMMIT PART\n${choices.join("")}`,
  );
  process.exit(2);
}
const folder = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
try {
  extractRelease(commit, folder);
  for (const [name, content] of Object.entries(await generate(folder)))
    writeFixture(commit, name, content);
} finally {
  rmSync(folder, { recursive: true });
}

async function generateFirstNames(checkout: string): ReturnType<Generator> {
  return {
    resources: await synthesiseResources(checkout, { withLaterKeys: false }),
    configuration: await readEveryKey(checkout),
  };
}

async function generateLaterNames(checkout: string): ReturnType<Generator> {
  return {
    resources: await synthesiseResources(checkout, { withLaterKeys: true }),
    configuration: await readEveryKey(checkout),
    "later-configuration": await readEveryKey(checkout, laterKeys),
    "public-types": await readPublicTypes(checkout),
    commands: await readCommands(checkout),
    "stored-types": readStoredTypes(checkout),
    "metric-names": await readMetricNames(checkout),
  };
}

async function generateState(checkout: string): ReturnType<Generator> {
  const { snapshot, formats, events } = await runWriteScenario(checkout);
  return {
    "stored-state": snapshot,
    "written-formats": formats,
    "control-events": events,
    "received-messages": await runReadScenario(checkout, snapshot),
  };
}

async function generateLaterState(checkout: string): ReturnType<Generator> {
  const { snapshot, formats } = await runLaterWriteScenario(checkout);
  return {
    "later-stored-state": snapshot,
    "later-written-formats": formats,
    "later-received-messages": await runLaterReadScenario(checkout, snapshot),
  };
}

/** The current code must read what a commit between the releases stored, but need not write it. */
async function generateReadableState(checkout: string): ReturnType<Generator> {
  const { "written-formats": _, ...fixtures } = await generateState(checkout);
  return fixtures;
}

async function generateReadableLaterState(checkout: string): ReturnType<Generator> {
  const { "later-written-formats": _, ...fixtures } = await generateLaterState(checkout);
  return fixtures;
}
