import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ackTypes } from "../../../../gateway/openwire/codec/commands.ts";
import { AckWatch } from "../../../../gateway/openwire/session/ack-watch.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const manyBytes = 32 * 2 ** 20;

function start(subscriptionName?: string) {
  const [stopHolding, onProblem] = [vi.fn(), vi.fn()];
  const connection = { clientID: "shop", broker: { context: { onProblem } } };
  const info = { destination: { type: "topic", name: "prices" }, subscriptionName };
  const watch = new AckWatch(connection as never, info as never, stopHolding);
  return { watch, stopHolding, onProblem };
}

test("warns once about a durable subscriber that holds much, and keeps its messages", () => {
  const { watch, stopHolding, onProblem } = start("audit");
  for (let round = 0; round < 2; round++) {
    watch.add(manyBytes);
    vi.advanceTimersByTime(60_000);
    watch.remove(manyBytes);
  }
  expect(onProblem).toHaveBeenCalledOnce();
  expect(onProblem.mock.calls[0]?.[0].message).toMatch(/shop to prices.*durableTopicPrefetch=2/);
  expect(stopHolding).not.toHaveBeenCalled();
});

test("does not warn about a durable subscriber that acknowledges, or holds little", () => {
  const { watch, onProblem } = start("audit");
  watch.add(1);
  vi.advanceTimersByTime(600_000);
  watch.add(manyBytes);
  for (const bytes of [1, manyBytes]) {
    vi.advanceTimersByTime(59_000);
    watch.remove(bytes);
  }
  vi.advanceTimersByTime(600_000);
  expect(onProblem).not.toHaveBeenCalled();
});

test.for([
  [500, 1_000],
  [1, 60_000],
] as const)(
  "after an acknowledgement of %i messages, waits %i ms for an ordinary subscriber",
  ([messageCount, delayMs]) => {
    const { watch, stopHolding } = start();
    watch.add(manyBytes);
    watch.noteAck({ ackType: ackTypes.standard, messageCount } as never);
    vi.advanceTimersByTime(delayMs - 1);
    expect(stopHolding).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1);
    expect(stopHolding).toHaveBeenCalledOnce();
  },
);
