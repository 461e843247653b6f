import { expect, onTestFinished, test } from "vitest";
import { openNetwork } from "../../admin/brokers/network.ts";
import { drainRows } from "../../core/broker/state/rows.ts";
import { prepareNetwork } from "../combinations/enforced-account.ts";
import { regions } from "../combinations/network.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Input } from "../support/virtual-aws/tables.ts";
import { describeNetwork, startWorld } from "./world.ts";

/** A copy is old after five minutes, and the standby counts once a minute. */
const ageingMs = 7 * minuteMs;
const jobs = "queue://jobs";

async function start(network?: ReturnType<typeof prepareNetwork>) {
  const world = await startWorld(network);
  const { aws, admin } = world;
  aws.interfere(({ operation }) => (operation === "GetAccountSettings" ? {} : undefined));
  const producer = await world.startSidecar();

  async function send(count: number, queue = "jobs", input: Input = {}): Promise<void> {
    for (let sent = 0; sent < count; sent++) await producer.send(queue, crypto.randomUUID(), input);
    await sleep(2_000);
  }

  /** Takes jobs straight from the broker's SQS queue. */
  async function bypass(count: number, queue = "jobs"): Promise<void> {
    const QueueUrl = `http://127.0.0.1:0/000000000000/spanmq-shop-us-q-${queue}`;
    const call = (operation: string, input: object) =>
      aws.perform({ service: "sqs", operation, region: regions.us, input }) as Promise<Input>;
    for (let taken = 0; taken < count; taken++) {
      const { Messages } = await call("ReceiveMessage", { QueueUrl, MaxNumberOfMessages: 1 });
      const Entries = [{ Id: "0", ReceiptHandle: Messages[0].ReceiptHandle }];
      await call("DeleteMessageBatch", { QueueUrl, Entries });
    }
  }

  async function listProblems(): Promise<string[]> {
    const { problems } = await admin.status();
    return problems.flatMap(({ message }) => (/receipt/.test(message) ? message : []));
  }

  /** Looks more often than receipts and counts arrive. */
  async function expectQuiet(durationMs = ageingMs): Promise<void> {
    for (const endsAt = Date.now() + durationMs; Date.now() < endsAt; await sleep(20_000))
      expect(await listProblems()).toEqual([]);
  }

  /** Leaves 30 jobs waiting until their copies are old. */
  async function buildBacklog(): Promise<void> {
    await send(30);
    await sleep(ageingMs);
    const { standbys } = await admin.status();
    expect(standbys?.find(({ primary }) => primary === "us")?.unconsumed).toBe(30);
  }

  /** Finishes the waiting jobs, and is gone before their receipts are counted. */
  async function runTask(broker: "us" | "eu" = "us", queue = "jobs"): Promise<number> {
    const task = await world.startSidecar(broker);
    const { length } = await task.work(queue, 10_000);
    await task.endpoint.close();
    return length;
  }

  return { ...world, send, bypass, listProblems, expectQuiet, buildBacklog, runTask };
}

test.for(["jobs", "jobs.fifo"])(
  "status and doctor fail if %s empties without receipts",
  async (queue, { skip }) => {
    keepInCiIf(queue === "jobs", skip);
    const world = await start();
    await world.send(30, queue);
    await world.bypass(30, queue);
    await sleep(ageingMs);

    const viewer = await world.grant("viewer", { readOnly: true }).connectAdmin();
    const message = expect.stringContaining(`About 30 messages have left queue://${queue} at us`);
    expect(await viewer.status()).toMatchObject({
      healthy: false,
      problems: expect.arrayContaining([expect.objectContaining({ severity: "error", message })]),
    });
    const { checks } = await viewer.doctor({ timeoutMs: 5_000 });
    expect(checks).toContainEqual(
      expect.objectContaining({ kind: "sqs-endpoint", result: "error", message }),
    );
  },
);

test("reports a busy service that starts to bypass its sidecar, until that is repaired", async () => {
  const world = await start();
  await world.send(10);
  expect(await world.runTask()).toBe(10);
  await sleep(minuteMs);
  // The queue is never empty.
  await world.send(3);
  const counts: number[] = [];
  for (let minute = 0; minute < 12; minute++) {
    await world.send(10);
    await world.bypass(10);
    await sleep(minuteMs);
    counts.push((await world.listProblems()).length);
  }
  expect(counts.slice(8)).toEqual([1, 1, 1, 1]);

  expect(await world.runTask()).toBe(3);
  await sleep(2 * minuteMs);
  await world.expectQuiet();
});

type World = Awaited<ReturnType<typeof start>>;

const healthyEndings: Record<string, (world: World) => Promise<unknown>> = {
  async "a short task finishes"({ runTask }) {
    expect(await runTask()).toBe(30);
  },
  async "an operator purges"({ admin }) {
    expect(await admin.purge({ broker: "us", destination: jobs })).toMatchObject({ purged: 30 });
  },
  async "a planned promotion moves"({ admin, runTask }) {
    await admin.promote({ from: "us", to: "eu", planned: true });
    await admin.endPromotion({ from: "us", to: "eu" });
    expect(await runTask("eu")).toBe(30);
  },
  async "a promotion recovers"({ admin, aws, runTask }) {
    aws.fail(regions.us, "error");
    await admin.promote({ from: "us", to: "eu" });
    expect(await runTask("eu")).toBe(30);
    aws.restore(regions.us);
    await sleep(3 * minuteMs);
    await admin.endPromotion({ from: "us", to: "eu" });
  },
  async "the standby is down, and a task finishes"({ aws, startSidecar, expectQuiet }) {
    aws.fail(regions.eu, "error");
    expect(await (await startSidecar()).work("jobs", minuteMs)).toHaveLength(30);
    await expectQuiet();
    aws.restore(regions.eu);
  },
};

test.for(Object.keys(healthyEndings))(
  "is quiet when %s an old backlog",
  async (ending, { skip }) => {
    // The queue's recent depth explains these two endings, as it does a purge.
    keepInCiIf(!/short task|planned/.test(ending), skip);
    const world = await start();
    await world.buildBacklog();
    await world.expectQuiet(minuteMs);
    await healthyEndings[ending]?.(world);
    await world.expectQuiet();
  },
);

test("is quiet while the broker renews a backlog", async () => {
  const world = await start();
  await world.buildBacklog();
  const { stateStore } = await (
    await openNetwork({ network: "shop", ...world.aws.locate("us") })
  ).open("us");
  const since = Date.now() - 8 * 24 * 60 * minuteMs;
  const reading = { at: 0, isEmpty: false, since };
  const renewal = { olderThan: Date.now(), done: false };
  await drainRows(stateStore).update(jobs, 3, (row) => row && { ...row, reading, renewal });
  await world.expectQuiet();
  expect((await drainRows(stateStore).read(jobs))?.value.renewal?.done).toBe(true);
  expect(await world.runTask()).toBe(30);
  await world.expectQuiet();
});

test("is quiet for jobs that are delayed, or expire", async () => {
  const world = await start();
  await world.send(30, "jobs", { DelaySeconds: 600 });
  const client = await world.aws.connect("us");
  onTestFinished(() => client.close());
  for (let sent = 0; sent < 30; sent++) await client.send(jobs, "late", { timeToLive: minuteMs });
  await world.expectQuiet(12 * minuteMs);
  expect(await world.runTask()).toBe(30);
  await world.expectQuiet();
});

test("is quiet for a plain poller of a queue without a standby", async () => {
  const { defaults } = describeNetwork();
  const destinationPolicies = defaults.destinationPolicies.map((policy) =>
    policy.destination === "jobs" ? { ...policy, standby: false } : policy,
  );
  const network = describeNetwork({ defaults: { ...defaults, destinationPolicies } });
  const world = await start(prepareNetwork(network));
  await world.send(30);
  await world.bypass(30);
  await world.expectQuiet();
});
