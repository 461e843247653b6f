// Fixed plans for the FIFO batches of a relay.
import { expect } from "vitest";
import { testStories } from "./declare.ts";
import type { PlanEvent } from "./plan.ts";
import { fifoCalls } from "./relay-consumers.ts";
import type { Story } from "./stories.ts";

/** Each FIFO group has several messages waiting at `us` by second 300. */
const backlog: PlanEvent = { at: 20, kind: "stall", broker: "us", seconds: 290 };
const poison: PlanEvent = { at: 110, kind: "poison" };
const regionLoss: PlanEvent = { at: 300, kind: "outage", broker: "us", mode: "hang", seconds: 450 };
const base = {
  consumers: "batching relay",
  hasScheduledMessages: false,
  promoteAfter: 60,
} as const;

export const inOneRegion: Record<string, Story> = {
  "FIFO batches keep their order through a poison message and lost answers": {
    ...base,
    events: [backlog, poison, { at: 305, kind: "lost answers", broker: "us", seconds: 40 }],
    decisions: [],
    keepsOrder: true,
  },
};

export const acrossRegions: Record<string, Story> = {
  "recovered FIFO batches keep their order through a poison message and lost answers": {
    ...base,
    hasBursts: true,
    events: [
      backlog,
      poison,
      regionLoss,
      { after: "eu promoted", at: 0, kind: "stall", broker: "eu", seconds: 60 },
      { after: "eu promoted", at: 0, kind: "lost answers", broker: "eu", seconds: 100 },
    ],
    decisions: ["eu promoted", "eu ended"],
  },
  "a region fails while its FIFO batches wait after lost answers": {
    ...base,
    events: [
      { ...backlog, seconds: 270 },
      poison,
      { at: 285, kind: "lost answers", broker: "us", seconds: 15 },
      regionLoss,
    ],
    decisions: ["eu promoted", "eu ended"],
    keepsOrder: true,
  },
};

/** Also checks that each plan has met the batches that it is about. */
export function testRelayStories(stories: Record<string, Story>): void {
  testStories(stories, () => {
    expect(fifoCalls.failedBatches).toBeGreaterThan(0);
    expect(fifoCalls.lostBatches).toBeGreaterThan(0);
  });
}
