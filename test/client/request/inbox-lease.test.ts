import { expect, it, onTestFinished } from "vitest";
import type { ConnectionContext } from "../../../client/broker/context.ts";
import { createLeaseCheck } from "../../../client/request/inbox.ts";
import { sleep, startRunningClock } from "../../support/virtual-aws/running-clock.ts";

it("checks the inbox again for a request that joined a check from before a repair", async () => {
  onTestFinished(startRunningClock(() => Number.POSITIVE_INFINITY));
  let counter = 0;
  // The broker never handles the first announcement or its repeats.
  const read = async () => (counter > 1 ? { value: { counter, inbox: true } } : undefined);
  const context = {
    config: { broker: "us" },
    stateStore: { read },
  } as unknown as ConnectionContext;
  const ensureLease = createLeaseCheck(
    context,
    { announceInbox: async () => ++counter, repeatAnnouncement() {} },
    new AbortController().signal,
    () => {},
  );
  const results = await Promise.allSettled([
    ensureLease(),
    sleep(30_000).then(ensureLease),
    sleep(40_000).then(ensureLease),
  ]);
  expect(results.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "fulfilled"]);
  expect(counter).toBe(2);
});
