import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";
import type { PathCalls } from "../../bench/calls/count-calls.ts";
import type { BenchResults } from "../../bench/run.ts";
import { bundleLimitsKb } from "../../scripts/bundles.ts";

function bench(...args: string[]) {
  return promisify(execFile)(process.execPath, ["bench/bench.entry.ts", ...args]);
}

describe("npm run bench -- --json", () => {
  let results: BenchResults;
  const pathNamed = (name: string): PathCalls => {
    const found = results.calls?.paths.find(({ path }) => path === name);
    if (!found) throw new Error(`no path ${name}`);
    return found;
  };
  beforeAll(async () => {
    const { stdout } = await bench(
      "--json",
      "--messages",
      "40",
      ...["selectors", "names", "calls", "bundles", "cpu", "throughput"].flatMap((part) => [
        "--only",
        part,
      ]),
    );
    results = JSON.parse(stdout);
  }, 240_000);

  test("prints every selected part in one JSON document", () => {
    const figure = expect.any(Number);
    expect(results).toEqual({
      machine: { cores: figure, node: process.version, platform: expect.any(String) },
      selectors: { what: expect.any(String), perSecond: figure },
      names: { what: expect.any(String), perSecond: figure },
      calls: { batch: 10, bodyBytes: figure, paths: expect.any(Array) },
      cpu: ["ingress", "inbound"].flatMap((door) =>
        [true, false].map((signatures) => ({ door, signatures, msPerThousand: figure })),
      ),
      throughput: [
        "link, audited",
        "link, enableAudit: false",
        "bridge, ONCE_AND_ONLY_ONCE",
        "bridge, DUPLICATES_OK",
      ].map((named) => ({
        ...{
          way: named.split(", ")[0],
          mode: named.split(", ")[1],
          hops: figure,
          messages: /audited|ONCE/.test(named) ? 10 : 40,
          rounds: figure,
        },
        ...{
          perSecond: figure,
          bareLoopPerSecond: figure,
          ratio: figure,
          ratios: expect.any(Array),
          cpuRatio: figure,
          cpuMicros: { ours: figure, peer: figure },
        },
      })),
      bundles: Object.keys(bundleLimitsKb)
        .toSorted()
        .map((handler) => ({
          handler,
          bytes: figure,
          loadMs: figure,
        })),
    });
  });

  test.for([
    { path: "queue, local consumers", sqs: 0.31, writes: 1.1 },
    { path: "queue hop, one candidate: sender", sqs: 0.31, writes: 1 },
    { path: "queue hop, one candidate: receiver", sqs: 0.31, writes: 1.1, floor: 1.11 },
    { path: "queue, two candidates", sqs: 0.41, writes: 1.2 },
    { path: "queue, no consumer", sqs: 0.31, writes: 1.2 },
    { path: "composite, two local queues", sqs: 0.41, writes: 2.1 },
    { path: "composite, local and remote queue", sqs: 0.41, writes: 2.1 },
    { path: "queue hop, FIFO: sender", sqs: 0.31, writes: 1.1 },
    { path: "queue hop, FIFO: receiver", sqs: 0.31, writes: 1.1, floor: 1.11 },
    { path: "topic hop: receiver", sqs: 0.21, writes: 1.1, floor: 1.11 },
    { path: "topic hop, direct: receiver", sqs: 0.31, writes: 1.1, floor: 1.11 },
    { path: "topic hop, FIFO: sender", sqs: 0.31, writes: 1.1, floor: 1.11 },
    { path: "topic hop, FIFO: receiver", sqs: 0.21, writes: 1.1, floor: 1.11 },
  ])(
    "$path: at most $sqs SQS calls and $writes DynamoDB writes per message, and the audit is never read",
    ({ path, sqs, writes, floor = writes }) => {
      const { callsPerMessage, writesPerMessage, messages, atMost, auditReads } = pathNamed(path);
      expect(messages).toBe(40);
      expect(atMost?.sqs.floor).toBeCloseTo(sqs);
      expect(atMost?.writes.floor).toBeCloseTo(floor);
      expect(callsPerMessage.sqs).toBeGreaterThan(0);
      expect(callsPerMessage.sqs).toBeLessThanOrEqual(sqs);
      expect(writesPerMessage).toBeCloseTo(writes);
      expect(auditReads).toBe(0);
    },
  );

  test.for([
    {
      rule: "a single candidate needs no share counter",
      path: "queue, local consumers",
      sqs: 12,
      sns: 0,
      dynamodb: 8,
      lambda: 4,
    },
    {
      rule: "a second candidate adds one write and one send per batch",
      path: "queue, two candidates",
      sqs: 16,
      sns: 0,
      dynamodb: 12,
      lambda: 4,
    },
    {
      rule: "the backlog counter is updated once per batch",
      path: "queue, no consumer",
      sqs: 12,
      sns: 0,
      dynamodb: 12,
      lambda: 4,
    },
    {
      rule: "a composite's parts are claimed together, and sent separately",
      path: "composite, local and remote queue",
      sqs: 16,
      sns: 0,
      dynamodb: 8,
      lambda: 4,
    },
    {
      rule: "FIFO forwarding adds five reads per batch",
      path: "queue hop, FIFO: sender",
      sqs: 12,
      sns: 0,
      dynamodb: 8 + 5 * 4,
      lambda: 4,
    },
    {
      rule: "topic messages are published in batches",
      path: "topic hop: receiver",
      sqs: 8,
      sns: 4,
      dynamodb: 8,
      lambda: 4,
    },
    {
      rule: "direct topic delivery adds one send per batch",
      path: "topic hop, direct: receiver",
      sqs: 8 + 4,
      sns: 0,
      dynamodb: 8,
      lambda: 4,
    },
  ])("$rule", ({ path, rule: _, ...calls }) => {
    const { callsPerMessage, messages } = pathNamed(path);
    for (const [service, count] of Object.entries(calls))
      expect(callsPerMessage[service as keyof typeof calls] * messages, service).toBeCloseTo(count);
  });

  test("a drain pass is one invocation, with three SQS calls a batch and its result", () => {
    const { callsPerMessage, messages } = pathNamed("sent straight to the queue: drain pass");
    const calls = (service: keyof typeof callsPerMessage): number =>
      callsPerMessage[service] * messages;
    expect(calls("sqs")).toBeCloseTo(13);
    expect(calls("lambda")).toBeCloseTo(1);
    // View and configuration for each receive, unless two fall into one moment of the clock.
    expect(calls("dynamodb")).toBeLessThanOrEqual(2 * 5 + 4 + 4);
  });

  test.for(Object.entries(bundleLimitsKb))(
    "the bundle of %s has at most %i KB",
    ([name, limit]) => {
      const bundle = results.bundles?.find(({ handler }) => handler === name);
      expect(bundle?.bytes).toBeLessThanOrEqual(limit * 1_000);
    },
  );

  test("every handler has a bundle size limit", () => {
    expect(results.bundles?.map(({ handler }) => handler)).toEqual(
      Object.keys(bundleLimitsKb).toSorted(),
    );
  });

  test("counts the producer's calls separately", () => {
    for (const { clientSend } of results.calls?.paths ?? [])
      expect(clientSend.callsPerMessage).toBe(0.1);
  });

  test("test/bench/README.md has the counted calls", async () => {
    const lines = (await readFile("test/bench/README.md", "utf8")).split("\n");
    for (const { path, callsPerMessage } of results.calls?.paths.filter(
      (counted) => !counted.path.endsWith("drain pass"),
    ) ?? []) {
      const cells = lines
        .find((line) => line.startsWith(`| ${path} `))
        ?.split("|")
        .map((cell) => cell.trim());
      const { sqs, sns, dynamodb, lambda, sum } = callsPerMessage;
      expect(cells?.slice(3, 8), path).toEqual(
        [sqs, sns, dynamodb, lambda, sum].map((calls) => calls.toFixed(3)),
      );
    }
  });
});

test("rejects an unknown option and prints no results", async () => {
  await expect(bench("--mesages", "40")).rejects.toMatchObject({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining("'--mesages'"),
  });
});
