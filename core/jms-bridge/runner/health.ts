import type { TargetConnection } from "./provider.ts";

/** Whether a bridge is doing its job. */
export interface BridgeHealth {
  /** True if the bridge is connected and nothing holds up a message, or if it is paused. */
  readonly isHealthy: boolean;
  /** Why the bridge is not healthy. It names the end and the cause. */
  readonly problem: string | undefined;
  /** Messages that the bridge has received and not finished, including stranded ones. */
  readonly inFlightCount: number;
  /** Undeliverable messages that remain at the source. */
  readonly strandedCount: number;
  /** The number of `failure` events since the bridge was created. */
  readonly failureCount: number;
  /** When the bridge last finished a message, in epoch milliseconds. */
  readonly lastProgressAt: number | undefined;
}

export type EndName = "source" | "target" | "deadLetters" | "unmatched" | "store" | "routeStore";

interface TrackerPorts {
  now(): number;
  describeEnd(end: EndName): string;
  onFull(detail: string): void;
}

interface CallOutcome {
  readonly hasSucceeded: boolean;
  /** Set if the end had no room for a message. */
  readonly fullDetail?: string | undefined;
}

type SendStatus = Pick<TargetConnection, "isBlocked" | "isProgressing">;

/** The bridge's unfinished work at one end. */
interface Wait {
  /** Unanswered calls, oldest first. */
  readonly calls: Set<{ readonly startedAt: number }>;
  status: SendStatus;
  /** The end's last success, or the start of this work if that is later. */
  since: number;
  fullDetail: string | undefined;
  isAnnounced: boolean;
}

interface Outage {
  readonly end: EndName;
  readonly detail: string;
  /** True if connecting does not show that the outage is over, as when an end denies every send. */
  readonly needsSuccess: boolean;
}

/** An end is stalled if it has had work for this long and has completed none. */
const stallMs = 5_000;
/** One unanswered call is a stall after this long, even if later calls succeed. */
const maxCallMs = 120_000;
/** A message that waits for its batch to fill cannot show that an outage is over. */
const maxUnprovenMs = 60_000;
const blockedDetail = "it is blocking its producers";

/** Follows the calls to each end across sessions, and tells what holds the bridge up. */
export class HealthTracker {
  lastProgressAt: number | undefined;
  failureCount = 0;
  readonly #ports: TrackerPorts;
  readonly #waits = new Map<EndName, Wait>();
  #outage: Outage | undefined;
  /** Set from when all ends are connected until one fails. */
  #connectedAt: number | undefined;
  /** True if the last session failed soon after it had connected. */
  #wasBrief = false;

  constructor(ports: TrackerPorts) {
    this.#ports = ports;
  }

  /** Describes the outage or stall, if there is one. */
  findProblem(): string | undefined {
    if (this.#outage) return this.#outage.detail;
    for (const [end, wait] of this.#waits) {
      if (!this.#isStalled(wait)) continue;
      const label = this.#ports.describeEnd(end);
      const fullDetail = findFullDetail(wait);
      return fullDetail === undefined
        ? `${label} is not responding`
        : `${label} is full: ${fullDetail}`;
    }
    return undefined;
  }

  /** Applies what only the passing of time shows. */
  check(heldCount: number): void {
    for (const [end, wait] of this.#waits) this.#announceIfFull(end, wait);
    if (this.#connectedAt === undefined) return;
    const connectedMs = this.#ports.now() - this.#connectedAt;
    if (connectedMs >= (heldCount === 0 ? stallMs : maxUnprovenMs)) this.#outage = undefined;
  }

  /** Returns the function to call when the call has ended. */
  beginCall(end: EndName, status: SendStatus = {}): (outcome: CallOutcome) => void {
    const call = { startedAt: this.#ports.now() };
    const wait = this.#waits.get(end) ?? createWait();
    this.#waits.set(end, wait);
    if (!hasWork(wait)) wait.since = call.startedAt;
    wait.calls.add(call);
    wait.status = status;
    return ({ hasSucceeded, fullDetail }) => {
      wait.calls.delete(call);
      wait.fullDetail = fullDetail;
      if (!hasSucceeded) return;
      wait.since = this.#ports.now();
      wait.isAnnounced &&= this.#isStalled(wait);
      if (this.#connectedAt !== undefined && this.#outage?.end === end) this.#outage = undefined;
    };
  }

  recordConnected(): void {
    this.#connectedAt = this.#ports.now();
    if (!this.#outage?.needsSuccess) this.#outage = undefined;
  }

  recordFailure(end: EndName, detail: string): void {
    const connectedAt = this.#connectedAt;
    const isConnected = connectedAt !== undefined;
    const isBrief = isConnected && this.#ports.now() - connectedAt < stallMs;
    const needsSuccess =
      (isConnected && this.#hasUnansweredCall(end)) || (isBrief && this.#wasBrief);
    this.#wasBrief = isBrief;
    this.#outage = { end, detail, needsSuccess };
    this.#connectedAt = undefined;
  }

  /** Forgets the work of a session that has closed. */
  recordDisconnected(): void {
    this.#connectedAt = undefined;
    this.#waits.clear();
  }

  forgetOutage(): void {
    this.#outage = undefined;
  }

  #hasUnansweredCall(end: EndName): boolean {
    return (this.#waits.get(end)?.calls.size ?? 0) > 0;
  }

  #isStalled(wait: Wait): boolean {
    if (!hasWork(wait)) return false;
    if (wait.fullDetail === undefined && wait.status.isProgressing?.()) return false;
    const now = this.#ports.now();
    const [oldest] = wait.calls;
    return now - wait.since >= stallMs || now - (oldest?.startedAt ?? now) >= maxCallMs;
  }

  #announceIfFull(end: EndName, wait: Wait): void {
    // The pipeline announces the target's own `full` results at once.
    if (end === "target" && wait.fullDetail !== undefined) return;
    const detail = !wait.isAnnounced && this.#isStalled(wait) ? findFullDetail(wait) : undefined;
    if (detail === undefined) return;
    wait.isAnnounced = true;
    this.#ports.onFull(`${this.#ports.describeEnd(end)}: ${detail}`);
  }
}

function createWait(): Wait {
  return { calls: new Set(), status: {}, since: 0, fullDetail: undefined, isAnnounced: false };
}

function hasWork({ calls, fullDetail }: Wait): boolean {
  return calls.size > 0 || fullDetail !== undefined;
}

function findFullDetail({ fullDetail, status }: Wait): string | undefined {
  return fullDetail ?? (status.isBlocked?.() ? blockedDetail : undefined);
}
