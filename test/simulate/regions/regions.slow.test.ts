import { expect, test } from "vitest";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { runRegionScenario } from "./scenario.ts";

// Seed 4 leaves a third broker waiting for a lost one. Seeds 11 and 33 promote a broker twice.
// Seed 198086 releases a parked message that the primary has delivered. Seed 297883 releases the
// retry of a crashed send after its receipt.
test.for([1, 2, 3, 4, 11, 33, 198086, 297883])(
  "the loss of a region breaks no promise with seed %i",
  async (seed, { skip }) => {
    keepInCiIf(![1, 2, 3, 11].includes(seed), skip);
    const { violations, counts } = await runRegionScenario(seed);
    expect(violations).toEqual([]);
    expect(counts.messages).toBeGreaterThan(0);
  },
);

test("a promotion outlasts the messages that a crash left in the ingress queue", async () => {
  const { violations } = await runRegionScenario(896543, drawDepthLag(896543));
  expect(violations).toEqual([]);
});

test("a planned promotion outlasts the counts that miss a crashed FIFO batch", async () => {
  const run = await runRegionScenario(502162, drawDepthLag(502162));
  expect(run).toMatchObject({ violations: [], order: { isPromised: true } });
});

test("a planned promotion can be repeated after crashes have cancelled its move", async () => {
  const { violations, counts } = await runRegionScenario(582936, {}, undefined, "subscriptions");
  expect([violations, counts["repeated move"]]).toEqual([[], 1]);
});

test("the replay of a message that a third broker once parked is not a release", async () => {
  expect((await runRegionScenario(502718, drawDepthLag(502718))).violations).toEqual([]);
});

test("a group that splits because its earlier messages avoid a visited broker breaks no promise", async () => {
  expect(await runRegionScenario(938157)).toMatchObject({
    violations: [],
    order: { isPromised: false },
  });
});
