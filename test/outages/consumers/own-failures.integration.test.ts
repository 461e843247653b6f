import { describe, expect, it } from "vitest";
import { runsReleaseTests } from "../../support/release-only.ts";
import { incidents, runIncident } from "./incidents.ts";

describe("only a message whose own handler failed reaches the redelivery limit", () => {
  it.for(Object.entries(incidents))("after %s", async ([, incident]) => {
    expect(await runIncident(incident, "middleware")).toEqual([]);
  });
});

it.runIf(runsReleaseTests)(
  "reports the healthy dead letters of functions where SQS counts",
  async () => {
    const violations = await runIncident(incidents.throttling, "SQS");
    expect(violations.join()).toContain("9 healthy messages of queue://function reached the limit");
  },
);
