import { expect, test } from "vitest";
import type { SpanMqMessage } from "../../../client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { twoRegions, useNetwork } from "../test-network.ts";

/** The reorder fault is left out, because it cannot fire with a single message. */
const { connectTo } = useNetwork(twoRegions(), ["throttling"]);

test("dead-letters an expired message without running the handler", async () => {
  const eu = await connectTo("eu");
  const id = await eu.send("jobs", "too late", { timeToLive: 1_000 });
  const expiredAt = Date.now() + 1_500;
  await eventually(() => Date.now() > expiredAt).toBe(true);

  const handled: string[] = [];
  await eu.consume("queue://jobs", ({ text }: SpanMqMessage) => handled.push(text ?? ""));
  const deadLetters: SpanMqMessage[] = [];
  await eu.consume("queue://ActiveMQ.DLQ", (message) => deadLetters.push(message));

  await eventually(() => deadLetters.map(({ text }) => text)).toEqual(["too late"]);
  expect(deadLetters[0]).toMatchObject({ id, destination: "queue://ActiveMQ.DLQ", expiration: 0 });
  expect(handled).toEqual([]);
});
