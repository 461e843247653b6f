import { expect, test } from "vitest";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { chain, mesh, pair } from "../../support/simulator/topologies.ts";
import { findViolations } from "../invariants.ts";
import { runHandoverScenario } from "./handover-scenario.ts";

test.for([
  { seed: 900302, race: "a shared consumer could read a message that waits for a parked one" },
  { seed: 901130, race: "a replayed message is hidden after the peer has stopped replaying" },
  { seed: 910033, race: "a replay ends while later messages are hidden in the inbound queue" },
  { seed: 62809, race: "a late send joins a handover while the backlog has earlier messages" },
])("no group is reordered without a report when $race", async ({ seed }) => {
  expect(findViolations(await runHandoverScenario(seed))).toEqual([]);
});

test.for([
  { seed: 80186, cause: "uncounted backlog", messagesOvertaken: 1 },
  { seed: 70520, cause: "outdated backlog count", messagesOvertaken: 3 },
  { seed: 183534, cause: "overtaking parked message", messagesOvertaken: 2 },
  { seed: 813516, cause: "early return", messagesOvertaken: 6 },
] as const)("seed $seed reorders because of an $cause", async ({ seed, cause, ...count }) => {
  const result = await runHandoverScenario(seed, undefined, drawDepthLag(seed));
  expect(findViolations(result)).toEqual([]);
  expect(result.order?.[cause]).toMatchObject(count);
});

/** Counts messages delivered out of order, even if a known race explains them. */
async function countOvertakenAtOneBroker(seed: number, ways: string) {
  const fixed = { ways, hasOneConsumingBroker: true };
  const result = await runHandoverScenario(seed, undefined, drawDepthLag(seed), fixed);
  expect(findViolations(result)).toEqual([]);
  return Object.values(result.order ?? {}).reduce((sum, count) => sum + count.messagesOvertaken, 0);
}

const seeds = Array.from({ length: 50 }, (_, index) => index + 1);

test.for(seeds)("default consumers at one broker keep the order, seed %i", async (seed) => {
  for (const ways of [pair, chain(3)]) expect(await countOvertakenAtOneBroker(seed, ways)).toBe(0);
});

test("a second route to the consumers' broker can reorder a group", async () => {
  expect(await countOvertakenAtOneBroker(48, mesh(3))).toBeGreaterThan(0);
});
