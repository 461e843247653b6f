import { describe } from "vitest";
import { latestVersion } from "../support/release.ts";
import { testScenarioState } from "./support/scenario-suite.ts";

// `earlier-releases` reads the state of the other releases.
describe(`after an upgrade from ${latestVersion}`, () => testScenarioState(latestVersion));
