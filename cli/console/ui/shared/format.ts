export type Tone = "ok" | "warning" | "error" | "neutral";

export function formatCount(count: number, noun: string): string {
  return `${count.toLocaleString()} ${noun}${count === 1 ? "" : "s"}`;
}

/** Completes a text such as "No consumers", which says nothing about the given brokers. */
export function describeAbsence(text: string, unknown: readonly string[]): string {
  return unknown.length > 0
    ? `${text}, but ${unknown.join(", ")} could not be checked.`
    : `${text}.`;
}

export function listBrokers(items: readonly { readonly broker: string }[]): string[] {
  return items.map(({ broker }) => broker);
}

/** Adds an operation's warning to its outcome. `Outcome` then leaves out the green. */
export function withWarning(outcome: string, warning: string | undefined): string {
  return warning ? `${outcome} Warning: ${warning}` : outcome;
}

export function formatTime(epochMs: number): string {
  return new Date(epochMs).toLocaleTimeString(undefined, { hourCycle: "h23" });
}

/** Names the browser's time zone, because the CLI and the logs use UTC. */
export function formatDateTime(epochMs: number): string {
  return new Date(epochMs).toLocaleString(undefined, { timeZoneName: "short" });
}

export function truncate(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}

/** Spells out control characters, and those that would reorder the text around them. */
export function revealControls(text: string): string {
  return text.replace(
    /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Chooses the colour for the state of a link or bridge. */
export function getStateTone(state: string): Tone {
  if (state === "started" || state === "running") return "ok";
  return ["starting", "paused", "unknown"].includes(state) ? "warning" : "error";
}

/** Like `Map.groupBy`, with groups that are known to have a first item. */
export function groupItems<T>(
  items: readonly T[],
  getKey: (item: T) => string,
): [string, [T, ...T[]]][] {
  return [...Map.groupBy(items, getKey)] as [string, [T, ...T[]]][];
}

export function sumBy<T>(items: readonly T[], getValue: (item: T) => number): number {
  return items.reduce((sum, item) => sum + getValue(item), 0);
}
