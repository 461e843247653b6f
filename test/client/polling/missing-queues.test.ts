import { QueueDoesNotExist } from "@aws-sdk/client-sqs";
import { expect, test, vi } from "vitest";
import { createReceiver } from "../../../client/polling/receiver.ts";
import { advance, useFakeClock } from "../fake-broker.ts";

useFakeClock();

test.for([
  [10, 200],
  [400, 1_000],
] as const)(
  "%i consumers without a queue poll about %i times in 10 seconds",
  async ([count, polls]) => {
    const missing = new QueueDoesNotExist({ message: "no queue", $metadata: {} });
    const send = vi.fn(() => Promise.reject(missing));
    const options = { receiveSqs: { send } as never, url: "queue", onProblem() {}, onMissing() {} };
    const endsAt = Date.now() + 10_000;
    async function poll(): Promise<void> {
      const receive = createReceiver({ ...options, signal: new AbortController().signal });
      while (Date.now() < endsAt) await receive({ maxMessages: 1 });
    }

    await Promise.all([...Array.from({ length: count }, poll), advance(15_000)]);

    expect(send.mock.calls.length).toBeGreaterThanOrEqual(polls);
    expect(send.mock.calls.length).toBeLessThan(1.6 * polls);
  },
);

test("wildcards without a match do not slow the polls of a new consumer", async () => {
  const missing = new QueueDoesNotExist({ message: "no queue", $metadata: {} });
  const send = vi.fn(() => Promise.reject(missing));
  const { signal } = new AbortController();
  const options = { receiveSqs: { send } as never, url: "queue", onProblem() {}, onMissing() {} };
  const endsAt = Date.now() + 45_000;
  async function pollUnmatched(): Promise<void> {
    const receive = createReceiver({ ...options, signal, isUnneeded: async () => true });
    while (Date.now() < endsAt) await receive({ maxMessages: 1 });
  }
  const unmatched = Array.from({ length: 200 }, pollUnmatched);
  await advance(40_000);

  const startedAt = Date.now();
  const pausedMs = createReceiver({ ...options, signal })({ maxMessages: 1 }).then(
    () => Date.now() - startedAt,
  );
  await Promise.all([...unmatched, advance(10_000)]);

  expect(await pausedMs).toBe(500);
});
