import { limits } from "../limits.ts";
import { median } from "../median.ts";
import type { Counts } from "./ledger.ts";

export interface SoakResult extends Readonly<Counts> {
  readonly messages: number;
  readonly sent: number;
  readonly seconds: number;
  /** How often `onProblem` received each error code. */
  readonly problems: Readonly<Record<string, number>>;
  /** The client's live memory, sampled at equal steps of progress. */
  readonly memoryBytes: readonly number[];
}

/** In a shorter run, the code that V8 is still compiling would look like a leak. */
const minMessagesForMemory = 50_000;

/** Describes each reason why the soak test failed. */
export function listFailures(result: SoakResult): string[] {
  const { messages, sent, completed, corrupted } = result;
  const failures: string[] = [];
  if (completed < messages) failures.push(`${sent - completed} of ${sent} messages were lost`);
  if (corrupted > 0) failures.push(`${corrupted} deliveries had a wrong body`);
  const { ratio } = compareMemory(result);
  if (messages >= minMessagesForMemory && ratio > limits.soakMemoryRatio.floor)
    failures.push(
      `the client's memory grew by a factor of ${ratio.toFixed(3)}, ` +
        `the target is at most ${limits.soakMemoryRatio.floor}`,
    );
  return failures;
}

export function formatResult(result: SoakResult): string {
  const { messages, sent, completed, seconds, thrown, postponed, duplicates, problems } = result;
  const { earlyBytes, lateBytes, ratio } = compareMemory(result);
  const target =
    messages >= minMessagesForMemory
      ? `at most ${limits.soakMemoryRatio.floor}`
      : `not checked below ${minMessagesForMemory} messages`;
  const reported = Object.entries(problems).map(([code, count]) => `${count} ${code}`);
  return [
    `Messages: ${sent} sent, ${completed} handled, ${duplicates} duplicates, ` +
      `in ${seconds.toFixed(0)} s`,
    `Handlers: ${thrown} threw, ${postponed} returned { later }`,
    `Reported to onProblem: ${reported.join(", ") || "nothing"}`,
    `Memory: ${toMegabytes(earlyBytes)} MB in the second quarter, ${toMegabytes(lateBytes)} MB ` +
      `in the last, ratio ${ratio.toFixed(3)} (${target})`,
    `Samples in MB: ${result.memoryBytes.map(toMegabytes).join(" ")}`,
  ].join("\n");
}

/** Compares the medians of the last quarter and the second. The first quarter is the warm-up. */
function compareMemory({ memoryBytes }: SoakResult) {
  const quarter = Math.ceil(memoryBytes.length / 4);
  const earlyBytes = median(memoryBytes.slice(quarter, 2 * quarter));
  const lateBytes = median(memoryBytes.slice(-quarter));
  return { earlyBytes, lateBytes, ratio: lateBytes / earlyBytes };
}

function toMegabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(1);
}
