import { expect, test } from "vitest";
import { ConsumerRegistry } from "../../../client/consumer/registry.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { advance, FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();

test("repeats an announcement under its number while it waits for control", async () => {
  const { context, events } = new FakeBroker();
  const stopping = new AbortController();
  const registry = new ConsumerRegistry(context, stopping.signal);
  await registry.addExternal(toDestination("jobs"), {});
  const waiting = registry.waitUntilProcessed(stopping.signal).catch(() => {});
  await advance(40_000);
  stopping.abort();
  await advance(1_000);
  await waiting;

  // With a new number each time, a wait would never catch up with a control function that lags.
  expect(events).toMatchObject([1, 1, 1].map((counter) => ({ state: { counter } })));
});
