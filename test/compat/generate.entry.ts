import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { extractRelease, releases, type Version } from "../support/release.ts";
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
import { keysSince03 } from "./support/since-0.3/keys.ts";
import { readMetricNamesSince03 } from "./support/since-0.3/metric-names.ts";
import { type Scenario, writeScenario } from "./support/since-0.3/scenario.ts";
import { scenariosSince03 } from "./support/since-0.3/scenarios.ts";
import { readStoredTypes, readStoredTypesSince03 } from "./support/stored-types.ts";
import { directDeliveryConfiguration, runWriteScenario } from "./support/write-scenario.ts";

/** Runs the code in `checkout`, and returns fixtures by name. */
type Generator = (checkout: string) => Promise<Record<string, unknown>>;

const generatorsByCommit: Record<string, Record<string, Generator>> = {
  [releases["0.1"]]: { names: generateFirstNames, state: generateState },
  [formatCommits[2]]: { state: generateReadableState },
  [formatCommits[3]]: { state: generateReadableState, "later-state": generateReadableLaterState },
  [releases["0.2"]]: {
    names: (checkout) => generateLaterNames(checkout, "0.2"),
    state: generateState,
    "later-state": generateLaterState,
  },
  [releases["0.3"]]: {
    names: generateNamesSince03,
    state: generateStateSince03,
    "later-state": generateLaterState,
    ...Object.fromEntries(
      scenariosSince03.map((scenario) => [
        scenario.name,
        (checkout: string) => generateScenario(checkout, scenario),
      ]),
    ),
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
    resources: await synthesiseResources(checkout, "0.1"),
    configuration: await readEveryKey(checkout),
  };
}

async function generateLaterNames(checkout: string, version: Version): ReturnType<Generator> {
  return {
    resources: await synthesiseResources(checkout, version),
    configuration: await readEveryKey(checkout),
    "later-configuration": await readEveryKey(checkout, laterKeys),
    "public-types": await readPublicTypes(checkout),
    commands: await readCommands(checkout),
    "stored-types": readStoredTypes(checkout),
    "metric-names": await readMetricNames(checkout),
  };
}

async function generateNamesSince03(checkout: string): ReturnType<Generator> {
  return {
    ...(await generateLaterNames(checkout, "0.3")),
    "0.3-configuration": await readEveryKey(checkout, keysSince03),
    "0.3-stored-types": readStoredTypesSince03(checkout),
    "0.3-metric-names": await readMetricNamesSince03(checkout),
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

/** Takes the formats from the configuration with which the tests run the current code. */
async function generateStateSince03(checkout: string): ReturnType<Generator> {
  const { formats } = await runWriteScenario(checkout, directDeliveryConfiguration);
  return { ...(await generateState(checkout)), "written-formats": formats };
}

async function generateScenario(checkout: string, scenario: Scenario): ReturnType<Generator> {
  const { formats, ...state } = await writeScenario(scenario, { checkout });
  return { [`${scenario.name}-state`]: state, [`${scenario.name}-formats`]: formats };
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
