import type { SendMessageBatchRequest, SendMessageRequest } from "@aws-sdk/client-sqs";
import { defaultAuditWindowMs } from "../../aws/dynamodb/audit.ts";
import { isFifoName } from "../../core/destination/fifo.ts";
import { listWrittenRows } from "../harness/recorder.ts";
import type { Call } from "../model/aws/call.ts";
import type { Usage as Units } from "../model/aws/meter.ts";
import { gbSecondsPerInvocation, monthMs, prices } from "../prices.ts";

/** What the producer, both brokers and the consumer did to move some messages over a link. */
export interface Usage {
  readonly messages: number;
  readonly calls: readonly Call[];
  readonly units: Units;
  /** Log lines and metric documents. */
  readonly output: readonly string[];
}

type SqsInput = Partial<SendMessageRequest & SendMessageBatchRequest>;

/** The quantities that the run does not measure. docs/reference/costs.md states them. */
const assumed = {
  traceIdBytesPerLine: 54,
  storageOverheadBytesPerRow: 100,
  transferBytesPerMessage: 2_000,
} as const;

/** Returns the US dollars for a million messages, by item. */
export function priceUsage(usage: Usage): Record<string, number> {
  const { messages, calls, units, output } = usage;
  const priceUnits = (count: number, perMillion: number) => (count / messages) * perMillion;
  const priceBytes = (bytes: number, perGb: number) => (bytes / messages / 1_000) * perGb;
  const sqsCalls = countSqsCalls(calls);
  const invocations = units.get("invocations") ?? 0;
  const logLines = output.filter((line) => !line.includes('"_aws"')).length;
  const logBytes = Buffer.byteLength(output.join("")) + logLines * assumed.traceIdBytesPerLine;
  const storedMonths = defaultAuditWindowMs / monthMs;
  return {
    "SQS calls": priceUnits(sqsCalls.all, prices.millionSqsCalls),
    "SQS fair-queue surcharge": priceUnits(sqsCalls.fair, prices.millionFairQueueCalls),
    "Lambda invocations": priceUnits(invocations, prices.millionInvocations),
    "Lambda run time": priceUnits(invocations * gbSecondsPerInvocation, 1e6 * prices.gbSecond),
    "DynamoDB writes": priceUnits(units.get("writeUnits") ?? 0, prices.millionWrites),
    "DynamoDB reads": priceUnits(units.get("readUnits") ?? 0, prices.millionReads),
    "Audit storage": priceBytes(sumStoredBytes(calls), storedMonths * prices.storedGbMonth),
    "SpanMQ's logs and metrics": priceBytes(logBytes, prices.loggedGb),
    Transfer: priceBytes(messages * assumed.transferBytesPerMessage, prices.transferredGb),
  };
}

/** The fair-queue surcharge is taken to apply to each call of a standard queue with groups. */
function countSqsCalls(calls: readonly Call[]): { readonly all: number; readonly fair: number } {
  const inputs = calls.flatMap(({ service, input }): SqsInput[] =>
    service === "sqs" ? [input] : [],
  );
  let fair = 0;
  for (const [url, ofQueue] of Map.groupBy(inputs, ({ QueueUrl = "" }) => QueueUrl)) {
    if (isFifoName(url)) continue;
    const entries = ofQueue.flatMap((input): SqsInput[] => input.Entries ?? [input]);
    if (entries.some(({ MessageGroupId }) => MessageGroupId)) fair += ofQueue.length;
  }
  return { all: inputs.length, fair };
}

/** Only the last write to each key stays in the table. */
function sumStoredBytes(calls: readonly Call[]): number {
  const rows = calls
    .filter(({ operation }) => /^(PutItem|BatchWriteItem|BatchExecuteStatement)$/.test(operation))
    .flatMap(({ input }) => listWrittenRows(input).auditRows ?? []);
  const bytesByKey = new Map(rows.map(({ key, bytes }) => [key, bytes]));
  return sum([...bytesByKey.values()]) + bytesByKey.size * assumed.storageOverheadBytesPerRow;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
