// Promotes a standby while one service of the primary fails, with AWS's timing and real permissions.
import { expect, test } from "vitest";
import { accountId } from "../../local/resources/resource-type.ts";
import { numbered } from "../client/fake-broker.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const pair = { from: "us", to: "eu" };
const destinationPolicies = [
  { destination: "queue://orders", standby: { broker: "eu", mode: "sync", onFailure: "fail" } },
  { destination: "topic://sync", standby: { broker: "eu", mode: "sync", onFailure: "fail" } },
  { destination: "topic://async", standby: { broker: "eu", mode: "async" } },
];
const topics = ["sync", "async"];
const input = {
  defaults: { queues: ["orders"], topics },
  brokers: { us: { region: regions.us, destinationPolicies }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
};
const network = prepareNetwork(input, [], 60);

async function start() {
  const { aws, grant } = await startEnforcedAccount(network);
  const admin = await grant("operator", { operate: true }).connectAdminToPair();
  const open = (broker: "us" | "eu") => aws.connect(broker, { clientID: "app" });
  const received: string[] = [];
  const record = ({ text }: { text: string }) => void received.push(text);
  return { aws, admin, open, record, listReceived: () => received.toSorted() };
}

test("fills the gap of promoted subscriptions within two minutes of the repair", async () => {
  const { aws, admin, open, record, listReceived } = await start();
  async function subscribe(broker: "us" | "eu") {
    const connection = await open(broker);
    for (const topic of topics) await connection.subscribeDurable(topic, topic, record);
    await connection.ready();
    return connection;
  }
  await (await subscribe("us")).close();
  const us = await open("us");
  const sent: string[] = [];
  async function publish(stage: string, count: number): Promise<void> {
    for (const number of numbered(count)) {
      for (const topic of topics) {
        const text = `${topic} ${stage} ${number}`;
        await us.publish(topic, text);
        sent.push(text);
      }
      await sleep(10_000);
    }
  }
  await publish("before", 7);

  aws.failService(regions.us, "dynamodb");
  await publish("failed", 10);
  await Promise.all([admin.promote(pair), publish("promoting", 20)]);
  await subscribe("eu");
  await publish("promoted", 20);
  aws.restore(regions.us);
  await publish("repaired", 6);
  await sleep(minuteMs);

  expect(listReceived()).toEqual(sent.toSorted());
  await Promise.all([admin.endPromotion(pair), publish("ending", 20)]);
  await sleep(2 * minuteMs);
  expect(listReceived()).toEqual(sent.toSorted());
});

// The back-off reaches its cap within the shorter outage.
test.for([4, 60])(
  "repeats nothing when a promotion ends right after an outage of %i minutes",
  async (minutes, { skip }) => {
    keepInCiIf(minutes === 4, skip);
    const { aws, admin, open, record, listReceived } = await start();
    const [us, eu] = [await open("us"), await open("eu")];
    await us.consume("orders", record);
    await us.ready();
    aws.failService(regions.us, "dynamodb");
    for (const text of numbered(20)) {
      await us.send("orders", text);
      await sleep((minutes * minuteMs) / 20);
    }
    await admin.promote(pair);
    await eu.consume("orders", record);

    aws.restore(regions.us);
    await sleep(30_000);
    await admin.endPromotion(pair);
    await sleep((minutes / 2 + 1) * minuteMs);

    expect(listReceived()).toEqual(numbered(20).toSorted());
  },
);

test("repeats nothing when the primary's dispatch returns before its control", async () => {
  const { aws, admin, open, record, listReceived } = await start();
  const [us, eu] = [await open("us"), await open("eu")];
  await us.consume("orders", record);
  await us.ready();
  aws.failService(regions.us, "lambda-polling");
  for (const text of numbered(20)) await us.send("orders", text);
  await admin.promote(pair);
  await eu.consume("orders", record);

  aws.throttledFunctions.add(
    `arn:aws:lambda:${regions.us}:${accountId}:function:spanmq-shop-us-control`,
  );
  aws.restore(regions.us);
  await sleep(20_000);
  aws.throttledFunctions.clear();
  await sleep(minuteMs);

  expect(listReceived()).toEqual(numbered(20).toSorted());
  expect((await admin.status()).brokers.map(({ unrouted }) => unrouted)).toEqual([0, 0]);
});

test("keeps a message cancelled that only the promoted broker was told of", async () => {
  const { aws, admin, open, record, listReceived } = await start();
  const [us, eu] = [await open("us"), await open("eu")];
  await us.subscribeDurable("async", "alarms", record);
  await us.ready();
  const delayMs = 8 * minuteMs;
  const ids = new Map<string, string>();
  for (const [destination, send] of [
    ["queue://orders", us.send],
    ["topic://async", us.publish],
  ] as const) {
    ids.set(destination, await send(destination, "cancelled", { delayMs }));
    await send(destination, destination, { delayMs });
  }
  await sleep(minuteMs);
  aws.fail(regions.us, "error");
  await admin.promote(pair);
  await eu.consume("orders", record);
  for (const [destination, id] of ids) await eu.cancelScheduled(destination, id);
  await sleep(delayMs);

  aws.restore(regions.us);
  await sleep(2 * minuteMs);

  expect([...new Set(listReceived())]).toEqual([...ids.keys()]);
});

test("delivers scheduled messages while the standby's table hangs, and reports that", async () => {
  const { aws, admin, open, record, listReceived } = await start();
  const us = await open("us");
  await us.consume("orders", record);
  for (const [index, text] of numbered(9).entries())
    await us.send("orders", text, { delayMs: 10_000 * (index + 1) });

  aws.failService(regions.eu, "dynamodb", "hang");
  await sleep(100_000);

  expect(listReceived()).toEqual(numbered(9));
  const { problems } = await admin.status({ broker: "us" });
  expect(problems.map(({ message }) => message)).toContainEqual(
    expect.stringMatching(/GetItem.*shop-eu-sys-audit/),
  );
});
