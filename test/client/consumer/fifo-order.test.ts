import { expect, test, vi } from "vitest";
import { FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();

test("a FIFO consumer that cannot read the queue's routes gets a private queue, and reports it", async () => {
  const broker = new FakeBroker();
  const cause = new Error("throttled");
  vi.spyOn(broker.context.stateStore, "read").mockImplementation(async (kind) => {
    if (kind === "view") throw cause;
    return undefined;
  });
  await broker.connection.consume("queue://a.fifo", () => {});
  expect(broker.events).toMatchObject([{ state: { consumers: [{ prefetchSize: 1_000 }] } }]);
  expect(broker.problems).toMatchObject([{ code: "STORE_UNAVAILABLE", cause }]);
});
