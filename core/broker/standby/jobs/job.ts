import { getWaits, maxStepGapMs, queuePatienceMs } from "../../../config/standby-waits.ts";
import type { DestinationKey } from "../../../destination/destination.ts";
import type { Stored } from "../../../model/state-store.ts";
import { describeInterruption, wasInterruptedTooLong } from "../../../standby/interruption.ts";
import { findCountKey } from "../../../standby/job-counts.ts";
import { isPromotionRequest } from "../../../standby/job-request.ts";
import type { JobRecord, JobRequest, JobState } from "../../../standby/jobs.ts";
import { getLocalAddresses } from "../../local-addresses.ts";
import { readDowntimeEnd } from "../../state/downtime.ts";
import type { KeepLease } from "../../state/lease.ts";
import { jobRows, journalRows } from "../../state/rows.ts";
import { foldJournal } from "../journal/fold.ts";
import { listJournalQueues, mayHideRecords } from "../journal/hidden-records.ts";
import type { StandbyContext } from "../journal/ports.ts";
import type { SendReport } from "./send.ts";

interface QueueWait {
  readonly patienceMs?: number | undefined;
  /** These queues get no time limit. */
  readonly mustEmpty?: readonly string[];
  /** A count this low is no backlog, so a further fall does not prolong the wait. */
  readonly noise?: number;
}

const saveIntervalMs = 1_000;
/** One receive takes this many records. */
const journalNoise = 10;

/** The job that one step works on. Changes stay in memory until `save` writes the job's row. */
export class Job<Request extends JobRequest = JobRequest> {
  readonly context: StandbyContext;
  readonly request: Request;
  record: JobRecord;
  readonly #keep: KeepLease;
  #revision: number;
  #dueSave: Promise<void> | undefined;

  constructor(context: StandbyContext, row: Stored<JobRecord>, keep: KeepLease) {
    const { why: _lastError, ...record } = row.value;
    this.context = context;
    this.request = record.request as Request;
    this.record = record;
    this.#keep = keep;
    this.#revision = row.revision;
  }

  /** What the next step needs to resume. The rest of the record is progress for the operator. */
  get state(): JobState {
    return this.record.state ?? {};
  }

  updateRecord(changes: Partial<JobRecord>): void {
    this.record = { ...this.record, ...changes };
  }

  updateState(changes: JobState): void {
    this.updateRecord({ state: { ...this.state, ...changes } });
  }

  /** Keeps the earlier warnings, and adds each text only once. */
  addWarning(text: string): void {
    const { warning } = this.state;
    if (warning?.includes(text)) return;
    this.updateState({ warning: warning ? `${warning}. Also, ${text}` : text });
  }

  /** Lets the next `waitForQueues` start afresh. */
  resetWait(): void {
    const { wait: _wait, wasWaitOver: _over, ...state } = this.state;
    this.updateRecord({ state });
  }

  finish(why: string | undefined = this.state.warning): void {
    this.updateRecord({ phase: "done", ...(why !== undefined && { why }) });
  }

  addProgress(destination: DestinationKey, { sent, failures }: SendReport): void {
    const key = findCountKey(this.record.destinations, destination);
    const destinations = this.record.destinations.map((count) => {
      if (count.destination !== key) return count;
      const failed = (count.failed ?? 0) + failures.length;
      return { ...count, sent: count.sent + sent.length, ...(failed > 0 && { failed }) };
    });
    this.updateRecord({ destinations });
    if (failures.length > 0)
      this.updateState({
        warning: `some messages of ${destination} cannot be sent (${failures[0]})`,
      });
  }

  async save(updatedAt?: number): Promise<void> {
    const { stateStore, clock } = this.context;
    await this.#keep();
    this.updateRecord({ updatedAt: updatedAt ?? clock() });
    const previous = { revision: this.#revision };
    this.#revision = await jobRows(stateStore).write(this.request.id, this.record, previous);
  }

  /** Calls that overlap share one write. */
  async saveIfDue(): Promise<void> {
    if (this.context.clock() - this.record.updatedAt >= saveIntervalMs)
      this.#dueSave ??= this.save().finally(() => {
        this.#dueSave = undefined;
      });
    await this.#dueSave;
  }
}

/** Waits for the journal queues and folds their records. Then sets `field` and returns true. */
export async function flushJournal(
  job: Job,
  field: "flushedAt" | "topicsFlushedAt" = "flushedAt",
): Promise<boolean> {
  if (job.state[field] !== undefined) return true;
  const { context, request } = job;
  const own = getLocalAddresses(context.broker.config, context.identity.hash);
  const queues = listJournalQueues(context, request.from);
  const left = await waitForQueues(job, queues, { noise: journalNoise });
  if (left === undefined || !(await foldForJob(job))) return false;
  if (field === "flushedAt" && isPromotionRequest(request)) {
    if (await mayHideRecords(context, request.from, await readFailureEnd(job))) {
      if (wasInterruptedTooLong(job.state))
        job.updateRecord({ phase: "refused", why: describeInterruption(request.from) });
      return false;
    }
  }
  if (left > 0 && (await mayLackHistory(job))) return false;
  const warning =
    `${left} batches of copies or receipts were still unread. Clients and other brokers can add ` +
    `more even if ${request.from} is down. If nothing sends or consumes its messages, check the ` +
    `event source mappings of function ${own.standbyRole}`;
  job.resetWait();
  job.updateRecord({
    state: { ...(left > 0 && { warning }), ...job.state, [field]: context.clock() },
  });
  return true;
}

/** Whether the unread records can hold events of a subscription's history, which would leave a gap. */
async function mayLackHistory(job: Job): Promise<boolean> {
  const { context, request, record } = job;
  if (request.job === "promote" || !request.history || request.isDryRun) return false;
  const { stateStore, clock } = context;
  const { foldedUpTo = 0 } = (await journalRows(stateStore).read(request.from))?.value ?? {};
  if (foldedUpTo < Math.min(request.until, record.startedAt)) {
    job.updateState({ behindAt: clock() });
    return true;
  }
  // Newer records pass those whose batch has failed.
  const downtimeEnd = (await readDowntimeEnd(stateStore, clock())) ?? 0;
  return mayHideRecords(context, request.from, Math.max(job.state.behindAt ?? 0, downtimeEnd));
}

/**
 * Call it before a step's stages. Steps are seconds apart, so a gap shows even a brief outage. A
 * late first step only starts the count of the gaps, because `readFailureEnd` covers its records.
 */
export function noteInterruption(job: Job, advancedAt: number, isFirstStep: boolean): void {
  const now = job.context.clock();
  if (now - advancedAt <= maxStepGapMs) return;
  job.updateState({ interruptedAt: job.state.interruptedAt ?? advancedAt });
  if (!isFirstStep) job.updateState({ resumedAt: now });
}

/** Whether SQS can still hide records that an interruption of the job has failed. */
export function awaitsHiddenRecords({ context, request, state }: Job): Promise<boolean> {
  return mayHideRecords(context, request.from, state.resumedAt ?? 0);
}

/** Returns until when the standby can have failed batches that a promotion's flush must wait for. */
async function readFailureEnd({ context, request, state }: Job): Promise<number> {
  const { stateStore, clock } = context;
  const { resumedAt, flushingSince = 0 } = state;
  if (resumedAt !== undefined) return resumedAt;
  // A brief outage is no downtime. But if no record arrives, any that the queues have are hidden.
  const { foldedUpTo = 0 } = (await journalRows(stateStore).read(request.from))?.value ?? {};
  if (foldedUpTo < flushingSince) return flushingSince;
  return Math.min(flushingSince, (await readDowntimeEnd(stateStore, clock())) ?? 0);
}

/** Returns whether the pages have every segment. Without time for a round, the next step folds. */
export async function foldForJob(job: Job): Promise<boolean> {
  if (!job.context.hasTimeLeft()) return false;
  const result = await foldJournal(job.context, job.request.from, () => job.saveIfDue());
  return result === "idle" || result === "done";
}

/**
 * Checks queues once per step. Returns their message count when they are empty, or when it has
 * stopped falling, because a running primary keeps filling them. Until then it returns `undefined`.
 * No count ends the wait before it can include everything that was sent when the wait began, and
 * two readings in a row must agree.
 */
export async function waitForQueues(
  job: Job,
  queues: readonly string[],
  { patienceMs = queuePatienceMs, mustEmpty = [], noise = 0 }: QueueWait,
): Promise<number | undefined> {
  const { context, request } = job;
  const counts = await Promise.all(queues.map((queue) => context.queues.count(queue)));
  const count = counts.reduce((sum, each) => sum + each, 0);
  const now = context.clock();
  const previous = job.state.wait ?? { since: now, lowest: Number.MAX_SAFE_INTEGER, lowestAt: now };
  const { countLagMs, recordDelayMs } = getWaits(context);
  // A dry run only estimates, so it does not hold up the operator for the whole lag.
  const isSettled = now - previous.since >= (request.isDryRun ? recordDelayMs : countLagMs);
  const hasFallen = isSettled && count < previous.lowest && previous.lowest > noise;
  const wait = hasFallen ? { ...previous, lowest: count, lowestAt: now } : previous;
  const hasStalled = now - wait.lowestAt >= recordDelayMs + patienceMs;
  const isHeld = queues.some((queue, index) => mustEmpty.includes(queue) && counts[index] !== 0);
  const isOver = isSettled && !isHeld && (count === 0 || hasStalled);
  const isConfirmed = job.state.wait && job.state.wasWaitOver;
  job.updateState({ wait, wasWaitOver: isOver });
  return isOver && isConfirmed ? count : undefined;
}
