// The stages of a home move after a decision that `isCarried`. A cancellation would split a group,
// so only a forced promotion can end them early.

import { type HomedQueue, toQueue, toQueueKey } from "../../../config/homes.ts";
import type { DrainRecord } from "../../../model/drain-record.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { StateStore } from "../../../model/state-store.ts";
import type { HomeMove } from "../../../standby/promotion/home.ts";
import { readDrainInputs, startDrain } from "../../backlog/scheduler.ts";
import type { ControlPorts } from "../../control-ports.ts";
import { drainRows, feedRows } from "../../state/rows.ts";
import {
  createDelayedCheck,
  createReport,
  hasNoneParked,
  listBusyInbounds,
  updateMove,
  type Waited,
  withMove,
} from "./move-steps.ts";
import { disableFunctionsAgain } from "./stopped-consumers.ts";

/**
 * Other traffic can keep a count above zero, so a stage gives up after this many, a minute apart.
 * They outlast the hiding of a crashed batch. Unlike a time limit, no outage uses them up.
 */
const maxCounts = 7;

/** A plain producer counts as active for this long after its last message. */
const plainProducerMs = 24 * 60 * 60_000;

/** One check of a carrying move. */
interface Check {
  readonly ports: ControlPorts;
  readonly broker: BrokerRecord;
  readonly move: HomeMove;
  readonly queues: readonly HomedQueue[];
  readonly now: number;
}

/**
 * Whether a producer sends straight to the new home's SQS queue. No halt stops it, so its messages
 * would pass their groups' earlier ones, and the move must wait until those have been consumed.
 */
export async function hasPlainProducer(
  atNewHome: StateStore,
  destination: string,
  now: number,
): Promise<boolean> {
  const { plainAt = -Infinity } = (await drainRows(atNewHome).read(destination))?.value ?? {};
  return now < plainAt + plainProducerMs;
}

/** Takes this broker's next step. */
export async function checkCarrying(
  ports: ControlPorts,
  broker: BrokerRecord,
  move: HomeMove,
  waited: Waited | undefined,
  now: number,
): Promise<void> {
  if (waited && (waited.after !== move.stage || waited.since !== move.since)) return;
  const queues = (broker.config.homes ?? []).filter(({ name }) => move.queues?.includes(name));
  const check = { ports, broker, move, queues, now };
  if (ports.identity.self === move.to) {
    if (move.stage === "carried") await awaitArrivals(check, waited !== undefined);
  } else if (move.stage === "carrying") await sendQueues(check);
  else if (move.stage === "carried") await ports.events.send([createReport(broker, move)]);
  else if (waited) await countQueues(check);
  else await ports.events.send([createDelayedCheck(ports, move, "counting")]);
}

/** Starts each queue's first scan. If that leaves messages, the ordinary drains follow at their pace. */
async function sendQueues(check: Check): Promise<void> {
  const { ports, move, queues, now } = check;
  let isSent = true;
  for (const each of queues) {
    const queue = { to: "queue", destination: toQueue(each) } as const;
    const { view, stored, counter } = await readDrainInputs(ports, queue);
    const scan = stored?.value.carry;
    const isRecent = scan !== undefined && scan.endedAt >= move.since;
    isSent &&= isRecent && scan.isComplete;
    if (isRecent || view?.value.home !== move.to) continue;
    const options = { counter, viewRevision: view.revision, decidedAt: move.decidedAt ?? now };
    await startDrain(ports, queue, options, now);
  }
  if (isSent && (await hasNoneParked(ports, queues))) await advance(check, { stage: "counting" });
}

/** No drain has run for a minute, so the new home's counts include all that this broker has sent. */
async function countQueues(check: Check): Promise<void> {
  const { ports, move, queues } = check;
  const counts = (move.counts ?? 0) + 1;
  let isEmpty = true;
  for (const queue of counts < maxCounts ? queues : []) {
    const drain = await drainRows(ports.stateStore).read(toQueueKey(queue));
    if (await isEmptied(ports, queue, drain?.value.carry)) continue;
    isEmpty = false;
    await disableFunctionsAgain(ports, toQueueKey(queue));
  }
  if (!isEmpty) return advance(check, { stage: "carrying", counts });
  await advance(check, { stage: "carried", counts: 0 });
}

/** While a plain producer sends straight to the queue, only a hidden message counts. */
async function isEmptied(
  { depths }: ControlPorts,
  queue: HomedQueue,
  scan: DrainRecord["carry"],
): Promise<boolean> {
  if (!scan?.isComplete) return false;
  const { all, visible } = await depths.read({ to: "queue", destination: toQueue(queue) });
  return all === (scan.hasNewer ? visible : 0);
}

/** An inbound queue that other FIFO traffic keeps busy passes if dispatch keeps up with it. */
async function awaitArrivals(check: Check, hasWaited: boolean): Promise<void> {
  const { ports, broker, move, queues } = check;
  const busy = await listBusyInbounds(ports, broker, queues, move.from);
  if (busy.length === 0) return advance(check, { stage: "done" });
  if (!hasWaited) {
    await ports.events.send([createDelayedCheck(ports, move, "carried")]);
    return;
  }
  const rows = await Promise.all(busy.map((arn) => feedRows(ports.stateStore).read(arn)));
  const keepsUp = rows.every(
    (row) => row && row.value.workedAt > Math.max(move.since, row.value.retryDueAt),
  );
  const counts = keepsUp ? (move.counts ?? 0) + 1 : 0;
  await advance(check, { stage: counts < maxCounts ? "carried" : "done", counts });
}

/** Crash window: the next check repeats the old home's report, and the new home answers it. */
async function advance(
  { ports, broker, move, now }: Check,
  change: Pick<HomeMove, "stage" | "counts">,
): Promise<void> {
  const next = { ...move, ...change, since: now };
  if (!(await updateMove(ports, move, (latest) => withMove(latest, next)))) return;
  if (next.stage === "counting")
    await ports.events.send([createDelayedCheck(ports, next, "counting")]);
  else if (next.stage !== "carrying" && next.stage !== move.stage)
    await ports.events.send([createReport(broker, next)]);
}
