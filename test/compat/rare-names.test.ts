// The scenarios write only the common fields and values. These tests cover the others.
import { beforeAll, describe, expect, test } from "vitest";
import { releases } from "../support/release.ts";
import { currentCheckout } from "./support/checkout.ts";
import { readFixture } from "./support/fixtures.ts";
import { readMetricNames } from "./support/metric-names.ts";
import { readMetricNamesSince03 } from "./support/since-0.3/metric-names.ts";
import { readStoredTypes, readStoredTypesSince03 } from "./support/stored-types.ts";
import { listRemoved, type Surface } from "./support/surface.ts";

describe.each([
  { fixture: "stored-types", read: readStoredTypes, versions: ["0.2", "0.3"] },
  { fixture: "metric-names", read: readMetricNames, versions: ["0.2", "0.3"] },
  { fixture: "0.3-stored-types", read: readStoredTypesSince03, versions: ["0.3"] },
  { fixture: "0.3-metric-names", read: readMetricNamesSince03, versions: ["0.3"] },
] as const)("$fixture", ({ fixture, read, versions }) => {
  let current: Record<string, Surface>;
  beforeAll(async () => {
    current = await read(currentCheckout);
  });

  describe.each(versions)("of %s", (version) => {
    const released = readFixture<Record<string, Surface>>(releases[version], fixture);

    test.each(Object.entries(released))("keeps every name of %s", (name, surface) => {
      expect(listRemoved(surface, current[name])).toEqual([]);
    });
  });
});
