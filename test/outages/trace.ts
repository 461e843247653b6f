import type { Call } from "../support/virtual-aws/sdk.ts";

const pattern = process.env.SPANMQ_TRACE ? new RegExp(process.env.SPANMQ_TRACE) : undefined;
const maxLineLength = 1_200;

/** Prints the line if it matches `--trace`. */
export function traceEvent(text: string): void {
  if (!pattern) return;
  const line = `${formatTime(Date.now())} ${text}`;
  if (pattern.test(line)) process.stdout.write(`${line.slice(0, maxLineLength)}\n`);
}

export function traceCall({ caller = "application", region, operation, input }: Call): void {
  if (!pattern) return;
  const text = JSON.stringify({ ...input, Body: undefined }).replace(/[\\"]/g, "");
  traceEvent(`${caller} ${region} ${operation} ${text}`);
}

/** The virtual clock starts at midnight. */
export function formatTime(time: number): string {
  return new Date(time).toISOString().slice(11, 19);
}
