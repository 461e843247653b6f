import { expect, test } from "vitest";
import type { JobRecord, JobState } from "../../../core/standby/jobs.ts";
import { type PromotionStages, runPromotionStages } from "../../../core/standby/stages.ts";

/** Returns the stages that one step runs, if only `waiting` has to wait. */
async function listStages(state: JobState, waiting?: string): Promise<string[]> {
  const job = { record: { phase: "sending", state } as JobRecord };
  const names: string[] = [];
  const stages = new Proxy({} as PromotionStages<typeof job>, {
    get: (_, name: string) => () => {
      names.push(name);
      return name !== waiting;
    },
  });
  if (await runPromotionStages(job, stages)) names.push("done");
  return names;
}

test("a stage that waits ends the step", async () => {
  expect(await listStages({}, "applyDecision")).toEqual(["checkDecision", "applyDecision"]);
});

test("a job that has released new FIFO messages does not hold them again", async () => {
  expect(await listStages({ hasSent: true, hasRouted: true })).toEqual([
    "checkDecision",
    "recoverSubscriptions",
    "startLatePasses",
    "done",
  ]);
});

test.for([
  ["before it has sent", { isStopped: true }],
  ["after it has sent", { isStopped: true, hasSent: true }],
] as const)("a job that is stopped %s sends nothing more", async ([, state]) => {
  expect(await listStages(state)).toEqual([
    "checkDecision",
    "applyDecision",
    "waitForShares",
    "watchSubscriptions",
    "waitForDispatch",
    "releaseFifo",
    "done",
  ]);
});
