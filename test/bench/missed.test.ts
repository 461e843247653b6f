import { describe, expect, test } from "vitest";
import type { PathCalls } from "../../bench/calls/count-calls.ts";
import type { ControlCalls } from "../../bench/control/count-control.ts";
import type { Limit } from "../../bench/limits.ts";
import { findMissed } from "../../bench/missed.ts";
import { report } from "../../bench/report.ts";
import type { BenchResults } from "../../bench/run.ts";
import type { Throughput } from "../../bench/throughput/measure-throughput.ts";

const machine = { cores: 2, node: "v24.0.0", platform: "linux x64" };

function hop({
  sqs = 0.31,
  writes = 2,
  auditReads = 0,
  atMost = { sqs: { goal: 0.3, floor: 0.31 }, writes: { goal: 1, floor: 2 } },
} = {}): BenchResults {
  const none = { sns: 0, dynamodb: 0, lambda: 0, sum: 0 };
  const path: PathCalls = {
    ...{
      path: "queue hop",
      from: "ingress",
      to: "queue",
      messages: 10,
      callsPerMessage: { sqs, ...none },
      writesPerMessage: writes,
    },
    ...{
      auditReads,
      atMost,
      bytesPerMessage: 0,
      dollarsPerMillion: 0,
      leftOut: { emptyPolls: 0, viewReads: 0 },
    },
    clientSend: { callsPerMessage: 0, bytesPerMessage: 0 },
  };
  return { machine, calls: { batch: 10, bodyBytes: 246, paths: [path] } };
}

function link(ratio: number): BenchResults {
  const speed = {
    messages: 10,
    rounds: 1,
    perSecond: 1,
    bareLoopPerSecond: 1,
    ratio,
    ratios: [ratio],
    cpuRatio: 1,
    cpuMicros: { ours: 1, peer: 1 },
  };
  const throughput: Throughput = { way: "link", mode: "audited", hops: 2, ...speed };
  return { machine, throughput: [throughput] };
}

function consumer(ratio: number, target: { atLeast?: Limit }): BenchResults {
  const scenario = { operation: "consume", delayMs: 15, concurrency: 10, messages: 10 } as const;
  const speed = {
    perSecond: 1,
    peerPerSecond: 1,
    ratio,
    ratios: [ratio],
    cpuRatio: 1,
    cpuMicros: { ours: 1, peer: 1 },
  };
  return { machine, client: [{ ...scenario, ...speed, ...target, peer: "SDK loop" }] };
}

function hanging(ratio: number, seconds: number): BenchResults {
  return {
    machine,
    outage: {
      healthyQueue: {
        messages: 250,
        rounds: 3,
        undisturbedMs: 1,
        hangingMs: 1,
        ratio,
        ratios: [ratio],
      },
      catchUp: { messages: 1_000, seconds },
    },
  };
}

function upkeep(few: number, many: number, atMost = {}): BenchResults {
  const counted = (destinations: number, sum: number): ControlCalls => ({
    ...{
      what: "upkeep",
      destinations,
      callsPerDestination: {
        sqs: 0,
        sns: 0,
        dynamodb: 0,
        lambda: 0,
        sum,
        readUnits: 0,
        writeUnits: 0,
      },
    },
    atMost,
  });
  return { machine, control: [counted(20, few), counted(2_000, many)] };
}

describe("missed floors:", () => {
  test.for([
    {
      rule: "reports control calls above a scenario's target",
      results: upkeep(151, 150, { sum: 150 }),
      says: ["upkeep: calls of control: 151, the floor is at most 150"],
    },
    { rule: "accepts call counts at the limit", results: hop(), says: [] },
    {
      rule: "ignores rounding error",
      results: hop({ sqs: 0.1 + 0.2 + 0.01 + 1e-12 }),
      says: [],
    },
    {
      rule: "reports too many SQS calls",
      results: hop({ sqs: 0.32 }),
      says: ["queue hop: SQS calls per message: 0.32, the floor is at most 0.31"],
    },
    {
      rule: "reports too many audit writes and reads",
      results: hop({ writes: 3, auditReads: 1 }),
      says: [
        "queue hop: DynamoDB writes per message: 3, the floor is at most 2",
        "queue hop: reads of the audit: 1, the floor is at most 0",
      ],
    },
    { rule: "accepts throughput at the limit", results: link(0.85), says: [] },
    {
      rule: "reports low throughput",
      results: link(0.849),
      says: [
        "link, audited: messages a second, as a share of the bare loop's: 0.849, the floor is at least 0.85",
      ],
    },
    {
      rule: "accepts a client at the limit",
      results: consumer(0.9, { atLeast: { goal: 0.9, floor: 0.9 } }),
      says: [],
    },
    { rule: "ignores a peer without a target", results: consumer(0.1, {}), says: [] },
    {
      rule: "reports a slow client",
      results: consumer(0.89, { atLeast: { goal: 0.9, floor: 0.9 } }),
      says: [
        "consume, 10 at once, 15 ms per call: the client's throughput relative to SDK loop: 0.89, the floor is at least 0.9",
      ],
    },
    {
      rule: "accepts a client between its floor and its goal",
      results: consumer(0.7, { atLeast: { goal: 0.9, floor: 0.7 } }),
      says: [],
    },
    {
      rule: "reports a client below its floor",
      results: consumer(0.69, { atLeast: { goal: 0.9, floor: 0.7 } }),
      says: [
        "consume, 10 at once, 15 ms per call: the client's throughput relative to SDK loop: 0.69, the floor is at least 0.7",
      ],
    },
    { rule: "accepts latency and catch-up time at the limit", results: hanging(1.2, 10), says: [] },
    {
      rule: "reports high latency and slow catch-up",
      results: hanging(1.21, 10.5),
      says: [
        "p50 of a local queue while a peer hangs : undisturbed: 1.21, the floor is at most 1.2",
        "seconds until 1000 messages sent meanwhile have arrived: 10.5, the floor is at most 10",
      ],
    },
    { rule: "accepts a constant control cost", results: upkeep(8, 8), says: [] },
    {
      rule: "reports a growing control cost",
      results: upkeep(8, 9),
      says: ["upkeep: calls of control for each of 2000 destinations: 9, the floor is at most 8"],
    },
    {
      rule: "reports a high cost per million",
      results: {
        machine,
        cost: [
          {
            name: "Batched",
            items: {},
            dollars: 2.5,
            atMost: { goal: 2, floor: 2.4 },
            metricDollars: 0,
            latencyMs: { median: 1, p99: 1 },
          },
        ],
      },
      says: ["Batched: dollars for a million messages: 2.5, the floor is at most 2.4"],
    },
    { rule: "ignores parts that were not measured", results: { machine }, says: [] },
  ])("$rule", ({ results, says }) => {
    expect(findMissed(results, "floor")).toEqual(says);
  });
});

test("the report lists a missed goal whose floor holds", () => {
  const results = hop({ sqs: 0.31, writes: 1 });
  expect(findMissed(results, "floor")).toEqual([]);
  expect(report(results)).toContain(
    "Missed goals:\n- queue hop: SQS calls per message: 0.31, the goal is at most 0.3",
  );
  expect(report(link(0.85))).toContain("No goal is missed.");
});

test("a feature that saves money misses no floor", () => {
  const costs = [{ name: "larger batches", items: {}, dollars: -0.78 }];
  expect(findMissed({ machine, standby: { figures: [], costs } }, "floor")).toEqual([]);
});
