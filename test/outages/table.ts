import type { FailingService } from "../support/virtual-aws/outages.ts";
import type { OutageCase } from "./cases.ts";

export interface CaseResult extends OutageCase {
  /** Absent if the run did not finish. */
  readonly recoveryMs: number | undefined;
  readonly hasPassed: boolean;
}

const serviceNames: Record<FailingService, string> = {
  dynamodb: "DynamoDB",
  sns: "SNS",
  s3: "S3",
  sqs: "SQS",
  "lambda-polling": "Lambda's polling",
  "lambda-invocations": "Lambda's invocations",
};

/** Returns a Markdown table. The time in parentheses is that of the run with a promotion. */
export function renderTable(results: readonly CaseResult[]): string {
  const durations = [...new Set(results.map(({ minutes }) => minutes))].sort((a, b) => a - b);
  const headings = durations.map((minutes) =>
    minutes < 60 ? `${minutes} minutes` : `${minutes / 60} hours`,
  );
  const rows = [...Map.groupBy(results, ({ service }) => service)].map(([service, own]) => [
    serviceNames[service],
    ...durations.map((duration) => renderCell(own.filter(({ minutes }) => minutes === duration))),
  ]);
  const [header, ...lines] = [["Outage", ...headings], ...rows].map(
    (row) => `| ${row.join(" | ")} |`,
  );
  return [header, `|-|${"-|".repeat(durations.length)}`, ...lines].join("\n");
}

function renderCell(results: readonly CaseResult[]): string {
  return results
    .map((each) => (each.promotion ? `(${renderTime(each)})` : renderTime(each)))
    .join(" ");
}

function renderTime({ recoveryMs, hasPassed }: CaseResult): string {
  if (recoveryMs === undefined) return "failed";
  const seconds = Math.ceil(recoveryMs / 1_000);
  const time = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
  return hasPassed ? time : `${time} failed`;
}
