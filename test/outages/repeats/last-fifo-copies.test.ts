import { expect, test } from "vitest";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { createBodies, defineNetwork, pair, regions, startWorld } from "./world.ts";

test.for(["its functions", "its region"])(
  "FIFO messages from just before the decision keep their order if the home has lost %s",
  async (loss, { skip }) => {
    keepInCiIf(loss === "its functions", skip);
    const { aws, admin, eu, stop, handle, handled } = await startWorld(
      defineNetwork([], { hasHome: true }),
    );
    const steps = createBodies("step", 30);
    await eu.consume("steps.fifo", handle);
    if (loss === "its region") aws.fail(regions.us, "error");
    else stop("us");

    const promoting = admin.promote(pair);
    for (const text of steps) {
      await eu.send("steps.fifo", text, { groupId: "all" });
      await sleep(5_000);
    }
    await promoting;
    await sleep(180_000);

    aws.restore(regions.us);
    expect(handled).toEqual(steps);
  },
);

test.for([
  { role: "control", queue: /eu-sys-control/, fromMs: 55_000, untilMs: 125_000 },
  { role: "dispatch", queue: /eu-in-.*\.fifo$/, fromMs: 115_000, untilMs: 230_000 },
])(
  "the last FIFO copies keep their order if the standby's $role is late",
  async ({ queue, fromMs, untilMs }) => {
    const network = defineNetwork([], { hasHome: true });
    const world = await startWorld(network, { depthLag: { depthLagMs: 60_000 } });
    const { aws, admin, eu, stop, handle, handled } = world;
    const steps = createBodies("step", 30);
    await eu.consume("steps.fifo", handle);
    stop("us");
    const startedAt = Date.now();
    let isDelayed = false;
    aws.interfere(({ operation, input }) => {
      const elapsedMs = Date.now() - startedAt;
      if (operation !== "PollQueue" || elapsedMs < fromMs || elapsedMs > untilMs) return undefined;
      if (!queue.test(input.queueArn)) return undefined;
      isDelayed = true;
      return new Error("Lambda is slow");
    });

    const promoting = admin.promote(pair);
    for (const text of steps) {
      await eu.send("steps.fifo", text, { groupId: "all" });
      await sleep(5_000);
    }
    await promoting;
    await sleep(180_000);

    expect(isDelayed).toBe(true);
    expect(handled).toEqual(steps);
  },
);

test("FIFO copies keep their order if they reach the journal out of order at the decision", async () => {
  const { aws, admin, eu, stop, handle, handled } = await startWorld(
    defineNetwork([], { hasHome: true }),
  );
  const steps = createBodies("step", 30);
  await eu.consume("steps.fifo", handle);
  stop("us");
  // Each of Lambda's pollers fills its own batch, so a record can pass an earlier one.
  let delaySeconds = 0;
  aws.interfere(({ operation, input }) => {
    if (operation === "SendMessageBatch" && input.QueueUrl.includes("journal"))
      for (const entry of input.Entries) entry.DelaySeconds = delaySeconds;
    return undefined;
  });

  const promoting = admin.promote(pair);
  await sleep(45_000);
  for (const [index, text] of steps.entries()) {
    delaySeconds = index % 2 === 0 ? 9 : 0;
    await eu.send("steps.fifo", text, { groupId: "all" });
    await sleep(2_000);
  }
  const { destinations } = await promoting;
  await sleep(180_000);

  expect(destinations).toMatchObject([{ destination: "queue://steps.fifo", skipped: 0 }]);
  expect(handled).toEqual(steps);
});

// The job sends the last copies 35 seconds after its decision, so the home moves the same messages
// before it, with it or after it.
test.for(
  (["eu", "us"] as const).flatMap((sender) =>
    [10, 35, 200].map((seconds) => ({ sender, seconds })),
  ),
)(
  "FIFO messages from $sender keep their order if the home confirms, and routes $seconds s later",
  async ({ sender, seconds }, { skip }) => {
    keepInCiIf(seconds === (sender === "eu" ? 35 : 200), skip);
    const world = await startWorld(defineNetwork([], { hasHome: true }));
    const { admin, eu, stop, resume, handle, handled } = world;
    const steps = createBodies("step", 30);
    await eu.consume("steps.fifo", handle);
    stop("us", ["dispatch"]);

    let resuming: Promise<void> | undefined;
    const promoting = admin.promote({
      ...pair,
      onProgress({ waitingFor }) {
        if (waitingFor?.endsWith("to send the messages"))
          resuming ??= sleep(1_000 * seconds).then(resume);
      },
    });
    for (const text of steps) {
      await world[sender].send("steps.fifo", text, { groupId: "all" });
      await sleep(5_000);
    }
    await promoting;
    await sleep(400_000);

    expect(resuming).toBeDefined();
    expect(handled).toEqual(steps);
  },
);

// The demoted dispatch retries the front of the group, and copies it again each time.
test("a promotion of a working primary keeps the order of a busy FIFO group", async () => {
  const { admin, us, eu, handle, handled } = await startWorld(defineNetwork([], { hasHome: true }));
  const steps = createBodies("step", 60);
  await eu.consume("steps.fifo", handle);

  const promoting = admin.promote(pair);
  await sleep(50_000);
  for (const text of steps) {
    await us.send("steps.fifo", text, { groupId: "all" });
    await sleep(1_000);
  }
  await promoting;
  await sleep(180_000);

  expect(handled).toEqual(steps);
});

// The home copies its whole backlog again, so the group has no copy left that looks old enough.
test("FIFO messages keep their order if the home routes them just after the decision", async () => {
  const world = await startWorld(defineNetwork([], { hasHome: true }));
  const { admin, eu, stop, resume, handle, handled } = world;
  const steps = createBodies("step", 30);
  stop("us");

  let resuming: Promise<void> | undefined;
  const promoting = admin.promote({
    ...pair,
    onProgress({ waitingFor }) {
      if (!waitingFor?.endsWith("to send the messages")) return;
      resuming ??= sleep(10_000).then(() => {
        resume();
        stop("us", ["control"]);
      });
    },
  });
  for (const text of steps) {
    await eu.send("steps.fifo", text, { groupId: "all" });
    await sleep(5_000);
  }
  await promoting;
  await eu.consume("steps.fifo", handle);
  await sleep(180_000);

  expect(resuming).toBeDefined();
  expect(handled).toEqual(steps);
});

test("an end that follows the confirmation lets the job recover a FIFO queue with a home", async () => {
  const world = await startWorld(defineNetwork([], { hasHome: true }));
  const { admin, eu, stop, resume, handle, handled } = world;
  const steps = createBodies("step", 20);
  await eu.consume("steps.fifo", handle);
  stop("us", ["dispatch"]);

  let ending: Promise<unknown> | undefined;
  const promoting = admin.promote({
    ...pair,
    onProgress({ waitingFor }) {
      if (waitingFor?.startsWith("the last receipts")) ending ??= admin.endPromotion(pair);
    },
  });
  for (const text of steps) {
    await eu.send("steps.fifo", text, { groupId: "all" });
    await sleep(8_000);
  }
  await promoting;
  await sleep(90_000);
  resume();
  await ending;
  await sleep(60_000);

  expect(ending).toBeDefined();
  expect(handled).toEqual(steps);
});

// The home holds its new messages, and its dispatch copies only the front of their group.
test("new FIFO messages keep their order if the standby fails after the confirmation", async () => {
  const world = await startWorld(defineNetwork([], { hasHome: true }));
  const { aws, admin, us, eu, handle, handled } = world;
  const steps = createBodies("step", 60);
  await eu.consume("steps.fifo", handle);
  let hasDecided = false;
  const promoting = admin.promote({
    ...pair,
    onProgress({ waitingFor }) {
      hasDecided ||= waitingFor?.endsWith("to send the messages") === true;
    },
  });
  const failing = expect(promoting).rejects.toThrow("unavailable");
  while (!hasDecided) await sleep(500);
  await sleep(10_000);

  aws.fail(regions.eu, "error");
  setTimeout(() => aws.restore(regions.eu), 70_000);
  for (const text of steps) {
    await us.send("steps.fifo", text, { groupId: "all" });
    await sleep(5_000);
  }
  await failing;
  await sleep(180_000);

  expect(handled).toEqual(steps);
});
