import { describe } from "vitest";
import { latestVersion } from "../support/release.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { testScenarioState } from "./support/scenario-suite.ts";

/** Each scenario that CI runs, with those of the same path that it leaves to the release tests. */
const variations = {
  history: ["journal", "durable-journal"],
  "stopped-pause": ["stopped-backlog", "stopped-resumed", "stopped-shares"],
  "stopped-scan": ["stopped-recent", "stopped-refusal"],
  "stopped-end": ["stopped-cancel"],
  "durable-promotion": ["promotion"],
  "automatic-failover": ["failover"],
  "direct-standby": ["direct", "link-standby"],
  "home-move": ["home"],
  "large-commit": ["commits", "commit-table"],
  sidecar: ["sqs-endpoint"],
  "subscription-pause": ["pause"],
  exhausted: ["edition"],
};
const deferred = Object.values(variations).flat();

// `earlier-releases` reads the state of the other releases.
describe(`after an upgrade from ${latestVersion}`, () =>
  testScenarioState(latestVersion, (name, skip) => keepInCiIf(!deferred.includes(name), skip)));
