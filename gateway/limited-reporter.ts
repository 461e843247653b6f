import { escapeInvisible } from "../core/config/schema/display.ts";
import { createWarning, type GatewayWarningCode } from "./warning.ts";

/** Anyone who reaches a port can cause these reports, so they are limited. */
const maxReportsPerMinute = 20;
const maxTextLength = 1_000;

/**
 * Returns a function that reports at most 20 texts a minute, and each only once in that minute. A
 * text can quote a client, so it is shortened and kept on one line.
 */
export function createLimitedReporter(
  code: GatewayWarningCode,
  onProblem: (problem: Error) => void,
): (text: string) => void {
  const reported = new Set<string>();
  let currentMinute = 0;
  return (raw) => {
    const minute = Math.floor(Date.now() / 60_000);
    if (minute !== currentMinute) reported.clear();
    currentMinute = minute;
    if (reported.size === maxReportsPerMinute) return;
    const text = escapeInvisible(raw.slice(0, maxTextLength));
    if (reported.has(text)) return;
    reported.add(text);
    const isLast = reported.size === maxReportsPerMinute;
    onProblem(
      createWarning(code, isLast ? `${text}. Further ones in this minute are not logged` : text),
    );
  };
}
