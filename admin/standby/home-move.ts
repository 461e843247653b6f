import { SpanMqError } from "../../client/internal.ts";
import { isRecoveringHome } from "../../core/broker/standby/promotion/home-move.ts";
import { pauseRows } from "../../core/broker/state/rows.ts";
import { toQueue } from "../../core/config/homes.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { describeMoveStage } from "../../core/explain/home.ts";
import {
  findMoveBetween,
  getCurrentHome,
  type HomeMove,
  isMoveRunning,
  listMovedQueues,
} from "../../core/standby/promotion/home.ts";
import {
  findPromotionBetween,
  getPeer,
  type Promotion,
} from "../../core/standby/promotion/promotion.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import type { AdminNetwork } from "../brokers/network.ts";
import { countMessages } from "../brokers/queues.ts";
import { countConsumers, readConnections, readConsumers } from "../destinations/consumers.ts";
import type { HomeMoveProgress } from "../types/standby.ts";

type Pair = readonly [AdminBroker, AdminBroker];

/** Returns the decision of the running move, if that is the one wanted. Refuses any other. */
export function findRunningDecision(pair: Pair, wanted: Promotion): Promotion | undefined {
  const [move] = pair.flatMap(({ record }) => {
    const stored = findMoveBetween(record, wanted.from, wanted.to);
    return stored && isMoveRunning(record, stored) ? [stored] : [];
  });
  if (!move) return undefined;
  const { from, isEnded } = move.decision;
  if (from === wanted.from && isEnded === wanted.isEnded) return move.decision;
  throw refuseDuringMove(move);
}

/** Describes the homes that a decision moves, if any. Refuses a move that could not finish. */
export async function planHomeMove(
  [source, target]: Pair,
  decision: Promotion,
): Promise<HomeMoveProgress | undefined> {
  const queues = listMovedQueues(target.record, decision);
  const [first] = queues;
  if (!first) return undefined;
  const from = getCurrentHome(target.record, first);
  const current = findPromotionBetween(target.record, decision.from, decision.to);
  if (current && isRecoveringHome(target.record, current))
    throw refuse(`broker ${from} is still recovering FIFO messages. Try again in a minute.`);
  const oldHome = from === source.config.broker ? source : target;
  const consumers = await readConsumers(oldHome, await readConnections(oldHome));
  const destinations = queues.map(toQueue);
  for (const destination of destinations) {
    const key = toDestinationKey(destination);
    const isPaused = (await pauseRows(oldHome.stateStore).read(key)) !== undefined;
    if (!isPaused && countConsumers(consumers, key) > 0) continue;
    const queue = oldHome.addresses.queueOf({ to: "queue", destination });
    const messages = await countMessages(oldHome, [queue]);
    if (messages === 0) continue;
    const [cause, fix] = isPaused
      ? ["is paused", "resume it"]
      : ["has no consumer", "start a consumer"];
    throw refuse(
      `${key} holds ${messages} at its home ${from}, and ${cause}. A home moves only ` +
        `when its queue is empty, so ${fix} first.`,
    );
  }
  return { queues: destinations.map(toDestinationKey), from, to: getPeer(decision, from) };
}

/** Reads the move's stage at the old home. Throws if the decision will never take effect. */
export async function readHomeMove(
  network: AdminNetwork,
  decision: Promotion,
  planned: HomeMoveProgress,
): Promise<HomeMoveProgress> {
  const { record } = await network.open(planned.from);
  const move = findMoveBetween(record, decision.from, decision.to);
  if (!move) return planned;
  const isOurs = move.decision.epoch === decision.epoch;
  const { waitingFor, fix } = describeMoveStage(move);
  if (isOurs && move.isCancelled)
    throw refuse(
      `broker ${move.from} cancelled the move of ${planned.queues.join(", ")} in stage ` +
        `"${move.stage}", while it waited for ${waitingFor}. Nothing was changed. ${fix} Then try again.`,
    );
  if (!isMoveRunning(record, move)) return planned;
  if (!isOurs) throw refuseDuringMove(move);
  return { ...planned, stage: move.stage, waitingFor };
}

function refuseDuringMove({ from, to }: HomeMove): SpanMqError {
  return refuse(
    `another decision is moving homes from ${from} to ${to}. Try again when "spanmq status" ` +
      "no longer shows it.",
  );
}

function refuse(text: string): SpanMqError {
  return new SpanMqError(text, { code: "RECOVERY_REFUSED" });
}
