import { describe } from "vitest";
import { latestVersion } from "../support/release.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { testScenarioState } from "./support/scenario-suite.ts";

/** Each scenario that CI runs, with those of the same path that it leaves to the release tests. */
const variations = {
  history: ["journal", "durable-journal", "large-page", "renewals", "recopied", "new-standby"],
  "stopped-pause": [
    "stopped-backlog",
    "stopped-resumed",
    "stopped-shares",
    "stopped-end",
    "stopped-cancel",
  ],
  "stopped-scan": ["stopped-recent", "stopped-refusal"],
  "durable-promotion": ["promotion", "moved-copy", "shared-events"],
  "automatic-failover": ["failover", "standby-trial"],
  "direct-standby": ["direct", "link-standby"],
  handover: ["home", "home-move"],
  "large-commit": ["commits", "commit-table", "transactions"],
  results: ["transact"],
  cancellation: ["pending-markers"],
  sidecar: ["sqs-endpoint"],
  "subscription-pause": ["pause"],
  exhausted: ["edition"],
};
const deferred = Object.values(variations).flat();

// `earlier-releases` reads the state of the other releases.
describe(`after an upgrade from ${latestVersion}`, () =>
  testScenarioState(latestVersion, (name, skip) => keepInCiIf(!deferred.includes(name), skip)));
