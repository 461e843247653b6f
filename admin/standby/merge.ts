// A forced promotion gives a durable subscription a side at each broker, and its end leaves one.

import { mapConcurrently } from "../../core/batches.ts";
import { findOwnSubscription } from "../../core/broker/standby/jobs/own-subscriptions.ts";
import { durableRows, jobRows } from "../../core/broker/state/rows.ts";
import { dayMs } from "../../core/delivery/retention.ts";
import { getDurableId } from "../../core/destination/durable-queue.ts";
import { isPromotionRequest } from "../../core/standby/job-request.ts";
import type { RecoveryCount } from "../../core/standby/recovery-count.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import type { AdminNetwork } from "../brokers/network.ts";
import { listSubscribers, readConnections } from "../destinations/consumers.ts";
import { concurrentMoves } from "./move-together.ts";
import { deleteIfRedundant, reachesPrimary } from "./redundant-subscription.ts";
import {
  type Candidate,
  connectedProblem,
  listCandidates,
  type MoveOptions,
  moveAll,
  type Pair,
} from "./subscriptions.ts";

interface MergeOptions extends MoveOptions {
  /** The promotion has ended, so only a connected subscriber shows that the standby's side is in use. */
  readonly isOver?: boolean;
}

/** SQS deletes a message after 14 days, so the primary's side can have lost an older event. */
const maxSkippedAgeMs = 13 * dayMs;

/**
 * Moves the returned primary's side of each recovered subscription to the standby, which lacks only
 * its late messages. The primary would otherwise deliver the recovered ones again. If nobody has
 * used the standby's side, that is deleted instead, because it would collect events for ever.
 *
 * Throws if an outage interrupts a merge, because nothing merges by itself once the promotion has
 * ended. Any other problem is only reported, or it could keep the network promoted for days.
 */
export async function mergeSubscriptions(
  network: AdminNetwork,
  pair: Pair,
  options: MergeOptions,
): Promise<RecoveryCount[]> {
  const [primary, standby] = pair;
  const { stateStore, config } = standby;
  if (!options.dryRun) await stopLatePasses(standby, primary.config.broker);
  const candidates = await listCandidates(pair);
  const connections = options.isOver && candidates.length > 0 ? await readConnections(standby) : [];

  async function needsMerge(candidate: Candidate): Promise<boolean> {
    if (options.isOver) {
      const row = await durableRows(stateStore).read(getDurableId(candidate.durable));
      return row !== undefined && listSubscribers(row.value, connections).length > 0;
    }
    if (!options.dryRun) await deleteIfRedundant(network, pair, candidate);
    // A subscriber can have kept it from the deletion, or created it again.
    return (await findOwnSubscription(stateStore, config, candidate.durable)) !== undefined;
  }

  const isNeeded = await mapConcurrently(candidates, concurrentMoves, needsMerge);
  const merges = candidates.filter((_, index) => isNeeded[index]);
  return moveAll(network, pair, merges, { ...options, stopsInOutage: true });
}

/**
 * Merges in the other direction for each subscriber that is connected only at the primary. The
 * standby's side would collect for ever, and after a partition it has events that the primary lacks.
 * Call it after `mergeSubscriptions`, whose rule for errors also applies.
 */
export async function returnSubscriptions(
  network: AdminNetwork,
  pair: Pair,
  options: MergeOptions,
): Promise<RecoveryCount[]> {
  // After the end, the standby's side may have become another subscriber's.
  if (options.isOver) return [];
  const [primary, standby] = pair;
  const inUse = (await listCandidates(pair))
    .filter(
      ({ problem, destination }) =>
        problem === connectedProblem && reachesPrimary(pair, destination),
    )
    .map(({ durable }) => getDurableId(durable));
  if (inUse.length === 0) return [];
  // A side from before every promotion has a subscriber of its own, which may only be restarting.
  const since = await readFirstPromotionTime(pair);
  const sides = (await listCandidates([standby, primary])).filter(
    ({ problem, durable, madeAt }) =>
      !problem && madeAt >= since && inUse.includes(getDurableId(durable)),
  );
  return moveAll(network, [standby, primary], sides, {
    ...options,
    stopsInOutage: true,
    endsPromotion: true,
    purgeEndsAt: Date.now() - maxSkippedAgeMs,
  });
}

async function readFirstPromotionTime([primary, standby]: Pair): Promise<number> {
  const jobs = (await jobRows(standby.stateStore).list())
    .map(({ value }) => value)
    .filter(({ request }) => isPromotionRequest(request) && request.from === primary.config.broker);
  return Math.min(...jobs.map(({ startedAt }) => startedAt));
}

/** A merge records a message only after it has moved it, so a late pass could send it too. */
async function stopLatePasses(standby: AdminBroker, primary: string): Promise<void> {
  const rows = jobRows(standby.stateStore);
  for (const row of await rows.list()) {
    const { latePass, ...state } = row.value.state ?? {};
    if (!latePass || row.value.request.from !== primary) continue;
    if ((await rows.tryWrite(row.id, { ...row.value, state }, row)) === "conflict")
      return stopLatePasses(standby, primary);
  }
}
