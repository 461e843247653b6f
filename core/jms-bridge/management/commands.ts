import type { BridgePorts } from "../batch/ports.ts";
import { getSecondsUntilAllVisible } from "../batch/retry.ts";
import { withState } from "../record.ts";
import {
  applyCommand,
  type BridgeCommand,
  type BridgeCounters,
  type BridgeStateName,
  getStateName,
} from "../state.ts";

/** The event with which the admin API invokes a bridge's function. */
export interface ManagementRequest {
  readonly command: BridgeCommand | "status";
}

/** The state of a deployed JMS bridge. */
export interface BridgeStatus {
  readonly name: string;
  readonly state: BridgeStateName;
  /** Can be true for a stopped bridge too, which then starts in the `paused` state. */
  readonly paused: boolean;
  /** True if the bridge is deployed with `removed`, and only delivers what it already holds. */
  readonly removed: boolean;
  /** The retries that have failed in the current outage. */
  readonly retries: number;
  /** The cause of the current outage. */
  readonly lastError?: string;
  /** When the current outage began, in epoch milliseconds, if that is known. */
  readonly retryingSince?: number;
  /** The approximate number of messages still to be read. Null if SQS did not report it. */
  readonly waiting: number | null;
  /** The approximate number of messages in the bridge's undelivered queue, or null. */
  readonly parked: number | null;
  readonly counters: BridgeCounters;
  /** What needs an operator. Only a `JmsBridge` construct has these: a broker lists its own. */
  readonly faults?: readonly BridgeFault[];
  /** The checks that a `JmsBridge` construct is not allowed to make. Absent if there are none. */
  readonly notices?: readonly BridgeFault[];
}

/** A failure that has lasted for about a minute. */
export interface BridgeFault {
  /** Continues the sentence "The function ...". */
  readonly what: string;
  readonly resource: string;
  readonly error: string;
  /** When it began, in epoch milliseconds, if that is known. */
  readonly since?: number;
}

type ManagementPorts = Pick<
  BridgePorts,
  "bridge" | "store" | "queueInfo" | "retryQueue" | "newAttempt" | "handlerTimeoutMs"
>;

/**
 * Stores the state that a command leads to, and returns the bridge's status. It never calls the
 * target or waits for a transfer, so a bridge can be stopped while its target hangs.
 *
 * Every batch reads the stored state first. A retry request switches the event source to match.
 *
 * Crash window: none. A delayed request is queued before the write. It runs after every invocation
 * that read the old state has ended, so it also undoes a switch that one of them made too late.
 */
export async function manageBridge(
  ports: ManagementPorts,
  { command }: ManagementRequest,
  clock: () => number,
): Promise<BridgeStatus> {
  if (command !== "status") {
    const { store, retryQueue, newAttempt } = ports;
    await retryQueue.send({ attempt: newAttempt() }, getSecondsUntilAllVisible(ports));
    await store.update((record) => withState(record, applyCommand(record.state, command), clock()));
    await retryQueue.send({ attempt: newAttempt() }, 0);
    if (command === "stop" || command === "pause") await store.waitForReaders();
  }
  return readStatus(ports);
}

interface StatusPorts extends Pick<BridgePorts, "store" | "queueInfo"> {
  readonly bridge: Pick<BridgePorts["bridge"], "name" | "removed">;
}

export async function readStatus({ bridge, store, queueInfo }: StatusPorts): Promise<BridgeStatus> {
  const [{ state, retryingSince }, counters, waiting, parked] = await Promise.all([
    store.read(),
    store.readCounters(),
    queueInfo.countWaiting(),
    queueInfo.countParked(),
  ]);
  const { phase: _phase, ...details } = state;
  const { name, removed = false } = bridge;
  return {
    name,
    state: getStateName(state),
    ...details,
    ...(retryingSince && { retryingSince }),
    removed,
    waiting,
    parked,
    counters,
  };
}
