import { limits } from "../limits.ts";
import { median } from "../median.ts";
import type { Figure } from "../model/figures.ts";
import { type RowName, rows } from "./rows.ts";

export interface RowResult {
  readonly name: RowName;
  /** The milliseconds per message of each round. */
  readonly gatewayMs: readonly number[];
  readonly activemqMs: readonly number[];
  /** Per message, in the gateway's process. */
  readonly calls: number;
  readonly cpuMicros: number;
}

export function toResultRows(results: readonly RowResult[]): string[][] {
  const heading = ["beside ActiveMQ, messages a second", "gateway", "ActiveMQ", "ratio", "limit"];
  return [[...heading, "the gateway's calls a message", "its CPU µs"], ...results.map(toResultRow)];
}

export function toResultRow({
  name,
  gatewayMs,
  activemqMs,
  calls,
  cpuMicros,
}: RowResult): string[] {
  return [
    name,
    formatRounds(name, gatewayMs),
    formatRounds(name, activemqMs),
    (median(activemqMs) / median(gatewayMs)).toPrecision(2),
    formatSpeed(name, rows[name].limitMs),
    calls.toFixed(2),
    cpuMicros.toFixed(0),
  ];
}

/** Returns the checked figures. Each is left out unless all the rows that it needs have run. */
export function toTargetFigures(results: readonly RowResult[]): Figure[] {
  function getMs(name: RowName, side: "gatewayMs" | "activemqMs" = "gatewayMs"): number {
    return median(results.find((result) => result.name === name)?.[side] ?? []);
  }

  const activemqToCommit = getMs("commit") / getMs("commit-deferred", "activemqMs");
  const figures: Figure[] = [
    {
      what: "commit-deferred : commit",
      value: getMs("commit") / getMs("commit-deferred"),
      unit: "times",
      atLeast: Math.min(
        limits.deferredToCommit.goal,
        limits.deferredToActiveMq.goal * activemqToCommit,
      ),
    },
    {
      what: "fifo-commit-deferred : fifo-commit",
      value: getMs("fifo-commit") / getMs("fifo-commit-deferred"),
      unit: "times",
      atLeast: limits.deferredToFifoCommit,
    },
    {
      what: "fifo-end-to-end : send, in messages a second",
      value: getMs("send") / getMs("fifo-end-to-end"),
      unit: "times",
      atLeast: limits.fifoEndToEndToSend,
    },
    {
      what: "request : send, in milliseconds",
      value: getMs("request") / getMs("send"),
      unit: "times",
      atMost: limits.requestToSend,
    },
    {
      what: "request-direct",
      value: getMs("request-direct"),
      unit: "ms",
      atMost: limits.directRequestMs,
    },
  ];
  return figures.filter(({ value }) => !Number.isNaN(value));
}

function formatRounds(name: RowName, roundsMs: readonly number[]): string {
  const [middle, ...ends] = [median(roundsMs), Math.max(...roundsMs), Math.min(...roundsMs)].map(
    (ms) => formatSpeed(name, ms),
  );
  return `${middle} (${ends.join(" to ")})`;
}

function formatSpeed(name: RowName, ms: number): string {
  const { action, messages } = rows[name];
  if (action === "commitBatch") return `${(ms * messages.gateway).toFixed(1)} ms`;
  return action === "request" ? `${ms.toFixed(1)} ms` : (1_000 / ms).toFixed(0);
}
