// A standby must not make an application less available than it is without one.
import { describe, expect, test } from "vitest";
import { regions } from "../../combinations/network.ts";
import { minuteMs } from "../../support/durations.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { defineNetwork, type Job, type Outcome, startWorld, type World } from "./world.ts";

const network = defineNetwork(true);
const jobs: Job[] = [
  { by: "sender", steps: ["routed"] },
  { by: "sender", steps: ["direct"] },
  { by: "sender", steps: ["topic", "large", "fifo", "fifo", "routed"] },
  { by: "sender", steps: ["large", "large", "routed"] },
  { by: "sender", steps: ["cancel", "cancel", "routed"] },
  { by: "consumer", steps: [] },
  { by: "consumer", steps: ["large", "direct"] },
  { by: "consumer", steps: ["routed"], connects: true },
  { by: "consumer", steps: ["routed"], isOld: true },
];
const oldMessage: Job = { by: "consumer", steps: [], isOld: true };

/** Runs each job on a new instance, and then again after a freeze. */
async function runJobs({ aws, run }: World, selected = jobs) {
  const runs: (Outcome & { job: Job; label: string })[] = [];
  for (const job of selected) {
    aws.restartFunctions();
    for (const start of ["cold", "warm"])
      runs.push({ job, label: `${start} ${JSON.stringify(job)}`, ...(await run(job)) });
  }
  return runs;
}

function countUnprotected({ codes }: Outcome): number {
  return codes.filter((code) => code === "UNPROTECTED").length;
}

describe("while calls to the other region hang", () => {
  const maxControlMs = 100;

  test("the control, which has no standby, takes a tenth of a second", async () => {
    const world = await startWorld(defineNetwork(false));
    world.aws.fail(regions.us, "hang");
    for (const { label, isDone, codes, tookMs } of await runJobs(world)) {
      expect([isDone, codes], label).toEqual([true, []]);
      expect(tookMs, label).toBeLessThanOrEqual(maxControlMs);
    }
  });

  test("a standby adds at most two seconds, and each send reports it", async () => {
    const world = await startWorld(network);
    world.aws.fail(regions.us, "hang");
    for (const run of await runJobs(world)) {
      const { label, job, isDone, tookMs } = run;
      expect.soft([isDone, countUnprotected(run)], label).toEqual([true, job.steps.length]);
      expect.soft(tookMs, label).toBeLessThanOrEqual(job.isOld ? 2_500 : 2_000);
    }
  });

  test("the broker relays the copies and receipts, and a warm function notices the return", async () => {
    const { aws, run, promote, drainAtStandby, listAppCalls } = await startWorld(network);
    const job: Job = { by: "consumer", steps: ["direct", "direct"] };
    expect(await run(job)).toMatchObject({ isDone: true, codes: [] });
    aws.fail(regions.us, "hang");
    expect(await run(job)).toMatchObject({ isDone: true, codes: ["UNPROTECTED", "UNPROTECTED"] });
    aws.restore(regions.us);
    expect(await run(job)).toMatchObject({ isDone: true, codes: [] });
    aws.fail(regions.us, "hang");
    await run(job);
    // This instance never thaws, so only the broker can complete its work.
    aws.restore(regions.us);
    await sleep(2 * minuteMs);
    aws.fail(regions.eu, "error");
    await promote("eu", "us");
    expect(listAppCalls().filter(({ input }) => /direct$/.test(input.QueueUrl))).toHaveLength(8);
    expect(await drainAtStandby("direct")).toHaveLength(8);
    expect(await drainAtStandby("consumer")).toEqual([]);
  });

  test("a handler cancels and sends once its broker has replaced the silent one", async () => {
    const world = await startWorld(network);
    world.aws.fail(regions.us, "hang");
    await world.promote("us", "eu");
    const job: Job = { by: "consumer", steps: ["cancel", "cancel", "routed"], connects: true };
    for (const run of await runJobs(world, [job]))
      expect([run.isDone, countUnprotected(run)], run.label).toEqual([true, 3]);
  });
});

test("a healthy standby causes no report, with a round trip of 200 ms", async () => {
  const { aws, run, appToken } = await startWorld(network);
  const connected = new Set<string>();
  aws.interfere((call) => {
    if (call.caller !== appToken || call.region !== regions.us) return undefined;
    // A new connection needs three round trips for TCP and TLS 1.2.
    const roundTrips = connected.has(call.service) ? 1 : 4;
    connected.add(call.service);
    return sleep(200 * roundTrips).then(() => aws.perform(call));
  });
  for (const job of [
    { by: "sender", steps: ["large", "routed"] },
    { by: "sender", steps: ["cancel", "direct"] },
    { by: "consumer", steps: ["routed", "topic"], isOld: true },
  ] satisfies Job[]) {
    aws.restartFunctions();
    connected.clear();
    expect(await run(job), JSON.stringify(job)).toMatchObject({ isDone: true, codes: [] });
  }
});

test.for([
  ["hangs", "hangs"],
  ["throttles", createAwsError("ProvisionedThroughputExceededException", "too many reads")],
] as const)(
  "a cold function at a returning primary holds its message if the standby's table %s",
  async ([, answer]) => {
    const { aws, enqueue, invoke, appToken } = await startWorld(network);
    await enqueue(oldMessage);
    aws.fail(regions.eu, "error");
    await sleep(3 * minuteMs);
    aws.restore(regions.eu);
    aws.interfere(({ caller, region }) =>
      caller === appToken && region === regions.us ? answer : undefined,
    );
    const { isDone, codes, tookMs } = await invoke(oldMessage);
    expect([isDone, codes.at(-1)]).toEqual([false, "DELIVERY_HELD"]);
    expect(tookMs).toBeLessThan(1_500);
    aws.interfere();
    expect(await invoke(oldMessage)).toMatchObject({ isDone: true, codes: [] });
  },
);

test("a repeated check reads only the summary of the standby's record", async () => {
  const { run, listAppCalls } = await startWorld(network);
  for (let count = 0; count < 3; count += 1) await run(oldMessage);
  const rows = listAppCalls()
    .filter(({ region, operation }) => region === regions.us && operation === "GetItem")
    .map(({ input }) => input.Key.sk.S);
  expect(rows).toEqual(["broker", "summary", "summary"]);
});
