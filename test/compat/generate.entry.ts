import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  extractRelease,
  latestVersion,
  listVersionsSince,
  releases,
  type Version,
} from "../support/release.ts";
import { writeFixture } from "./support/fixtures.ts";
import { basicSources } from "./support/format-sources.ts";
import { runLaterReadScenario } from "./support/later-read-scenario.ts";
import { runLaterWriteScenario } from "./support/later-write-scenario.ts";
import { runReadScenario } from "./support/read-scenario.ts";
import { synthesiseResources } from "./support/resources.ts";
import { writeScenario } from "./support/scenario.ts";
import { scenariosByVersion } from "./support/scenarios.ts";
import { listTypeGroups, readStoredTypes } from "./support/stored-types.ts";
import { runWriteScenario } from "./support/write-scenario.ts";

/** Runs the code in `checkout`, and returns fixtures by name. */
type Generator = (checkout: string) => Promise<Record<string, unknown>>;

const [version, ...partNames] = process.argv.slice(2) as [Version, ...string[]];
const parts = version in releases ? listParts(version) : {};
if (partNames.length === 0 || partNames.some((name) => !(name in parts))) {
  const choices = version in releases ? parts : releases;
  process.stderr.write(
    "Usage: node test/compat/generate.entry.ts VERSION PART...\n" +
      `Choose from: ${Object.keys(choices).join(" ")}\n`,
  );
  process.exit(2);
}
const folder = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
try {
  extractRelease(releases[version], folder);
  for (const partName of partNames) {
    for (const [name, content] of Object.entries((await parts[partName]?.(folder)) ?? {}))
      writeFixture(releases[version], name, content);
  }
} finally {
  rmSync(folder, { recursive: true });
}

function listParts(version: Version): Record<string, Generator> {
  const parts: Record<string, Generator> = {
    resources: async (checkout) => ({ resources: await synthesiseResources(checkout, version) }),
    state: generateState,
  };
  if (listVersionsSince("0.2").includes(version)) parts["later-state"] = generateLaterState;
  for (const group of listTypeGroups(version))
    parts[group.fixture] = async (checkout) => ({
      [group.fixture]: readStoredTypes(checkout, group),
    });
  for (const scenario of scenariosByVersion[version])
    parts[scenario.name] = async (checkout) => {
      const { snapshot, ids, formats } = await writeScenario(scenario, { checkout });
      const isCompared = version === latestVersion && !scenario.startsOnlyInRelease;
      return {
        [`${scenario.name}-state`]: { snapshot, ids },
        ...(isCompared && { [`${scenario.name}-formats`]: formats }),
      };
    };
  for (const { fixture, write } of version === latestVersion ? basicSources : [])
    parts[fixture] = async (checkout) => ({ [fixture]: await write(checkout) });
  return parts;
}

async function generateState(checkout: string): ReturnType<Generator> {
  const { snapshot, events } = await runWriteScenario(checkout);
  return {
    "stored-state": snapshot,
    "control-events": events,
    "received-messages": await runReadScenario(checkout, snapshot),
  };
}

async function generateLaterState(checkout: string): ReturnType<Generator> {
  const { snapshot } = await runLaterWriteScenario(checkout);
  return {
    "later-stored-state": snapshot,
    "later-received-messages": await runLaterReadScenario(checkout, snapshot),
  };
}
