import { test } from "vitest";
import { basicSources, expectReleasedFormats } from "./support/format-sources.ts";

test.for(basicSources)("$fixture keeps the previous release's fields and values", (source) =>
  expectReleasedFormats(source),
);
