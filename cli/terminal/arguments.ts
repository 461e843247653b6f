import { Argument, InvalidArgumentError } from "commander";
import { isComposite } from "../../core/destination/composite.ts";
import {
  type Destination,
  describeDestinationFault,
  normalizeScheme,
  parseDestination,
} from "../../core/destination/destination.ts";
import { isPattern } from "../../core/destination/filter.ts";

const unitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
/** Node.js timers overflow after about 24.8 days. */
const maxDurationMs = 24 * 86_400_000;

export const defaultPort = 4666;
/** A local network listens on three consecutive ports. */
export const maxPort = 65_533;

/** Returns a commander parser for a whole number in the given range. */
export function createIntegerParser(min: number, max?: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text.trim()) && value >= min && value <= (max ?? Number.MAX_SAFE_INTEGER))
      return value;
    throw new InvalidArgumentError(
      `Use a whole number ${max === undefined ? `of at least ${min}` : `from ${min} to ${max}`}.`,
    );
  };
}

/** The unit is required: JMS users would read a bare number as milliseconds, others as seconds. */
function readDurationMs(text: string): number {
  const [, amount, unit = ""] =
    /^(\d+(?:\.\d+)?) ?(ms|s|m|h|d)$/.exec(text.trim().toLowerCase()) ?? [];
  return Math.round(Number(amount) * (unitsMs[unit] ?? 0));
}

export function parseDurationMs(text: string): number {
  const durationMs = readDurationMs(text);
  if (durationMs >= 1 && durationMs <= maxDurationMs) return durationMs;
  throw new InvalidArgumentError(
    "Use a duration from 1ms to 24d with its unit, such as 500ms, 30s, 5m or 2h.",
  );
}

/** Parses a message's delay or time to live, which no timer has to hold. */
export function parseLongDurationMs(text: string): number {
  const durationMs = readDurationMs(text);
  if (durationMs >= 1 && Number.isSafeInteger(durationMs)) return durationMs;
  throw new InvalidArgumentError("Use a duration with its unit, such as 500ms, 30s, 2h or 90d.");
}

/** An ISO 8601 time needs its zone, since operators work in many. Returns `NaN` otherwise. */
function readZonedTime(text: string): number {
  const [, date] =
    /^(\d{4}-\d\d-\d\d)[T ][\d:.]+(Z|[+-]([01]\d|2[0-3]):?\d\d)$/i.exec(text.trim()) ?? [];
  if (date === undefined) return Number.NaN;
  // `Date` rolls a missing day into the next month.
  if (!new Date(date).toJSON()?.startsWith(date))
    throw new InvalidArgumentError(`${date} is not a date. Write the year, month and day.`);
  return Date.parse(text.trim());
}

export function parseFutureTime(text: string): number {
  const time = readZonedTime(text);
  if (time > Date.now()) return time;
  throw new InvalidArgumentError("Use a future time with its zone, such as 2027-03-01T09:00Z.");
}

/** Parses an age or a past time. */
export function parseTime(text: string): number {
  const trimmed = text.trim();
  if (/^[\d.]+ ?[a-z]+$/i.test(trimmed)) return Date.now() - parseDurationMs(trimmed);
  const time = readZonedTime(trimmed);
  if (time <= Date.now()) return time;
  throw new InvalidArgumentError(
    "Use an age such as 30m or 2h, or a past time with its zone, such as 2026-03-01T09:00Z.",
  );
}

/** Rejects URLs, ARNs and misspelt prefixes, which would otherwise name a new queue. */
export function parseDestinationArgument(text: string): Destination {
  const hasUnknownPrefix =
    /^(arn:|(queue|topic):|[a-z-]+:\/)/i.test(text.trim()) &&
    !/^(queue|topic):\/\//i.test(text.trim());
  if (hasUnknownPrefix)
    throw new InvalidArgumentError("Use queue://NAME or topic://NAME, as in the network file.");
  const destination = parseDestination(normalizeScheme(text.trim()));
  if ("fault" in destination) throw new InvalidArgumentError(describeDestinationFault(destination));
  return destination;
}

export function parseSingleDestination(text: string): Destination {
  const destination = parseDestinationArgument(text);
  if (!isPattern(destination) && !isComposite(destination)) return destination;
  throw new InvalidArgumentError("Name one queue or topic, without wildcards or commas.");
}

export function createDestinationArgument(): Argument {
  const description = "queue://NAME or topic://NAME; a bare name is a queue";
  return new Argument("<destination>", description).argParser(parseDestinationArgument);
}

export function parseTableName(name: string): string {
  if (/^[\w.-]{3,255}$/.test(name)) return name;
  throw new InvalidArgumentError("Use 3 to 255 letters, digits, dots, hyphens and underscores.");
}
