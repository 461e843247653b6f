import type { Unit } from "../model/aws/meter.ts";
import { monthMs, prices } from "../prices.ts";
import { sum } from "./price-usage.ts";

const storedMonths = (16 * 24 * 3_600_000) / monthMs;
/** Assumed: Lambda's own lines, and as much again for SpanMQ's log line or metric. */
const logBytesPerInvocation = 700;

/** The dollars for one of each unit, by the item that reports it. */
const unitPrices: Record<string, Partial<Record<Unit, number>>> = {
  SQS: { sqsRequests: prices.millionSqsCalls / 1e6, fifoRequests: prices.millionFifoCalls / 1e6 },
  Lambda: {
    invocations: prices.millionInvocations / 1e6 + (logBytesPerInvocation * prices.loggedGb) / 1e9,
    gbSeconds: prices.gbSecond,
  },
  DynamoDB: { readUnits: prices.millionReads / 1e6, writeUnits: prices.millionWrites / 1e6 },
  "S3 calls": { s3Reads: prices.millionS3Reads / 1e6, s3Writes: prices.millionS3Writes / 1e6 },
  "S3 storage": { s3StoredBytes: (storedMonths * prices.s3GbMonth) / 1e9 },
  Transfer: { interRegionBytes: prices.transferredGb / 1e9 },
};

/** Returns the US dollars for the model's metered units, by item. */
export function priceUnits(getAmount: (unit: Unit) => number): Record<string, number> {
  const items = Object.entries(unitPrices).map(([item, units]) => [
    item,
    sum(Object.entries(units).map(([unit, price]) => getAmount(unit as Unit) * price)),
  ]);
  return Object.fromEntries(items);
}
