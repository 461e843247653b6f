import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { runJob } from "../../admin/standby/job.ts";
import { jobRows } from "../../core/broker/state/rows.ts";
import type { DestinationKey } from "../../core/destination/destination.ts";
import { brokerId } from "../../core/ids.ts";
import type { JobRecord, JobState } from "../../core/standby/jobs.ts";
import { standbyNetwork } from "../core/network/standby/journal-scene.ts";
import { withBasePolicy } from "../support/base-policy.ts";
import { createFakeBroker } from "./fake-broker.ts";

const request = { job: "promote", id: "job-1", from: brokerId("us") } as const;
const topic = "topic://prices" as DestinationKey;
const at = (page: number) => ({ topic, cursor: { page, offset: 0 } });

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

/** Waits for a job that finds no message for ten minutes. */
async function waitForScan(phase: JobRecord["phase"], getState: (minute: number) => JobState) {
  const standby = createFakeBroker(withBasePolicy(standbyNetwork()), "eu", () => ({}));
  const rows = jobRows(standby.stateStore);
  const waits = new Set<string | undefined>();
  const outcome = runJob(standby, request, {
    onProgress: ({ waitingFor }) => waits.add(waitingFor),
  }).then(
    () => "done",
    ({ code }) => code,
  );
  for (let minute = 0; minute <= 10; minute += 1) {
    await vi.advanceTimersByTimeAsync(60_000);
    const row = (await rows.read(request.id)) ?? expect.fail();
    const changes = { phase: minute < 10 ? phase : "done", state: getState(minute) } as const;
    await rows.write(request.id, { ...row.value, ...changes }, row);
  }
  await vi.advanceTimersByTimeAsync(60_000);
  return { outcome: await outcome, lastWait: [...waits].at(-1) };
}

test.for([
  ["flushing", at, "count the messages of topic://prices that may lack receipts"],
  [
    "sending",
    (page: number) => ({ hasRouted: true, recentPass: at(page) }) as const,
    "to recover subscriptions",
  ],
  [
    "sending",
    (page: number) => ({ hasRouted: true, hasSentRecent: true, ...at(page) }) as const,
    "the queues are recovered",
  ],
] as const)(
  "keeps waiting while a %s job's scan advances (%#)",
  async ([phase, getState, text]) => {
    expect(await waitForScan(phase, getState)).toEqual({
      outcome: "done",
      lastWait: expect.stringContaining(text),
    });
  },
);

test("times out if the scan stands still", async () => {
  const { outcome } = await waitForScan("sending", () => ({ hasRouted: true, ...at(1) }));

  expect(outcome).toBe("TIMEOUT");
});

/** Starts a promotion whose row the caller cannot write. The standby function writes it later. */
async function promoteWithWriteError(name: string) {
  const standby = createFakeBroker(withBasePolicy(standbyNetwork()), "eu", () => ({}));
  const write = () => Promise.reject(Object.assign(new Error("no write"), { name }));
  const stateStore = { ...standby.stateStore, write };
  const outcome = runJob({ ...standby, stateStore }, request, {}).catch((error) => error);
  await vi.advanceTimersByTimeAsync(10_000);
  const job: JobRecord = { request, phase: "done", destinations: [], startedAt: 1, updatedAt: 1 };
  await jobRows(standby.stateStore).write(request.id, job, undefined);
  await vi.advanceTimersByTimeAsync(10_000);
  return outcome;
}

test("names the grant if the role may not record a promotion, which continues", async () => {
  expect(await promoteWithWriteError("AccessDeniedException")).toMatchObject({
    code: "ACCESS_DENIED",
    message: expect.stringMatching(/continues with the promotion.*grantOperate/),
  });
});

test("finishes a promotion whose row it could not write for another reason", async () => {
  expect(await promoteWithWriteError("ThrottlingException")).toMatchObject({
    broker: "eu",
    sent: 0,
  });
});
