// The messages that wait when a running network gets its standby.
import { expect, test } from "vitest";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { getAddresses, regions } from "../network.ts";
import { pair, prepareBoth, selectGaps, startNetwork } from "./new-standby.ts";

const { none, sync } = prepareBoth({
  defaults: {
    queues: ["idle", "paused", "ledger.fifo"],
    topics: ["events"],
    destinationPolicies: [{ destination: "ledger.fifo", home: "us" }],
    policy: { redeliveryPolicy: { maximumRedeliveries: 1 } },
  },
});
const texts = Array.from({ length: 20 }, (_, index) => `m${index}`);

async function start() {
  const world = await startNetwork(none);
  const us = await world.connect("us");

  async function fill(queue: string, options: object = {}): Promise<void> {
    for (const text of texts) await us.send(queue, text, options);
  }

  /** Loses `us`, promotes `eu`, and returns what arrives there. */
  async function recover(queue: string, waitMs = minuteMs) {
    await us.close();
    world.aws.fail(regions.us, "error");
    const { notCovered } = await (await world.openAdmin()).promote(pair);
    const received: string[] = [];
    await (await world.connect("eu")).consume(queue, ({ text }) => void received.push(text));
    await sleep(waitMs);
    return { received: received.toSorted(), gaps: selectGaps(notCovered) };
  }
  return { ...world, us, fill, recover };
}

test("copies the backlog of an idle queue within minutes, and names the queue until then", async () => {
  const { fill, deploy, readGaps, readDoctorGaps, recover } = await start();
  await fill("idle");
  await deploy(sync);
  expect(await readGaps()).toMatch(/^queue:..>, topic:..>: eu is a new standby/);
  expect(await readDoctorGaps()).toBe(await readGaps());

  await sleep(7 * minuteMs);

  expect(await readGaps()).toBe("");
  expect(await recover("idle")).toEqual({ received: texts.toSorted(), gaps: "" });
});

test("keeps the order and the delivery counts of a paused queue that it copies", async () => {
  const { us, fill, deploy, openAdmin, readGaps } = await start();
  const received: [string, number][] = [];
  await (await openAdmin()).pauseQueue({ destination: "queue://paused" });
  await us.consume(
    "paused",
    ({ text, deliveryCount }) => void received.push([text, deliveryCount]),
    {
      concurrency: 1,
    },
  );
  await fill("paused");
  await deploy(sync);
  await sleep(7 * minuteMs);
  const admin = await openAdmin();
  expect(await readGaps()).toBe("");
  expect(await admin.promote({ ...pair, dryRun: true })).toMatchObject({ total: 20 });

  await admin.resumeQueue({ destination: "queue://paused" });
  await sleep(minuteMs);

  expect(received).toEqual(texts.map((text) => [text, 1]));
});

test("names a FIFO queue and a durable subscription until they are empty, also in a promotion", async () => {
  const { us, fill, deploy, readGaps, readDoctorGaps, recover } = await start();
  const subscribe = () => us.subscribeDurable("events", "history", () => {});
  await (await subscribe()).close();
  await sleep(minuteMs);
  await us.publish("events", "old");
  await fill("ledger.fifo", { groupId: "g" });
  await deploy(sync);
  await sleep(7 * minuteMs);
  expect(await readGaps()).toMatch(/^queue:..ledger.fifo, .*history.*: messages from before eu/);
  expect(await readDoctorGaps()).toBe(await readGaps());

  await subscribe();
  await sleep(4 * minuteMs);

  const gaps = expect.stringMatching(/^queue:..ledger.fifo: messages from before eu/);
  expect(await readGaps()).toEqual(gaps);
  expect(await recover("ledger.fifo")).toEqual({ received: [], gaps });
  expect(await readGaps()).toEqual(gaps);
});

test("names a queue while a message is hidden, and copies that message when it returns", async () => {
  const { aws, fill, deploy, readGaps, recover } = await start();
  await fill("idle");
  await sleep(10_000);
  const QueueUrl = getAddresses("us").queueUrl(getAddresses("us").queue("idle"));
  const input = { QueueUrl, MaxNumberOfMessages: 1, VisibilityTimeout: 600 };
  aws.perform({ service: "sqs", operation: "ReceiveMessage", region: regions.us, input });
  await deploy(sync);
  await sleep(7 * minuteMs);
  expect(await readGaps()).toMatch(/^queue:..idle: messages from before eu/);

  await sleep(6 * minuteMs);

  expect(await recover("idle")).toEqual({ received: texts.toSorted(), gaps: "" });
});

test("copies a scheduled message that is due in two hours, and reports a nearer one", async () => {
  const { us, deploy, openAdmin, readGaps } = await start();
  await us.send("idle", "far", { delayMs: 120 * minuteMs });
  await us.send("idle", "near", { delayMs: 30 * minuteMs });
  await deploy(sync);
  await sleep(5 * minuteMs);

  expect(await readGaps()).toMatch(/^delayed messages from before eu/);
  expect(await (await openAdmin()).promote({ ...pair, dryRun: true })).toMatchObject({ total: 1 });
});

test("says in a promotion that nothing is covered if the primary never got its standby", async () => {
  const { fill, deployBroker, recover } = await start();
  await fill("idle");
  await deployBroker(sync, "eu");
  await sleep(3 * minuteMs);

  expect((await recover("idle")).gaps).toMatch(/^queue:..>, topic:..>: eu is a new standby/);
});

test("covers a new network and a later queue at once, and renews nothing after a deployment", async () => {
  const { connect, deploy, calls, readGaps } = await startNetwork(sync);
  expect(await readGaps()).toBe("");
  await (await connect("us")).send("later", "a");
  await sleep(minuteMs);
  calls.length = 0;

  await deploy(sync);
  for (let minute = 0; minute < 5; minute += 1) {
    expect(await readGaps()).toBe("");
    await sleep(minuteMs);
  }

  const receives = calls.filter(({ operation }) => operation === "ReceiveMessage");
  expect(receives.filter(({ input }) => input.QueueUrl.endsWith("-later"))).toEqual([]);
});

test("delays no new message of a busy queue while it copies the backlog, and loses none", async () => {
  const { us, connect, fill, deploy, calls } = await start();
  const waits = new Map<string, number>();
  const sentAt = new Map<string, number>();
  await fill("idle");
  await deploy(sync);
  const isRenewing = () =>
    calls.some(
      ({ operation, input }) => operation === "Invoke" && /olderThan/.test(readPayload(input)),
    );
  // The consumer arrives with the renewal, so that the two compete.
  while (!isRenewing()) await sleep(200);
  await (await connect("us")).consume("idle", ({ text }) => {
    waits.set(text, Date.now() - (sentAt.get(text) ?? Date.now()));
  });
  for (let index = 0; index < 100; index += 1) {
    sentAt.set(`new${index}`, Date.now());
    await us.send("idle", `new${index}`);
    await sleep(500);
  }
  await sleep(minuteMs);

  expect([...waits.keys()].toSorted()).toEqual([...texts, ...sentAt.keys()].toSorted());
  expect(Math.max(...waits.values())).toBeLessThan(5_000);
});

function readPayload({ Payload }: Record<string, unknown>): string {
  return Buffer.from(Payload as string).toString();
}

test.for(["offline", "stuck"])(
  "recovers a new event for a durable subscriber that has been %s since before the standby",
  async (state, { skip }) => {
    keepInCiIf(state === "offline", skip);
    const { aws, us, deploy, openAdmin } = await start();
    const released = Promise.withResolvers<void>();
    const subscriber = await us.subscribeDurable("events", "history", () => released.promise);
    await sleep(minuteMs);
    if (state === "offline") await subscriber.close();
    await deploy(sync);
    await sleep(5 * minuteMs);
    await us.publish("events", "new");
    await sleep(minuteMs);
    aws.fail(regions.us, "error");

    const promoting = (await openAdmin()).promote(pair).finally(() => {
      aws.restore(regions.us);
      released.resolve();
    });

    expect(await promoting).toMatchObject({ sent: 1 });
  },
);
