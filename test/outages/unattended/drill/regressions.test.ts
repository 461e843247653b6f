// CI runs the plans that say so. The release part `unattended` runs all of them.
import { beforeEach } from "vitest";
import { keepInCiIf } from "../../../support/release-only.ts";
import { testStories } from "./declare.ts";
import { quickPollerStories } from "./poller-stories.ts";
import { laterFailures, regressions } from "./stories.ts";

const stories = { ...regressions, ...laterFailures, ...quickPollerStories };

beforeEach(({ task, skip }) => keepInCiIf(stories[task.name]?.runsInCi === true, skip));
testStories(stories);
