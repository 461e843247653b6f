import { median } from "../median.ts";
import type { Round } from "./measure.ts";

/** Starts a Markdown table. */
export function formatHeading(title: string, maxInFlight: number): string {
  return `
${title}. SpanMQ's maxInFlight is ${maxInFlight}.

| Bridge | Per second (range) | Unacknowledged | CPU µs per message: bridge + source + target | MB |
|-|-|-|-|-|`;
}

export function formatRow(name: string, rounds: readonly Round[]): string {
  const rates = rounds.map((round) => Math.round(round.messagesPerSecond));
  const getMedian = (read: (round: Round) => number) => Math.round(median(rounds.map(read)));
  const peakMegabytes = rounds.at(-1)?.peakMegabytes;
  const cells = [
    name,
    `${median(rates)} (${Math.min(...rates)}–${Math.max(...rates)})`,
    Math.max(...rounds.map((round) => round.peakUnacknowledged)),
    [0, 1, 2].map((index) => getMedian((round) => round.cpuMicroseconds[index] ?? 0)).join(" + "),
    peakMegabytes === undefined ? "" : Math.round(peakMegabytes),
  ];
  return `| ${cells.join(" | ")} |`;
}
