import { expect } from "vitest";
import { waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import {
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
  upgradeBrokers,
} from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const minuteMs = 60_000;

/** These make the broker record large enough to get a summary. */
const destinationPolicies = Array.from({ length: 30 }, (_, index) => ({
  destination: `queue://unused.${index}`,
}));

/** Leaves cancellations of messages in SQS and in the table, and a broker record's summary. */
export const cancellationScenario: Scenario = {
  name: "cancellation",
  claim: "a message that an application cancelled never arrives",
  configuration: configurePair({ queues: ["reminders"], destinationPolicies }, {}),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  // A summary starts only after the longest invocation of an earlier version has ended.
  network.advanceClock(20 * minuteMs);
  await network.tick();
  const producer = await network.connect("us");
  const schedule = (text: string, minutes: number) =>
    producer.send("reminders", text, { delayMs: minutes * minuteMs });
  await schedule("kept", 40);
  const cancelled = [await schedule("in SQS", 5), await schedule("in the table", 40)];
  await network.runFor(2);
  cancelled.push(await schedule("just sent", 40));
  for (const id of cancelled) await producer.cancelScheduled("reminders", id);
  return {};
}

async function finish(network: SteppedNetwork): Promise<void> {
  await upgradeBrokers(network);
  for (const minutes of [35, 7]) {
    network.advanceClock(minutes * minuteMs);
    await network.tick();
  }
  const { inbox } = await startConsumers(network, "eu", ["reminders"]);
  await network.runFor(4);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  expect(listTexts(inbox)).toEqual({ reminders: ["kept"] });
}
