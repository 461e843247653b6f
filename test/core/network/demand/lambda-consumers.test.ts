import { expect, test, vi } from "vitest";
import { pauseRows } from "../../../../core/broker/state/rows.ts";
import { simulate } from "../../../support/simulator/network.ts";
import { networkOf, pair } from "../../../support/simulator/topologies.ts";

const jobs = "queue://jobs";

test("an event source mapping attracts messages until it is disabled", async () => {
  const { network, setMappings } = await start();
  network.send("a", jobs, ["first"]);
  await setMappings("enabled");
  await setMappings();
  network.send("a", jobs, ["second"]);
  await network.run();
  expect(network.peekQueue("b", jobs)).toMatchObject([{ body: "first" }]);
  expect(network.peekQueue("a", jobs)).toMatchObject([{ body: "second" }]);
  expect(await network.broker("b").stateStore.list("discovered", "")).toEqual([]);
});

test("a declared function is not counted twice", async () => {
  const { setMappings } = await start([{ destination: jobs }]);
  expect(await setMappings("enabled")).toBe(1);
  expect(await setMappings("enabled", "enabled")).toBe(2);
});

test("a mapping keeps its previous state while Lambda updates it", async () => {
  const { setMappings } = await start();
  expect(await setMappings("updating")).toBe(0);
  expect(await setMappings("enabled")).toBe(1);
  expect(await setMappings("updating")).toBe(1);
});

test("a mapping that a pause has disabled keeps its demand until the pause ends", async () => {
  const { network, setMappings } = await start();
  const rows = pauseRows(network.broker("b").stateStore);
  await setMappings("enabled");
  const revision = await rows.write(jobs, { pausedAt: 0, eventSources: [] }, undefined);
  expect(await setMappings()).toBe(1);
  await rows.delete(jobs, { revision });
  expect(await setMappings()).toBe(0);
});

test("a failed listing keeps the known consumers", async () => {
  const { network, setMappings } = await start();
  await setMappings("enabled");
  vi.spyOn(network.broker("b").ports.mappings, "list").mockResolvedValue(undefined);
  expect(await setMappings()).toBe(1);
});

test("the next tick finishes an interrupted discovery", async () => {
  const { network, setMappings } = await start();
  const { events } = network.broker("b").ports;
  vi.spyOn(events, "send")
    .mockResolvedValueOnce({ dropped: 0 })
    .mockRejectedValueOnce(new Error("throttled"));
  await expect(setMappings("enabled")).rejects.toThrow("throttled");
  expect(await setMappings("enabled")).toBe(1);
});

test.for([true, false])(
  "a backlog beside a function is forwarded only with countsFailures (%s)",
  async (countsFailures) => {
    const configure = (a: object) =>
      networkOf(pair, {}, { brokers: { a: { queues: ["jobs"], ...a } } });
    const network = await simulate(configure({}));
    network.send("a", jobs, ["m"]);
    await network.run();
    await network.redeploy(
      "a",
      configure({ consumers: [{ destination: jobs, priority: -10, countsFailures }] }),
    );
    await network.run();
    const remote = await network.startConsumer("b", jobs);
    await network.run(300_000);
    expect(remote.bodies()).toEqual(countsFailures ? ["m"] : []);
  },
);

async function start(consumers: { destination: string }[] = []) {
  const network = await simulate(
    networkOf(pair, {}, { brokers: { b: { queues: ["jobs"], consumers } } }),
  );
  const { where, stateStore } = network.broker("b");
  const queueArn = where.own.destinationArn({ kind: "queue", name: "jobs" });

  /** Replaces the mappings in b, and returns how many consumers b then routes to. */
  async function setMappings(...states: ("enabled" | "updating")[]): Promise<number> {
    const { mappings } = network.cloud;
    mappings.splice(0, mappings.length, ...states.map((state) => ({ queueArn, state })));
    await network.run();
    return (await stateStore.read("view", "", jobs))?.value.candidates[0]?.weight ?? 0;
  }
  return { network, setMappings };
}
