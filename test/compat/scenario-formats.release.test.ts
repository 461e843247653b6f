import { test } from "vitest";
import { expectReleasedFormats, scenarioSources } from "./support/format-sources.ts";

test.for(scenarioSources)("$fixture keeps the previous release's fields and values", (source) =>
  expectReleasedFormats(source),
);
