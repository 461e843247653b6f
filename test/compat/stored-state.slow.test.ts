import { describe } from "vitest";
import { listVersionsSince, releases } from "../support/release.ts";
import { testLaterStoredState, testStoredState } from "./support/stored-state-suite.ts";

// `earlier-formats` reads the state of the other releases.
describe.for(listVersionsSince("0.3"))("reading state that %s stored", (version) => {
  describe("in the formats of 0.1", () => testStoredState(releases[version]));
  describe("in the formats of 0.2", () => testLaterStoredState(releases[version]));
});
