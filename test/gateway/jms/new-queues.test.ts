import { expect, test } from "vitest";
import { toDestination } from "../../../core/destination/destination.ts";
import { NewQueues } from "../../../gateway/jms/new-queues.ts";
import { advance, FakeBroker, useFakeClock } from "../../client/fake-broker.ts";

useFakeClock();

function start(read: () => Promise<unknown>) {
  const { context, events } = new FakeBroker();
  const config = { ...context.config, queues: ["declared"], autoCreateDestinations: ["queue://>"] };
  return { events, queues: new NewQueues({ ...context, config, stateStore: { read } } as never) };
}

const viewFrom = (time: number) => async () => (Date.now() >= time ? { value: {} } : undefined);

test.for([
  ["exists", viewFrom(0), 0, 0],
  ["appears", viewFrom(1_000), 1_000, 1],
  ["never appears", viewFrom(Infinity), 5_000, 1],
  ["cannot be read", () => Promise.reject(new Error("denied")), 0, 0],
  ["gets no answer", () => new Promise(() => {}), 5_000, 0],
] as const)("waits once for a queue that %s", async ([, read, waitMs, eventCount]) => {
  const { queues, events } = start(read);
  const queue = toDestination("orders");
  const waits = [1, 2].map(() => queues.prepare(queue)?.then(() => Date.now()));
  await advance(10_000);
  expect(await Promise.all(waits)).toEqual([waitMs, waitMs]);
  expect(events).toEqual(
    Array(eventCount).fill({ event: "create", destination: "queue://orders" }),
  );
  expect(queues.prepare(queue)).toBeUndefined();
});

test.for(["declared", "orders.*", "a.fifo", "topic://prices"])("does not wait for %s", (name) => {
  expect(start(viewFrom(Infinity)).queues.prepare(toDestination(name))).toBeUndefined();
});
