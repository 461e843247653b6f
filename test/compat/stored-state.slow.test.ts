import { describe } from "vitest";
import { latestVersion, releases } from "../support/release.ts";
import { testLaterStoredState, testStoredState } from "./support/stored-state-suite.ts";

// `earlier-releases` reads the state of the other releases.
describe(`reading state that ${latestVersion} stored`, () => {
  describe("in the formats of 0.1", () => testStoredState(releases[latestVersion]));
  describe("in the formats of 0.2", () => testLaterStoredState(releases[latestVersion]));
});
