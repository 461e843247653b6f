import type { OutageMode } from "../../../support/virtual-aws/outages.ts";
import { type Fault, type Milestone, type Plan, type PlanEvent, rehearse } from "./plan.ts";

/** A fixed plan. It must keep every rule, and have the outcome that it states. */
export interface Story extends Omit<Plan, "seed"> {
  /** Set if the story needs one seed's timing. */
  readonly seed?: number;
  /** The promotions and ends, in order. Omitted if the schedules' phases decide them. */
  readonly decisions?: readonly Milestone[];
  /** FIFO groups keep their order even across the producers' moves. */
  readonly keepsOrder?: true;
  /** CI has time for only a few plans. The release tests run all. */
  readonly runsInCi?: true;
}

type Service = NonNullable<Extract<Fault, { kind: "outage" }>["service"]>;

const oneCycle = ["eu promoted", "eu ended"] as const;
/** Messages wait at `us` when it fails, at second 100. */
const backlog = { at: 40, kind: "stall", broker: "us", seconds: 70 } as const;
const quick = { hasScheduledMessages: false, promoteAfter: 60 } as const;

function fail(broker: "us" | "eu", seconds: number, service?: Service, mode: OutageMode = "hang") {
  return { at: 100, kind: "outage", broker, ...(service && { service }), mode, seconds } as const;
}

/** Each of these once broke a rule. */
export const regressions: Record<string, Story> = {
  "producers that stay at a failed primary do not prolong the flush": {
    seed: 734_149,
    hasScheduledMessages: false,
    hasPollers: true,
    hasBursts: true,
    stayingProducers: "standard",
    opening: { events: rehearse(224), pauseSeconds: 32 },
    events: [
      { at: 20, kind: "stall", broker: "us", seconds: 175 },
      { at: 53, kind: "promote", broker: "us", via: "cli" },
      { ...fail("us", 737, "lambda", "network"), at: 70 },
      { ...fail("us", 117, "sns"), after: "eu promoting", at: 56 },
    ],
  },
  "the shares of a recovery die between their writes": {
    hasScheduledMessages: false,
    promoteAfter: 60,
    events: [backlog, fail("us", 560), { at: 0, kind: "share kill", broker: "eu", seconds: 660 }],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "a table whose name does not resolve is down": {
    promoteAfter: 60,
    events: [backlog, fail("us", 370, "dynamodb", "network")],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "a broker that is promoted soon after its own outage gets the producers": {
    seed: 731_014,
    consumers: "worker",
    hasBursts: true,
    promoteAfter: 60,
    endAfter: "never",
    events: [
      { ...fail("us", 396, "lambda-invocations", "network"), at: 448 },
      { after: "us demoted", at: 144, kind: "promote", broker: "us" },
    ],
  },
  "three missed checks keep the producers at the standby": {
    hasScheduledMessages: false,
    promoteAfter: 60,
    events: [
      backlog,
      fail("us", 560),
      { after: "eu promoted", at: 80, kind: "throttle", broker: "eu", seconds: 200 },
    ],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "a standby that fails before it has decided does not decide on its return": {
    hasScheduledMessages: false,
    promoteAfter: 60,
    events: [
      backlog,
      fail("us", 240, "lambda"),
      { ...fail("eu", 600), after: "eu promoting", at: 20 },
    ],
    decisions: ["us promoted", "us ended"],
  },
  "a standby that fails briefly before it decides waits for its failed batch of receipts": {
    seed: 838_550,
    consumers: "relay",
    promoteAfter: 60,
    endAfter: "never",
    events: [
      { ...fail("us", 281, "dynamodb", "error"), at: 109 },
      { ...fail("eu", 59, undefined, "error"), at: 409 },
    ],
  },
  "a resume can take effect although its invocation is killed": {
    seed: 835_269,
    consumers: "relay",
    hasScheduledMessages: false,
    promoteAfter: 180,
    endAfter: 300,
    events: [
      { ...fail("us", 353, undefined, "network"), at: 99 },
      { after: "us demoted", at: 72, kind: "suspend", broker: "us" },
      { after: "us demoted", at: 433, kind: "resume", broker: "us" },
      { ...fail("eu", 557, "lambda", "network"), after: "eu ending", at: 33 },
      { after: "eu ending", at: 34, kind: "kill", broker: "us", seconds: 91 },
    ],
  },
  "a promotion during an end wins": {
    hasScheduledMessages: false,
    events: [
      { at: 10, kind: "promote", broker: "eu", via: "cli" },
      { after: "us demoted", at: 45, kind: "end", broker: "eu", via: "cli" },
      { after: "us demoted", at: 55, kind: "promote", broker: "eu", via: "cli" },
    ],
    decisions: ["eu promoted", ...oneCycle],
  },
  "a demoted broker moves its FIFO backlog before the end": {
    promoteAfter: 60,
    endAfter: "never",
    events: [backlog, { at: 60, kind: "partition", seconds: 50 }, fail("us", 370)],
    decisions: oneCycle,
  },
  "a FIFO message that an old route queues just after the demotion moves too": {
    seed: 130_682,
    consumers: "relay",
    hasScheduledMessages: false,
    events: [
      { ...fail("us", 744), at: 65 },
      { at: 733, kind: "partition", seconds: 496 },
    ],
  },
  "a FIFO message that is hidden at a confirmed primary keeps its place in a reversal": {
    seed: 235_357,
    consumers: "relay",
    hasScheduledMessages: false,
    promoteAfter: 180,
    endAfter: "never",
    events: [
      { ...fail("us", 339, "lambda-invocations"), at: 95 },
      { at: 492, kind: "promote", broker: "us" },
    ],
    decisions: ["eu promoted", "us promoted", "us ended"],
  },
  "a promoted standby whose SQS fails gives up the producers": {
    hasScheduledMessages: false,
    events: [
      { at: 0, kind: "suspend", broker: "us" },
      { at: 10, kind: "promote", broker: "eu" },
      { ...fail("eu", 560, "sqs", "error"), after: "us demoted", at: 120 },
      { after: "us demoted", at: 700, kind: "end", broker: "eu" },
    ],
    decisions: oneCycle,
  },
  "an interrupted end draws no producers to a demoted broker": {
    hasScheduledMessages: false,
    promoteAfter: 60,
    events: [fail("us", 300), { ...fail("eu", 330, "lambda"), after: "eu ending", at: 5 }],
    decisions: ["eu promoted", "us promoted", "us ended"],
  },
  "a rehearsal keeps the order of a busy FIFO group": {
    hasScheduledMessages: false,
    hasBursts: true,
    events: rehearse(150),
    decisions: oneCycle,
  },
  "a primary that returns just before the decision has no finished work repeated": {
    hasScheduledMessages: false,
    hasBursts: true,
    promoteAfter: 60,
    events: [{ ...fail("us", 600, "lambda"), until: { after: "eu promoting", at: 84 } }],
    decisions: oneCycle,
  },
  "a primary that returns just after the decision keeps the order of its first FIFO messages": {
    runsInCi: true,
    seed: 8_007,
    hasScheduledMessages: false,
    hasBursts: true,
    promoteAfter: 60,
    events: [
      backlog,
      { ...fail("us", 600, undefined, "network"), until: { after: "eu promoted", at: 6 } },
    ],
    decisions: oneCycle,
  },
  "an end that dies after its decision gives up the producers": {
    hasScheduledMessages: false,
    events: [
      { at: 10, kind: "promote", broker: "eu" },
      { after: "us demoted", at: 200, kind: "end", broker: "eu" },
      { after: "eu ended", at: 10, kind: "kill", broker: "eu", seconds: 1 },
    ],
    decisions: oneCycle,
  },
};

/** What a standby must recover after an earlier outage or a rehearsal. */
export const laterFailures: Record<string, Story> = {
  "a standby that was down has every copy, receipt and dead letter three minutes later": {
    runsInCi: true,
    ...quick,
    events: [
      { ...backlog, seconds: 350 },
      { ...fail("eu", 120, "sqs", "error"), at: 50 },
      { ...fail("us", 450), at: 350 },
    ],
    decisions: oneCycle,
  },
  "a primary whose Lambda fails briefly passes on its pending records within two minutes": {
    ...quick,
    promoteAfter: 180,
    events: [
      { ...fail("eu", 150, "sqs", "error"), at: 20 },
      { ...fail("us", 70, "lambda-invocations"), at: 160 },
      { ...fail("us", 200), at: 360 },
      { at: 360, kind: "promote", broker: "eu", via: "cli" },
    ],
    decisions: oneCycle,
  },
  "a promotion waits for the records that the standby's outage has hidden": {
    runsInCi: true,
    ...quick,
    events: [
      fail("eu", 50, "lambda-invocations"),
      { ...fail("us", 350, undefined, "error"), at: 135 },
      { at: 151, kind: "promote", broker: "eu", via: "cli" },
    ],
    decisions: oneCycle,
  },
  "a FIFO copy that the standby's outage hides at the decision keeps its place": {
    ...quick,
    hasBursts: true,
    events: [
      fail("us", 800, "lambda"),
      { ...fail("eu", 25, "lambda-invocations"), after: "eu promoted", at: 1 },
    ],
    decisions: oneCycle,
  },
  "a standby that is down while it catches up keeps the order of the old home's messages": {
    ...quick,
    seed: 8_007,
    hasBursts: true,
    events: [
      { at: 0, kind: "suspend", broker: "us" },
      backlog,
      { ...fail("us", 600, undefined, "network"), until: { after: "eu promoted", at: 6 } },
      { ...fail("eu", 130, "lambda"), after: "eu promoted", at: 40 },
    ],
    decisions: oneCycle,
  },
  "a durable subscriber that stays through a rehearsal later gets no event twice": {
    ...quick,
    hasSubscriber: true,
    opening: { events: rehearse(60), pauseSeconds: 400 },
    events: [backlog, fail("us", 500)],
    decisions: [...oneCycle, ...oneCycle],
  },
};

/** The failures whose times docs/reference/performance.md gives. */
const timedFailures: Record<string, PlanEvent> = {
  "the whole region": fail("us", 600),
  "only Lambda": fail("us", 600, "lambda"),
  "only DynamoDB": fail("us", 600, "dynamodb"),
  "a partition": { at: 100, kind: "partition", seconds: 600 },
};

export const timedStories: Record<string, Story> = Object.fromEntries(
  [180, 60].flatMap((promoteAfter) =>
    Object.entries(timedFailures).map(([name, failure]): [string, Story] => [
      `${name}, with a promoteAfter of ${promoteAfter} seconds`,
      {
        promoteAfter,
        events: [backlog, failure],
        // In a partition both standbys promote, and the later one ends its promotion.
        ...(failure.kind !== "partition" && { decisions: oneCycle, keepsOrder: true }),
      },
    ]),
  ),
);

export const otherStories: Record<string, Story> = {
  "a durable subscriber resumes at a primary that is promoted during the merge": {
    ...quick,
    hasSubscriber: true,
    events: [
      fail("us", 400),
      { after: "us detached", at: 0, kind: "kill", broker: "eu", seconds: 90 },
      { after: "us detached", at: 0, kind: "promote", broker: "us", via: "cli" },
      { ...fail("eu", 700), after: "us promoted", at: 20 },
    ],
  },
  "a promotion that repeats during a requested end also ends by itself": {
    seed: 705_333,
    hasScheduledMessages: false,
    promoteAfter: 180,
    endAfter: 300,
    events: [
      { ...fail("us", 598, "dynamodb", "network"), at: 107 },
      { at: 620, kind: "promote", broker: "eu" },
      { at: 691, kind: "end", broker: "eu" },
      { ...fail("us", 453, "lambda", "error"), after: "eu ending", at: 15 },
    ],
    decisions: ["eu promoted", ...oneCycle],
  },
  "functions behind relays outlive their region": {
    consumers: "relay",
    events: [backlog, fail("us", 600)],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "workers outlive their region": {
    consumers: "worker",
    hasBursts: true,
    events: [backlog, fail("us", 600)],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "the standby serves a producer that stays at a primary without Lambda": {
    hasScheduledMessages: false,
    hasBursts: true,
    promoteAfter: 60,
    events: [fail("us", 600, "lambda")],
    decisions: oneCycle,
  },
  "a promotion ends although the producers of standard messages stay at the old primary": {
    ...quick,
    stayingProducers: "standard",
    events: [backlog, fail("us", 400)],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "a region's services return in turn": {
    events: [
      backlog,
      fail("us", 600),
      { at: 100, kind: "partition", seconds: 660 },
      fail("us", 720, "dynamodb"),
      fail("us", 840, "lambda"),
    ],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "a region returns while it is cut off": {
    events: [backlog, fail("us", 600), { at: 100, kind: "partition", seconds: 780 }],
    decisions: oneCycle,
    keepsOrder: true,
  },
  "only eu promotes while us is isolated": {
    events: [backlog, { at: 100, kind: "isolation", broker: "us", seconds: 600 }],
    decisions: oneCycle,
  },
  "only us promotes while eu is isolated": {
    events: [backlog, { at: 100, kind: "isolation", broker: "eu", seconds: 600 }],
    decisions: ["us promoted", "us ended"],
  },
  "four outages of two minutes promote nothing": {
    events: [backlog, ...[100, 310, 520, 730].map((at) => ({ ...fail("us", 120), at }))],
    decisions: [],
  },
  "three outages of seven minutes make three promotions and one end": {
    events: [backlog, ...[100, 700, 1_300].map((at) => ({ ...fail("us", 420), at }))],
    decisions: ["eu promoted", "eu promoted", ...oneCycle],
  },
  "a primary that fails during the end is replaced again": {
    events: [backlog, fail("us", 480), { ...fail("us", 540), after: "eu ending", at: 0 }],
    decisions: ["eu promoted", ...oneCycle],
    keepsOrder: true,
  },
  "the old primary takes over if the promoted standby fails": {
    events: [backlog, fail("us", 480), { ...fail("eu", 660), at: 760 }],
    decisions: ["eu promoted", "us promoted", "us ended"],
  },
  "a second failover does not repeat the first one's FIFO backlog": {
    endAfter: "never",
    events: [backlog, fail("us", 480), { ...fail("eu", 600), at: 1_100 }],
    decisions: ["eu promoted", "us promoted", "us ended"],
  },
  "in a partition, a FIFO group skips only its messages without a copy": {
    seed: 570_632,
    consumers: "relay",
    events: [
      { ...fail("us", 394), at: 99 },
      { ...fail("eu", 414, "dynamodb", "error"), at: 348 },
      { at: 583, kind: "partition", seconds: 622 },
    ],
    decisions: ["us promoted", ...oneCycle],
  },
  "the later of two promotions repeats what the earlier one recovered during its outage": {
    seed: 184_404,
    consumers: "relay",
    hasScheduledMessages: false,
    promoteAfter: 60,
    events: [
      { at: 113, kind: "partition", seconds: 489 },
      { ...fail("eu", 506, "dynamodb", "network"), after: "eu promoted", at: 13 },
    ],
    decisions: ["us promoted", ...oneCycle],
  },
  "a home recovers the FIFO messages that its failed peer had not forwarded": {
    seed: 520_059,
    consumers: "worker",
    hasBursts: true,
    hasScheduledMessages: false,
    events: [
      { ...fail("us", 643, "lambda", "error"), at: 78 },
      { at: 246, kind: "outage", broker: "eu", service: "sqs", mode: "network", seconds: 69 },
      {
        after: "eu promoting",
        at: 10,
        kind: "outage",
        broker: "eu",
        service: "sns",
        mode: "error",
        seconds: 168,
      },
      { ...fail("eu", 689, "lambda"), at: 753 },
    ],
    decisions: ["us promoted", "us ended"],
  },
  "a poison message delays the end, and the FIFO queue then continues": {
    events: [backlog, fail("us", 480), { after: "us demoted", at: 200, kind: "poison" }],
  },
};
