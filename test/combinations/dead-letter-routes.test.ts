import { expect, onTestFinished, test } from "vitest";
import { type SpanMqMessage, UnrecoverableError } from "../../client/index.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const names = ["plain", "copied", "moved", "looped"];
const network = prepareNetwork({
  defaults: {
    queues: [...names, ...names.map((name) => `DLQ.${name}`), "alerts"],
    policy: { deadLetterStrategy: { individualDeadLetterStrategy: { queuePrefix: "DLQ." } } },
  },
  brokers: { us: describeBroker(regions.us), eu: describeBroker(regions.eu) },
  links: ["us <-> eu"],
});

function describeBroker(region: string) {
  const virtualDestinations = [
    { compositeQueue: "DLQ.copied", forwardOnly: false, forwardTo: ["alerts"] },
    { compositeQueue: "DLQ.moved", forwardTo: ["alerts"] },
    { compositeQueue: "DLQ.looped", forwardOnly: false, forwardTo: ["looped"] },
  ];
  return { region, virtualDestinations };
}

async function start() {
  const { grant } = await startEnforcedAccount(network);
  const app = grant("app", { send: [">"], consume: [">"] });
  const clients = { us: await app.connect("us"), eu: await app.connect("eu") };
  for (const client of Object.values(clients)) onTestFinished(() => client.close());
  const admin = await grant("operator", { operate: true }).connectAdmin();

  async function collect(broker: "us" | "eu", queue: string, options = {}) {
    const received: SpanMqMessage[] = [];
    await clients[broker].consume(queue, (message) => void received.push(message), options);
    await clients[broker].ready();
    return received;
  }
  async function reject(queue: string) {
    const rejected: string[] = [];
    await clients.us.consume(queue, ({ text }) => {
      rejected.push(text);
      throw new UnrecoverableError("invalid");
    });
    return rejected;
  }
  const listLetters = async (queue: string) => admin.listDeadLetters({ broker: "us", queue });
  return { us: clients.us, admin, collect, reject, listLetters };
}

test.for([
  { kind: "wildcard", broker: "us", queue: "DLQ.>", options: {} },
  { kind: "selector", broker: "us", queue: "DLQ.plain", options: { selector: "a IS NULL" } },
  { kind: "exclusive", broker: "us", queue: "DLQ.plain", options: { exclusive: true } },
  { kind: "remote", broker: "eu", queue: "DLQ.plain", options: {} },
] as const)("a $kind consumer gets each dead letter within seconds", async (row) => {
  const { us, collect, reject } = await start();
  const received = await collect(row.broker, row.queue, row.options);
  await reject("plain");
  await sleep(180_000);
  for (const count of [1, 2, 3]) {
    await us.send("plain", "m");
    await sleep(5_000);
    expect(received).toHaveLength(count);
  }
});

test.for([
  { queue: "copied", kept: 1 },
  { queue: "moved", kept: 0 },
])("the composite DLQ.$queue forwards a dead letter, and keeps $kept", async ({ queue, kept }) => {
  const { us, collect, reject, listLetters } = await start();
  const alerts = await collect("us", "alerts");
  await reject(queue);
  await us.send(queue, "m");
  await sleep(5_000);
  expect(alerts).toMatchObject([{ text: "m", originalDestination: `queue://${queue}` }]);
  await sleep(180_000);
  expect([alerts.length, (await listLetters(`DLQ.${queue}`)).length]).toEqual([1, kept]);
});

test("copies a message that expires in its queue once, although its dead letter crosses a link", async () => {
  const { us, collect } = await start();
  const alerts = await collect("us", "alerts");
  const letters = await collect("eu", "DLQ.copied");
  await us.send("copied", "m", { timeToLive: 10_000 });
  await sleep(180_000);
  expect(letters).toHaveLength(1);
  expect(alerts).toMatchObject([{ brokerPath: [], deadLetterId: letters[0]?.deadLetterId }]);
});

test("copies the new dead letter of a redriven message", async () => {
  const { us, admin, collect, reject } = await start();
  const alerts = await collect("us", "alerts");
  await reject("copied");
  await us.send("copied", "m");
  await sleep(5_000);
  await admin.redrive({ broker: "us", queue: "DLQ.copied" });
  await sleep(5_000);
  expect(alerts).toHaveLength(2);
});

test("a composite that returns dead letters to their queue makes no loop", async () => {
  const { us, reject, listLetters } = await start();
  await us.send("looped", "expires", { timeToLive: 10_000 });
  await sleep(180_000);
  const rejected = await reject("looped");
  await us.send("looped", "fails");
  await sleep(180_000);
  expect(rejected.toSorted()).toEqual(["expires", "fails", "fails"]);
  expect(await listLetters("DLQ.looped")).toHaveLength(2);
  expect(await listLetters("system")).toHaveLength(2);
});

test("a dead letter that is sent again with its properties is a new message", async () => {
  const { us, collect, reject, listLetters } = await start();
  const letters = await collect("us", "DLQ.plain");
  await reject("plain");
  await us.send("plain", "first");
  await sleep(5_000);
  const { properties } = letters[0] as SpanMqMessage;
  expect(properties).toHaveProperty("dlqDeliveryFailureStack");

  await us.send("plain", "fails", { properties });
  await us.send("copied", "expires", { properties, timeToLive: 10_000 });
  await sleep(180_000);
  expect(letters.map(({ text }) => text)).toEqual(["first", "fails"]);
  const expired = await listLetters("DLQ.copied");
  expect(expired.map(({ reason, stack }) => [reason, stack])).toEqual([["expired", undefined]]);
});
