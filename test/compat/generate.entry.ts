import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { extractRelease, releases, type Version } from "../support/release.ts";
import { findBreaks } from "./support/api/breaks.ts";
import { emitDeclarations } from "./support/api/declarations.ts";
import { readCommands } from "./support/commands.ts";
import { Compiler } from "./support/compiler.ts";
import { readEveryKey } from "./support/configuration.ts";
import { formatCommits, readFixture, writeFixture } from "./support/fixtures.ts";
import { readJsonOutput } from "./support/json-output.ts";
import { laterKeys } from "./support/later-keys.ts";
import { runLaterReadScenario } from "./support/later-read-scenario.ts";
import { runLaterWriteScenario } from "./support/later-write-scenario.ts";
import { readMetricNames } from "./support/metric-names.ts";
import { runReadScenario } from "./support/read-scenario.ts";
import { synthesiseResources } from "./support/resources.ts";
import { type Scenario, writeScenario } from "./support/scenario.ts";
import {
  scenariosByVersion,
  scenariosOfFormat19,
  scenariosOfFormat27,
  scenariosOfFormat28,
  scenariosOfFormat30,
  scenariosOfFormat31,
  scenariosOfFormat32,
  scenariosOfFormat33,
} from "./support/scenarios.ts";
import { keysSince03 } from "./support/since-0.3/keys.ts";
import { readMetricNamesSince03 } from "./support/since-0.3/metric-names.ts";
import { keysSince04 } from "./support/since-0.4/keys.ts";
import { keysSince05 } from "./support/since-0.5/keys.ts";
import { keysSince06 } from "./support/since-0.6/keys.ts";
import { readMetricNamesSince06 } from "./support/since-0.6/metric-names.ts";
import { keysSince07 } from "./support/since-0.7/keys.ts";
import { keysSince08 } from "./support/since-0.8/keys.ts";
import { readMetricNamesSince08 } from "./support/since-0.8/metric-names.ts";
import { keysSince09 } from "./support/since-0.9/keys.ts";
import { keysSince010 } from "./support/since-0.10/keys.ts";
import { readMetricNamesSince010 } from "./support/since-0.10/metric-names.ts";
import {
  readStoredTypes,
  readStoredTypesSince03,
  readStoredTypesSince04,
  readStoredTypesSince05,
} from "./support/stored-types.ts";
import { directDeliveryConfiguration, runWriteScenario } from "./support/write-scenario.ts";

/** Runs the code in `checkout`, and returns fixtures by name. */
type Generator = (checkout: string) => Promise<Record<string, unknown>>;

const generatorsByCommit: Record<string, Record<string, Generator>> = {
  [releases["0.1"]]: {
    names: (checkout) => generateNames(checkout, "0.1"),
    api: async (checkout) => ({ declarations: await emitDeclarations(checkout) }),
    state: generateState,
  },
  [formatCommits[2]]: { state: generateReadableState },
  [formatCommits[3]]: { state: generateReadableState, "later-state": generateReadableLaterState },
  [releases["0.2"]]: {
    names: (checkout) => generateNames(checkout, "0.2"),
    api: generateApi,
    state: generateState,
    "later-state": generateLaterState,
  },
  [releases["0.3"]]: { ...listPartsSince03("0.3"), "shipped-breaks": generateShippedBreaks },
  [releases["0.4"]]: listPartsSince03("0.4"),
  [releases["0.5"]]: listPartsSince03("0.5"),
  [formatCommits[19]]: {
    state: generateReadableState,
    "later-state": generateReadableLaterState,
    ...Object.fromEntries(scenariosOfFormat19.map(toReadablePart)),
  },
  [releases["0.6"]]: listPartsSince03("0.6"),
  [releases["0.7"]]: listPartsSince03("0.7"),
  [releases["0.8"]]: listPartsSince03("0.8"),
  [releases["0.9"]]: listPartsSince03("0.9"),
  [formatCommits[27]]: Object.fromEntries(scenariosOfFormat27.map(toReadablePart)),
  [formatCommits[28]]: Object.fromEntries(scenariosOfFormat28.map(toReadablePart)),
  [formatCommits[29]]: Object.fromEntries(scenariosOfFormat27.map(toReadablePart)),
  [releases["0.10"]]: listPartsSince03("0.10"),
  [formatCommits[30]]: Object.fromEntries(scenariosOfFormat30.map(toReadablePart)),
  [formatCommits[31]]: Object.fromEntries(scenariosOfFormat31.map(toReadablePart)),
  [formatCommits[32]]: Object.fromEntries(scenariosOfFormat32.map(toReadablePart)),
  [formatCommits[33]]: Object.fromEntries(scenariosOfFormat33.map(toReadablePart)),
  [releases["0.11"]]: listPartsSince03("0.11"),
  [releases["0.12"]]: listPartsSince03("0.12"),
};

const [commit = "", ...partNames] = process.argv.slice(2);
const generators = partNames.flatMap((name) => generatorsByCommit[commit]?.[name] ?? []);
if (generators.length === 0 || generators.length < partNames.length) {
  const choices = Object.entries(generatorsByCommit).map(
    ([known, parts]) => `  ${known} ${Object.keys(parts).join("|")}\n`,
  );
  process.stderr.write(
    `Usage: node test/compat/generate.entry.ts COMMIT PART...\n${choices.join("")}`,
  );
  process.exit(2);
}
const folder = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
try {
  extractRelease(commit, folder);
  for (const generate of generators) {
    for (const [name, content] of Object.entries(await generate(folder)))
      writeFixture(commit, name, content);
  }
} finally {
  rmSync(folder, { recursive: true });
}

function listPartsSince03(version: Version): Record<string, Generator> {
  const parts: Record<string, Generator> = {
    names: (checkout) => generateNames(checkout, version),
    api: generateApi,
    state: generateStateSince03,
    "later-state": generateLaterState,
  };
  for (const scenario of scenariosByVersion[version])
    parts[scenario.name] = scenario.startsOnlyInRelease
      ? toReadablePart(scenario)[1]
      : (checkout) => generateScenario(checkout, scenario);
  return parts;
}

async function generateNames(checkout: string, version: Version): ReturnType<Generator> {
  const fixtures: Record<string, unknown> = {};
  fixtures.resources = await synthesiseResources(checkout, version);
  fixtures.configuration = await readEveryKey(checkout);
  if (version === "0.1") return fixtures;
  fixtures["later-configuration"] = await readEveryKey(checkout, laterKeys);
  fixtures.commands = await readCommands(checkout);
  fixtures["stored-types"] = readStoredTypes(checkout);
  fixtures["metric-names"] = await readMetricNames(checkout);
  if (version === "0.2") return fixtures;
  fixtures["0.3-configuration"] = await readEveryKey(checkout, keysSince03);
  fixtures["0.3-stored-types"] = readStoredTypesSince03(checkout);
  fixtures["0.3-metric-names"] = await readMetricNamesSince03(checkout);
  if (version === "0.3") return fixtures;
  fixtures["0.4-configuration"] = await readEveryKey(checkout, keysSince04);
  fixtures["0.4-stored-types"] = readStoredTypesSince04(checkout);
  if (version === "0.4") return fixtures;
  fixtures["0.5-configuration"] = await readEveryKey(checkout, keysSince05);
  fixtures["0.5-stored-types"] = readStoredTypesSince05(checkout);
  if (version === "0.5") return fixtures;
  fixtures["0.6-configuration"] = await readEveryKey(checkout, keysSince06);
  fixtures["0.6-metric-names"] = await readMetricNamesSince06(checkout);
  if (version === "0.6") return fixtures;
  fixtures["0.7-configuration"] = await readEveryKey(checkout, keysSince07);
  if (version === "0.7") return fixtures;
  fixtures["0.8-configuration"] = await readEveryKey(checkout, keysSince08);
  fixtures["0.8-metric-names"] = await readMetricNamesSince08(checkout);
  if (version === "0.8") return fixtures;
  fixtures["0.9-configuration"] = await readEveryKey(checkout, keysSince09);
  if (version === "0.9") return fixtures;
  fixtures["0.10-configuration"] = await readEveryKey(checkout, keysSince010);
  fixtures["0.10-metric-names"] = await readMetricNamesSince010(checkout);
  return fixtures;
}

async function generateApi(checkout: string): ReturnType<Generator> {
  return {
    declarations: await emitDeclarations(checkout),
    "json-output": readJsonOutput(checkout),
  };
}

async function generateShippedBreaks(checkout: string): ReturnType<Generator> {
  using compiler = new Compiler();
  const declarations = await emitDeclarations(checkout);
  const listBreaks = (version: Version) =>
    Object.keys(findBreaks(compiler, readFixture(releases[version], "declarations"), declarations));
  return { "shipped-breaks": { "0.1": listBreaks("0.1"), "0.2": listBreaks("0.2") } };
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

function toReadablePart(scenario: Scenario): [string, Generator] {
  const name = `${scenario.name}-state`;
  return [
    scenario.name,
    async (checkout) => ({ [name]: (await generateScenario(checkout, scenario))[name] }),
  ];
}
