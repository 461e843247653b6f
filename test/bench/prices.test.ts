import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { priceCustomMetrics } from "../../bench/cost/output.ts";
import { priceUsage } from "../../bench/cost/price-usage.ts";
import { dollarsPerMillion, prices } from "../../bench/prices.ts";

test("the prices are those of docs/reference/costs.md", async () => {
  const lines = (await readFile("docs/reference/costs.md", "utf8")).split("\n");
  const inDocs = (what: string) =>
    lines
      .find((line) => line.startsWith(`| ${what}`))
      ?.split("|")
      .at(-2)
      ?.split(";")
      .map(Number);
  expect(inDocs("SNS publish, a million")).toEqual([prices.millionSnsPublishes]);
  expect(inDocs("SQS call, a million")).toEqual([prices.millionSqsCalls, prices.millionFifoCalls]);
  expect(inDocs("Lambda, a million invocations; a GB-second")).toEqual([
    prices.millionInvocations,
    prices.gbSecond,
  ]);
  expect(inDocs("DynamoDB on demand, a million writes")).toEqual([
    prices.millionWrites,
    prices.millionReads,
  ]);
  expect(inDocs("SQS fair-queue surcharge, a million")).toEqual([prices.millionFairQueueCalls]);
  expect(inDocs("DynamoDB storage")).toEqual([prices.storedGbMonth]);
  expect(inDocs("CloudWatch Logs")?.[0]).toBe(prices.loggedGb);
  expect(inDocs("Transfer between regions, a GB")).toEqual([prices.transferredGb]);
});

const noUsage = { messages: 1, calls: [], units: new Map(), output: [] };

test("stores only a row's last version, and adds a trace id to each log line", () => {
  const calls = [2_000, 895].map((length) => ({
    service: "dynamodb" as const,
    operation: "PutItem",
    region: "",
    input: { Item: { claim: { S: "k" }, p: { S: "x".repeat(length - 2) } } },
  }));
  const items = priceUsage({ ...noUsage, calls, output: ["x".repeat(946)] });
  expect(items["Audit storage"]).toBeCloseTo(0.25 / 2);
  expect(items["SpanMQ's logs and metrics"]).toBeCloseTo(0.5);
});

test("charges for read units, which grow with an item's size", () => {
  const items = priceUsage({ ...noUsage, units: new Map([["readUnits", 52]]) });
  expect(items["DynamoDB reads"]).toBeCloseTo(52 * 0.125);
});

test("charges once for each metric and set of dimension values", () => {
  const metrics = { Dimensions: [["broker"], ["broker", "link"]], Metrics: [{ Name: "moved" }] };
  const lines = ["a", "b", "a"].map((link) =>
    JSON.stringify({ _aws: { CloudWatchMetrics: [metrics] }, broker: "us", link }),
  );
  expect(priceCustomMetrics([...lines, "a log line"])).toBeCloseTo(3 * 0.3);
});

test("adds the fair-queue surcharge to each call of a queue whose messages have a group", () => {
  const calls = [
    { QueueUrl: "shared", Entries: [{ MessageGroupId: "queue://orders" }] },
    { QueueUrl: "shared" },
    { QueueUrl: "own", Entries: [{}] },
  ].map((input) => ({ service: "sqs" as const, operation: "", region: "", input }));
  const items = priceUsage({ ...noUsage, calls });
  expect(items["SQS calls"]).toBeCloseTo(3 * 0.4);
  expect(items["SQS fair-queue surcharge"]).toBeCloseTo(2 * 0.1);
});

test("adds up calls, Lambda time and inter-region transfer", () => {
  const call = (service: string, action = "") => ({
    by: { name: "dispatch", region: "us-east-1" },
    service,
    action,
    region: "us-east-1",
    bytes: 0,
    isEmpty: false,
  });
  const calls = [
    call("sqs"),
    call("sns"),
    call("lambda"),
    call("dynamodb", "GetItem"),
    call("dynamodb", "UpdateItem"),
    { ...call("dynamodb", "BatchWriteItem"), rows: 10 },
  ];
  const time = 0.005 * 13.3334;
  expect(dollarsPerMillion(calls, 10_000, 10)).toBeCloseTo(
    (0.4 + 0.5 + 0.2 + 0.125 + 0.625 + 10 * 0.625) / 10 + time + 0.02,
  );
  expect(dollarsPerMillion([call("sqs")], 0, 10, true)).toBeCloseTo(0.5 / 10 + time);
});
