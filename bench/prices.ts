import type { Call } from "./harness/recorder.ts";

/** List prices in US dollars for us-east-1, as in docs/reference/costs.md. A batch counts as one call. */
export const prices = {
  millionSnsPublishes: 0.5,
  millionSqsCalls: 0.4,
  millionFifoCalls: 0.5,
  millionFairQueueCalls: 0.1,
  millionInvocations: 0.2,
  gbSecond: 0.0000133334,
  millionWrites: 0.625,
  millionReads: 0.125,
  storedGbMonth: 0.25,
  millionS3Writes: 5,
  millionS3Reads: 0.4,
  s3GbMonth: 0.023,
  loggedGb: 0.5,
  metricMonth: 0.3,
  transferredGb: 0.02,
} as const;

export const monthMs = 43_800 * 60_000;

/** Assumed, not measured: 100 ms of 512 MB. */
export const gbSecondsPerInvocation = 0.05;
const gbSecondsPerMessage = gbSecondsPerInvocation / 10;

/** The cost of a million messages: AWS calls, Lambda time and inter-region transfer. */
export function dollarsPerMillion(
  calls: readonly Call[],
  transferBytes: number,
  messages: number,
  isFifo = false,
): number {
  return (
    calls.reduce((sum, call) => sum + dollarsOfMillion(call, isFifo), 0) / messages +
    1e6 * gbSecondsPerMessage * prices.gbSecond +
    (1e6 * (transferBytes / messages) * prices.transferredGb) / 1e9
  );
}

/** DynamoDB bills each started kilobyte of each row. Only the sizes of audit rows are known. */
export function countWrites({ service, action, rows = 1, auditRows = [] }: Call): number {
  if (auditRows.length > 0)
    return auditRows.reduce((units, { bytes }) => units + Math.ceil(bytes / 1_024), 0);
  return service === "dynamodb" && action !== "GetItem" ? rows : 0;
}

function dollarsOfMillion(call: Call, isFifo: boolean): number {
  if (call.service === "sqs") return isFifo ? prices.millionFifoCalls : prices.millionSqsCalls;
  if (call.service === "sns") return prices.millionSnsPublishes;
  if (call.service === "lambda") return prices.millionInvocations;
  return call.action === "GetItem" ? prices.millionReads : countWrites(call) * prices.millionWrites;
}
