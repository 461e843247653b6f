import { expect, test, vi } from "vitest";
import { processControlBatch } from "../../../../core/broker/control/batch.ts";
import { connectionId } from "../../../../core/ids.ts";
import {
  createControlHarness,
  declareDestination,
  withApprovals,
} from "../../../support/control-harness.ts";

const elements = ["a", "b", "c", "d", "e"];
const queue = `queue://${elements.join(".")}`;

/** The numbers from 1 to 31 give different wildcards, which all match the queue. */
function toWildcard(number: number): string {
  return `queue://${elements.map((element, bit) => ((number >> bit) & 1 ? "*" : element)).join(".")}`;
}

/** Prepares one batch with the reports of three connections, with ten wildcards each. */
async function start(destinationOfFirst?: string) {
  const world = await createControlHarness({});
  const { ports, stateStore } = world;
  await declareDestination(stateStore, queue);
  const records = await Promise.all(
    [0, 1, 2].map(async (number) => {
      const consumers = Array.from({ length: 10 }, (_, index) => ({
        id: `c${index}`,
        destination: (number === 0 && destinationOfFirst) || toWildcard(10 * number + index + 1),
        priority: 0,
      }));
      const state = {
        connection: connectionId(`n${number}`),
        counter: 1,
        consumers,
        closed: false,
      };
      const event = await withApprovals(stateStore, { event: "connection", state }, 0);
      return { ref: `r${number}`, event, sentAt: 0 };
    }),
  );
  const run = async () =>
    (await processControlBatch(ports, records, 0)).map(({ verdict }) => verdict);
  return { ...world, run };
}

test("the wildcards of a batch share their listings, and the runs of their matches", async () => {
  const { stateStore, run } = await start();
  const list = vi.spyOn(stateStore, "list");
  const write = vi.spyOn(stateStore, "write");

  expect(await run()).toEqual(["applied", "applied", "applied"]);

  expect((await stateStore.read("view", "", queue))?.value.candidates).toHaveLength(30);
  expect(list.mock.calls.filter(([kind]) => kind === "destination").length).toBeLessThan(10);
  const leases = write.mock.calls.filter(
    ([kind, , id, value]) => kind === "lease" && id === queue && value,
  );
  expect(leases.length).toBeLessThan(10);
});

test("a wildcard that fails holds up only its own connection", async () => {
  const { stateStore, run } = await start();
  const { write } = stateStore;
  vi.spyOn(stateStore, "write").mockImplementation((...args) =>
    args[0] === "lease" && args[2] === toWildcard(15)
      ? Promise.reject(new Error("throttled"))
      : write(...args),
  );

  expect(await run()).toEqual(["applied", "retry", "applied"]);
});

test("an invocation that runs out of time leaves the other wildcards to the retry", async () => {
  const { ports, stateStore, run } = await start();
  Object.assign(ports, { clock: () => ports.handlerTimeoutMs });

  expect(await run()).toEqual(["retry", "retry", "retry"]);
  expect((await stateStore.read("connection", "", "n0"))?.value.unjudged).toHaveLength(9);
});

test("an earlier event without wildcards does not wait for those of its batch", async () => {
  const { stateStore, run } = await start(queue);
  const write = vi.spyOn(stateStore, "write");

  await run();

  expect(write.mock.calls.find(([kind]) => kind === "lease")?.[2]).toBe(queue);
});
