import { describe } from "vitest";
import { releases } from "../support/release.ts";
import { testLaterStoredState, testStoredState } from "./support/stored-state-suite.ts";

// CI reads the state of the latest release. `earlier-formats` reads that of the others.
describe("reading state that 0.3 stored", () => {
  testStoredState(releases["0.3"]);
});

describe("reading the formats of 0.2 as 0.3 stored them", () => {
  testLaterStoredState(releases["0.3"]);
});
