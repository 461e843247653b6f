import { isPromotionRequest } from "../../core/standby/job-request.ts";
import { isRunning, type JobRecord } from "../../core/standby/jobs.ts";
import { mayBeOutage } from "../brokers/unreachable.ts";
import { findLatestRecovery, findReport, type StandbyReport } from "../standby/status.ts";
import type { FailoverStatus } from "../types/failover.ts";
import type { PromotionStatus, StandbyStatus } from "../types/standby.ts";
import type { OutageStep, UnreachableBroker } from "../types/status.ts";
import { listOutageSteps } from "./steps.ts";

/**
 * - `unreachable`: this command gets no answer from the broker.
 * - `returned`: it works again, but the errors of its downtime may still show.
 * - `stopped`: its table answers, but it handles no events.
 * - `silent`: it works, but its standby's `RegionFailover` finds it down, as in a partition.
 * - `unread`: a filter, throttling or missing permissions hide its state.
 * - `reported`: it is unread, but its standby's `RegionFailover` finds it down.
 */
export type BrokerState =
  "working" | "returned" | "unreachable" | "stopped" | "silent" | "unread" | "reported";

/** A broker that is down, or whose standby has taken over. */
export interface Outage {
  readonly broker: string;
  readonly state: BrokerState;
  /** Absent if the broker has no standby. */
  readonly standby?: OutageStandby;
  /** For a broker without a standby: the primaries that it has taken over from. */
  readonly demoted?: readonly string[];
  /** Every extra step of a forced promotion. Absent if the standby was not read. */
  readonly steps?: readonly OutageStep[];
}

export interface OutageStandby {
  readonly broker: string;
  readonly state: BrokerState;
  readonly lastHeardAt: number | undefined;
  /** The promotion in effect between the two brokers, in either direction. */
  readonly promotion: PromotionStatus | undefined;
  /** The standby's unfinished promotion job, or else its latest finished one. */
  readonly job: JobRecord | undefined;
  readonly failover: FailoverStatus | undefined;
  /** The durable subscriptions that an end is moving to the standby. */
  readonly merging?: readonly string[];
  /** An end waits only for its homes to move. */
  readonly isMovingHomes?: boolean;
}

interface Readings {
  readonly standbys: readonly StandbyStatus[];
  readonly reports: readonly StandbyReport[];
  readonly unreachable: readonly UnreachableBroker[];
}

/** Lists one outage for each affected broker and standby. A network without standbys has none. */
export function findOutages(readings: Readings): Outage[] {
  const { standbys } = readings;
  const unprotected = [...new Set(standbys.map(({ standby }) => standby))]
    .filter((broker) => !standbys.some(({ primary }) => primary === broker))
    .map((broker) => ({
      broker,
      state: getState(broker, readings),
      demoted: standbys.flatMap(({ promotion }) =>
        promotion?.to === broker ? promotion.from : [],
      ),
    }))
    .filter(({ state }) => isDown(state));
  return [...standbys.flatMap((pair) => findOutage(pair, readings) ?? []), ...unprotected];
}

export function isDown(state: BrokerState): boolean {
  return !isWorking(state) && state !== "unread";
}

export function isWorking(state: BrokerState): boolean {
  return state === "working" || state === "returned";
}

function findOutage(pair: StandbyStatus, readings: Readings): Outage | undefined {
  const { primary, promotion, lastHeardAt } = pair;
  const report = findReport(readings.reports, pair.standby);
  const failover = report?.failovers.find(({ from }) => from === primary);
  const runningJob = report?.jobs
    .filter(({ request }) => isPromotionRequest(request))
    .find((job) => job.request.from === primary && isRunning(job));
  const standby: OutageStandby = {
    broker: pair.standby,
    state: getState(pair.standby, readings),
    lastHeardAt,
    promotion,
    job: runningJob ?? findLatestRecovery(report, primary),
    failover,
    merging: promotion?.planned
      ? []
      : (findReport(readings.reports, primary)?.detachedDurables ?? []),
    isMovingHomes: (report?.deferred ?? []).some(
      ({ from, isEnded }) => isEnded && from === primary,
    ),
  };
  const isDemoted = promotion?.from === primary;
  let state = getState(primary, readings);
  // The verdict can be a minute old, so a primary that has confirmed its demotion overrules it.
  if (isWorking(state) && failover?.verdict === "down" && !(isDemoted && promotion.acknowledged))
    state = "silent";
  if (state === "unread" && failover?.verdict === "down") state = "reported";
  // If the promoted standby is down, its own outage says what to do.
  const hasStandbyTakenOver = (isDemoted || runningJob !== undefined) && !isDown(standby.state);
  if (!isDown(state) && !hasStandbyTakenOver) return undefined;
  const config = findReport(readings.reports, primary)?.config;
  const steps = report && listOutageSteps(primary, report, config);
  return { broker: primary, state, standby, ...(steps && { steps }) };
}

function getState(broker: string, { reports, unreachable }: Readings): BrokerState {
  const failure = unreachable.find((each) => each.broker === broker);
  if (failure) return mayBeOutage(failure) ? "unreachable" : "unread";
  const report = findReport(reports, broker);
  if (!report) return "unread";
  if (report.hasStopped) return "stopped";
  return report.hasJustReturned ? "returned" : "working";
}
