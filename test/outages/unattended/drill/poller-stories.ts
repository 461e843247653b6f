// Plans in which unchanged pollers and their sidecars serve the standard and the FIFO queue.
import type { Story } from "./stories.ts";

const common = { hasPollers: true, hasBursts: true, promoteAfter: 60 } as const;
const oneCycle = ["eu promoted", "eu ended"] as const;
/** Messages wait at `us` when it fails, at second 100. */
const backlog = { at: 40, kind: "stall", broker: "us", seconds: 70 } as const;
const outage = { at: 100, kind: "outage", broker: "us", mode: "hang", seconds: 400 } as const;

export const quickPollerStories: Record<string, Story> = {
  "plain pollers outlive their region": {
    ...common,
    runsInCi: true,
    hasScheduledMessages: false,
    events: [backlog, outage],
    decisions: oneCycle,
  },
};

export const pollerStories: Record<string, Story> = {
  "plain pollers outlive their table, with delayed jobs": {
    ...common,
    events: [backlog, { ...outage, service: "dynamodb" }],
    decisions: oneCycle,
  },
  "plain pollers restart without their table, before and after the promotion": {
    ...common,
    events: [
      backlog,
      { ...outage, service: "dynamodb" },
      { at: 115, kind: "restart", broker: "us" },
      { after: "eu promoted", at: 30, kind: "restart", broker: "us" },
      { after: "eu promoted", at: 60, kind: "restart", broker: "eu" },
    ],
    decisions: oneCycle,
  },
  "plain pollers outlive Lambda, which their FIFO sends need": {
    ...common,
    hasScheduledMessages: false,
    events: [backlog, { ...outage, service: "lambda" }],
    decisions: oneCycle,
  },
  "plain pollers keep working in a partition": {
    ...common,
    hasScheduledMessages: false,
    events: [backlog, { at: 100, kind: "partition", seconds: 400 }],
  },
  "a plain poller's poison message becomes the only dead letter of its group": {
    ...common,
    hasScheduledMessages: false,
    events: [{ at: 10, kind: "poison" }, backlog, { ...outage, mode: "error" }],
    decisions: oneCycle,
  },
};
