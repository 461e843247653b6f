import { movesHome } from "../../../link/home.ts";
import { findPromotionBetween } from "../../../link/promotion.ts";
import { hasRecoveredQueues, type JobRecord } from "../../../standby/jobs.ts";
import { getLocalAddresses } from "../../local-addresses.ts";
import { jobRows } from "../../state/rows.ts";
import { foldJournal } from "../journal/fold.ts";
import type { StandbyContext } from "../ports.ts";
import { findCurrentJob, recoverLateCopies } from "./promote.ts";

/*
 * A third broker keeps its route to a lost home, so it parks that queue's messages. It also copies
 * them to the home's standby, which delivers them as late copies. Maintenance does that only once a
 * minute, so tasks repeat it in between.
 */

const delaysSeconds = [15, 30, 45];

/** Queues the late recoveries of the next minute, if the job's promotion has moved a lost home. */
export async function scheduleLateRecoveries(
  context: StandbyContext,
  job: JobRecord,
): Promise<void> {
  const { broker, identity, queues } = context;
  const { from, id } = job.request;
  const promotion = findPromotionBetween(broker, from, identity.self);
  if (!promotion || promotion.acknowledgedAt !== undefined) return;
  if (!hasRecoveredQueues(job) || !findCurrentJob(context, from, [job])) return;
  if (!movesHome(broker, promotion)) return;
  // An older version reads this as the next step of a finished job, and does nothing.
  const wire = { body: JSON.stringify({ resume: id, isLate: true }), attributes: {} };
  const queue = getLocalAddresses(broker.config, identity.hash).standbyTasksQueue;
  // Maintenance makes up for a task that the queue refuses.
  await queues.send(
    queue,
    delaysSeconds.map((delaySeconds) => ({ wire, delaySeconds })),
  );
}

export async function runLateRecovery(context: StandbyContext, id: string): Promise<undefined> {
  const job = (await jobRows(context.stateStore).read(id))?.value;
  if (!job || !findCurrentJob(context, job.request.from, [job])) return;
  const fold = await foldJournal(context, job.request.from);
  if (fold === "idle" || fold === "done") await recoverLateCopies(context, job);
}
