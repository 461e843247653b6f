// The scenarios write only the common fields and values. These tests cover the others.
import { beforeAll, describe, expect, test } from "vitest";
import { releases } from "../support/release.ts";
import { currentCheckout } from "./support/checkout.ts";
import { readFixture } from "./support/fixtures.ts";
import { readMetricNames } from "./support/metric-names.ts";
import { readStoredTypes } from "./support/stored-types.ts";
import { listRemoved, type Surface } from "./support/surface.ts";

describe.each([
  { fixture: "stored-types", read: readStoredTypes },
  { fixture: "metric-names", read: readMetricNames },
])("$fixture", ({ fixture, read }) => {
  const released = readFixture<Record<string, Surface>>(releases["0.2"], fixture);
  let current: Record<string, Surface>;
  beforeAll(async () => {
    current = await read(currentCheckout);
  });

  test.each(Object.entries(released))("keeps every name of %s", (name, surface) => {
    expect(listRemoved(surface, current[name])).toEqual([]);
  });
});
