import { expect, onTestFinished, test, vi } from "vitest";
import { waitForRouting } from "../../../gateway/jms/consuming/routing.ts";
import { FakeBroker } from "../../client/fake-broker.ts";

test.for([
  { error: "QueueNameNotFree", forMs: 80_000, outcome: "ready" },
  { error: "QueueNameNotFree", forMs: 160_000, outcome: "TIMEOUT" },
  { error: "Throttling", forMs: 80_000, outcome: "TIMEOUT" },
])("a subscriber that waits $forMs ms for $error ends as $outcome", async (row) => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const registry = {
    checkGrants() {},
    listBlockers: async () => (Date.now() < row.forMs ? [`which failed: ${row.error}: wait`] : []),
  };
  const request = { destination: { kind: "topic", name: "prices" }, selector: undefined } as const;
  const { signal } = new AbortController();
  const outcome = waitForRouting(new FakeBroker().context, registry as never, request, signal).then(
    () => "ready",
    ({ code }) => code,
  );
  await vi.advanceTimersByTimeAsync(row.forMs + 500);
  expect(await outcome).toBe(row.outcome);
});

test("subscribers that open together check less often", async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const listBlockers = vi.fn(async () => (Date.now() < 10_000 ? ["control"] : []));
  const registry = { checkGrants() {}, listBlockers } as never;
  const request = { destination: { kind: "topic", name: "prices" }, selector: undefined } as const;
  const { context } = new FakeBroker();
  const waits = Array.from({ length: 1_000 }, () =>
    waitForRouting(context, registry, request, new AbortController().signal).then(() => Date.now()),
  );
  await vi.advanceTimersByTimeAsync(13_000);

  expect((await Promise.all(waits))[0]).toBeLessThan(10_500);
  expect(listBlockers.mock.calls.length).toBeLessThan(12_000);
});

test("a subscriber that is soon ready does not wait for a slow check", async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const listBlockers = async () => (Date.now() < 120 ? ["control"] : []);
  const registry = { checkGrants() {}, listBlockers } as never;
  const request = { destination: { kind: "topic", name: "a.>" }, selector: undefined } as const;
  const { signal } = new AbortController();
  const openedAt = waitForRouting(new FakeBroker().context, registry, request, signal).then(() =>
    Date.now(),
  );
  await vi.advanceTimersByTimeAsync(500);

  expect(await openedAt).toBeLessThan(200);
});
