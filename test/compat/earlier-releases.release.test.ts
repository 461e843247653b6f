import { describe } from "vitest";
import { latestVersion, listVersionsSince, releases } from "../support/release.ts";
import { testScenarioState } from "./support/scenario-suite.ts";
import { testLaterStoredState, testStoredState } from "./support/stored-state-suite.ts";

const versions = listVersionsSince("0.1").filter((version) => version !== latestVersion);

describe.for(versions)("reading state that %s stored", (version) => {
  describe("in the formats of 0.1", () => testStoredState(releases[version]));
  if (version === "0.1") return;
  describe("in the formats of 0.2", () => testLaterStoredState(releases[version]));
  if (version === "0.2") return;
  describe("in the feature scenarios", () => testScenarioState(version));
});
