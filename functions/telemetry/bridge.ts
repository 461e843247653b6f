import type { TransferOutcome } from "../../core/jms-bridge/batch/outcome.ts";
import type { RetryResult } from "../../core/jms-bridge/batch/retry.ts";
import type { BridgeStatus } from "../../core/jms-bridge/management/commands.ts";
import type { BridgeCommand, BridgeState } from "../../core/jms-bridge/state.ts";
import type { Sinks } from "./broker.ts";
import {
  type LoggedVerdict,
  mayBeDuplicate,
  mergeSuccessLines,
  toLoggedVerdict,
} from "./message-lines.ts";

/** Writes a JMS bridge's logs and metrics. Users' queries and alarms depend on their names. */
export interface TransferObserver {
  /** Logs each message's outcome, and counts it in a metric named after the verdict. */
  transferred(bridge: string, outcomes: readonly TransferOutcome[]): void;
  /** Logs a retry of the parked messages, and counts those that it renewed. */
  retried(bridge: string, result: RetryResult): void;
  /** Logs an operator's command and the state that it led to. */
  commanded(command: BridgeCommand, status: BridgeStatus): void;
  /** Logs and counts `bridge-failed` when the bridge has used up `maxRetries`. */
  failed(bridge: string, state: BridgeState): void;
}

export interface LoggedTransfer extends Omit<TransferOutcome, "verdict" | "delaySeconds"> {
  readonly verdict: LoggedVerdict<TransferOutcome["verdict"]>;
  readonly again?: number;
}

export interface LoggedRetry extends Pick<RetryResult, "failure" | "renewed" | "why"> {
  readonly found: ReturnType<typeof toLoggedFinding>;
  readonly again: number | undefined;
  readonly outcomes: readonly LoggedTransfer[];
}

const warningVerdicts = ["parked", "given-back", "dead-lettered", "lost"];

export function createTransferObserver({ log, count, logsEachMessage }: Sinks): TransferObserver {
  return {
    commanded: (command, { name, state }) =>
      log("info", "bridge-command", { bridge: name, command, state }),
    failed: (bridge, { retries, lastError }) => {
      log("warn", "bridge-failed", { bridge, retries, why: lastError });
      count("bridge-failed", `bridge ${bridge}`, 1);
    },
    retried: (bridge, result) => {
      const { found, why, renewed, again } = toLoggedRetry(result);
      const fields = { bridge, found, why, again, ...(renewed > 0 && { renewed }) };
      log(result.found === "target-failed" ? "warn" : "info", "look", fields);
      if (renewed > 0) count("sent-anew", `bridge ${bridge}`, renewed);
    },
    transferred: (bridge, outcomes) => {
      const lines = outcomes.map(toLoggedTransfer);
      for (const outcome of logsEachMessage ? lines : mergeSuccessLines(lines))
        log(getLogLevel(outcome), outcome.verdict, { bridge, ...outcome });
      for (const [verdict, { length }] of Map.groupBy(lines, (line) => line.verdict))
        count(verdict, `bridge ${bridge}`, length);
      const echoes = outcomes.filter(({ reason }) => reason === "echo").length;
      if (echoes > 0) count("echo", `bridge ${bridge}`, echoes);
      const overflowed = outcomes.filter(({ attributeOverflow }) => attributeOverflow).length;
      if (overflowed > 0) count("attributeOverflow", `bridge ${bridge}`, overflowed);
    },
  };
}

function getLogLevel(line: Omit<LoggedTransfer, "messageId" | "ref">): "info" | "warn" {
  return warningVerdicts.includes(line.verdict) || mayBeDuplicate(line) ? "warn" : "info";
}

function toLoggedTransfer({ delaySeconds, ...outcome }: TransferOutcome): LoggedTransfer {
  const line = { ...outcome, verdict: toLoggedVerdict(outcome.verdict) };
  return delaySeconds === undefined ? line : { ...line, again: delaySeconds };
}

function toLoggedRetry({ found, delaySeconds, outcomes, ...result }: RetryResult): LoggedRetry {
  return {
    ...result,
    found: toLoggedFinding(found),
    again: delaySeconds,
    outcomes: outcomes.map(toLoggedTransfer),
  };
}

function toLoggedFinding(found: RetryResult["found"]) {
  if (found === "locked") return "another's";
  return found === "target-failed" ? "target-away" : found;
}
