import { expect } from "vitest";
import { waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import {
  expectOriginalIds,
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
  upgradeBrokers,
} from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const minuteMs = 60_000;
/** A row holds 100,000 characters of a message. */
const longText = "two rows ".repeat(11_200);
const sendOnce = { deduplicationId: "order-17" };

/** Leaves scheduled messages in the table and in SQS, and the claim of a `deduplicationId`. */
export const scheduledScenario: Scenario = {
  name: "scheduled",
  claim: "scheduled messages arrive when due, and a repeated deduplicationId is dropped",
  configuration: configurePair({ queues: ["reminders"] }),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  const producer = await network.connect("us");
  const schedule = (text: string, minutes: number) =>
    producer.send("reminders", text, { delayMs: minutes * minuteMs });
  const ids = {
    "sent once": await producer.send("reminders", "sent once", sendOnce),
    "in SQS": await schedule("in SQS", 5),
    "in the table": await schedule("in the table", 40),
    long: await schedule(longText, 41),
    cancelled: await schedule("cancelled", 40),
  };
  await network.runFor(2);
  const admin = await network.connectAdmin("us");
  await admin.cancelScheduled({ ids: [ids.cancelled] });
  return ids;
}

async function finish(network: SteppedNetwork, ids: SentIds): Promise<void> {
  await upgradeBrokers(network);
  const admin = await network.connectAdmin("us");
  const { items } = await admin.listScheduled();
  expect(items.map(({ id }) => id)).toEqual([ids["in the table"], ids.long]);
  const producer = await network.connect("us");
  expect(await producer.send("reminders", "repeated", sendOnce)).toBe(ids["sent once"]);

  expect(await consumeAfter(network, 0, ids)).toEqual(["sent once"]);
  expect(await consumeAfter(network, 35, ids)).toEqual(["in SQS"]);
  expect(await consumeAfter(network, 7, { ...ids, [longText]: String(ids.long) })).toEqual([
    "in the table",
    longText,
  ]);
  expect(await waitForEmptyQueues(network)).toEqual([]);
}

/** Lets time pass, and returns the texts that a new consumer at the other broker receives. */
async function consumeAfter(
  network: SteppedNetwork,
  minutes: number,
  ids: SentIds,
): Promise<string[] | undefined> {
  network.advanceClock(minutes * minuteMs);
  await network.tick();
  const { inbox, close } = await startConsumers(network, "eu", ["reminders"]);
  await network.runFor(4);
  expect(await waitForEmptyQueues(network, /sys-ingress/)).toEqual([]);
  await close();
  expectOriginalIds(Object.values(inbox).flat(), ids);
  return listTexts(inbox).reminders;
}
