import { expect, test } from "vitest";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { createBodies, pair, regions, startWorld, twoRegions } from "./world.ts";

const jobs = createBodies("job", 150);

/** A worker at `us` handles one job a second. */
async function startWorking() {
  const world = await startWorld();
  const { us, handled } = world;
  await us.consume(
    "jobs",
    async ({ text }) => {
      await sleep(1_000);
      handled.push(text);
    },
    { concurrency: 1 },
  );
  await Promise.all(jobs.map((text) => us.send("jobs", text)));
  await sleep(10_000);
  return world;
}

test.for(["has lost its functions", "is healthy"])(
  "a promotion repeats no confirmed work of a primary that %s",
  async (state) => {
    const { admin, eu, stop, handle, handled } = await startWorking();
    if (state !== "is healthy") stop("us");
    const waits: unknown[] = [];

    const result = await admin.promote({
      ...pair,
      onProgress: (each) => waits.push(each.waitingFor),
    });

    const left = jobs.length - handled.length;
    await eu.consume("jobs", handle);
    await sleep(30_000);
    expect(handled.toSorted()).toEqual(jobs);
    expect(left).toBeGreaterThan(0);
    if (state !== "is healthy") expect(result).toMatchObject({ total: left, sent: left });
    expect(waits).toContain("the last receipts of the consumers at us");
  },
);

test("a promotion repeats no confirmed work if the standby's control is late", async () => {
  const { admin, eu, stop, resume, handle, handled } = await startWorking();
  stop("us");
  const promoting = admin.promote(pair);
  await sleep(55_000);
  stop("eu", ["control"]);
  await sleep(75_000);
  resume();
  stop("us");

  await promoting;

  await eu.consume("jobs", handle);
  await sleep(30_000);
  expect(handled.toSorted()).toEqual(jobs);
});

test.for([0, 4.5])(
  "a promotion repeats no work of a primary that has just returned, and confirms after %d s",
  async (seconds, { skip }) => {
    keepInCiIf(seconds > 0, skip);
    // SQS's counts do not show the first receipts yet, so they do not delay the decision.
    const world = await startWorld(twoRegions(), { depthLag: { depthLagMs: 60_000 } });
    const { aws, admin, us, stop, resume, handled } = world;
    const orders = createBodies("order", 20);
    stop("us");
    await Promise.all(orders.map((text) => us.send("orders", text)));
    // A longer silence would shorten the flush, at whose end the primary must return.
    await sleep(50_000);
    let confirming: Promise<void> | undefined;
    aws.interfere(({ caller, operation, region, input }) => {
      const isToPrimary = caller?.endsWith("eu-control") && region === regions.us;
      if (
        isToPrimary &&
        operation === "SendMessageBatch" &&
        /promotion/.test(JSON.stringify(input))
      )
        confirming ??= sleep(1_000 * seconds).then(resume);
      return undefined;
    });

    const promoting = admin.promote(pair);
    await sleep(57_000);
    resume();
    stop("us", ["control"]);
    await sleep(2_000);
    expect(handled.toSorted()).toEqual(orders);
    await promoting;
    await sleep(30_000);

    expect(confirming).toBeDefined();
    expect(handled.toSorted()).toEqual(orders);
  },
);

test("a promotion right after a total loss waits only five seconds for a confirmation", async () => {
  const { aws, admin, eu } = await startWorking();
  aws.fail(regions.us, "hang");
  await sleep(3_000);
  const startedAt = Date.now();
  const delaysMs: number[] = [];
  await eu.consume("jobs", () => void delaysMs.push(Date.now() - startedAt));

  await admin.promote(pair);

  aws.restore(regions.us);
  // The flush and control's calls to the lost region take 72.5 seconds.
  expect(delaysMs[0]).toBeLessThan(72_500 + 5_000);
});

test("the end of a partition repeats no work whose copies arrive before its receipts", async () => {
  const { aws, admin, us, handled } = await startWorld();
  const orders = createBodies("order", 5);
  let isCut = true;
  aws.interfere(({ caller, operation, region, input }) => {
    const isJournal = operation.startsWith("Send") && input.QueueUrl.includes("eu-sys-journal");
    const isAcross = caller?.includes(region === regions.us ? "-eu-" : "-us-");
    if (isCut) return isJournal || isAcross ? new Error("cut") : undefined;
    // Each pending record has its own back-off.
    for (const entry of isJournal ? (input.Entries ?? []) : [])
      if (entry.MessageBody?.includes('"kind":"receipt"')) entry.DelaySeconds = 60;
    return undefined;
  });
  for (const text of orders) await us.send("orders", text);
  await admin.promote(pair);
  expect(handled.toSorted()).toEqual(orders);

  isCut = false;
  await sleep(300_000);

  expect(handled.toSorted()).toEqual(orders);
});

test("a promotion is refused if brief outages keep restarting its wait for hidden records", async () => {
  const { admin, stop, resume } = await startWorking();
  const refusal = expect(admin.promote(pair)).rejects.toThrow("for three minutes");

  for (let outages = 0; outages < 3; outages += 1) {
    await sleep(45_000);
    stop("eu", ["standby"]);
    await sleep(40_000);
    resume();
  }

  await refusal;
});
