import { expect, test, vi } from "vitest";
import { createViewCache } from "../../../../aws/memory/view-cache.ts";
import { drainQueue } from "../../../../core/broker/dispatch/drain/drain.ts";
import type { DrainRequest } from "../../../../core/model/events.ts";
import { minuteMs } from "../../../support/durations.ts";
import { createSeededRandom } from "../../../support/hostile/random.ts";
import { keepInCiIf } from "../../../support/release-only.ts";
import { seed } from "../../../support/seed.ts";
import { runUnlessCrashed } from "../../../support/simulator/disturbance.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { type FaultSchedule, wrapDispatchPorts } from "../../../support/simulator/port-faults.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const queue = "queue://orders";
const backlog = bodies("m", 600);

interface Faults {
  /** Applies to every drain but the first. */
  readonly schedule?: FaultSchedule;
  readonly countInvocations?: () => number;
  readonly countSaturationEvents?: () => number;
}

/** Holds the backlog at `a`, and connects a consumer at `b` without letting time pass. */
async function createBacklog(settings: object = {}) {
  const network = networkOf("a -> b", {}, { brokers: { a: settings } });
  const net = await simulate(network, { maxStepsAtOnce: 2 * backlog.length });
  net.send("a", queue, backlog);
  await net.run();
  const consumer = net.connect("b");
  await consumer.consume(queue);
  return { net, consumer };
}

/**
 * Runs the drains of `a` side by side, where the simulator would run each to its end. A batch takes
 * a second, and an invocation three. A drain needs 6,000 messages to saturate, so the test reports
 * that in its place.
 */
async function runOverlappingDrains(net: SimulatedNetwork, seconds: number, faults: Faults = {}) {
  const { schedule = () => ({}), countInvocations, countSaturationEvents } = faults;
  const { ports, dispatch, stateStore, config } = net.broker("a");
  const invocations: Promise<unknown>[] = [];
  const waiting: (() => void)[] = [];
  let mostAtOnce = 0;

  async function invoke(request: DrainRequest): Promise<void> {
    const isFirst = request.rate === undefined;
    const { queue, drainId } = request;
    const event = { event: "drain-saturated", queue, drainId, rate: 250 } as const;
    let unsentEvents = isFirst ? 1 : (countSaturationEvents?.() ?? 1);
    const remove: typeof dispatch.backlogReader.remove = async (from, records) => {
      if (records.length > 0 && unsentEvents-- > 0)
        await ports.events.send([{ to: config.broker, event }]);
      await new Promise<void>((resolve) => waiting.push(resolve));
      await dispatch.backlogReader.remove(from, records);
    };
    const views = createViewCache(stateStore, net.now, 0);
    const slowPorts = { ...dispatch, views, backlogReader: { ...dispatch.backlogReader, remove } };
    const faultyPorts = isFirst ? slowPorts : wrapDispatchPorts(slowPorts, schedule);
    const endsAt = net.now() + 3_000;
    await drainQueue(faultyPorts, { ...request, rate: 250 }, net.now, () => net.now() < endsAt);
  }

  const start = vi.spyOn(ports.drains, "start").mockImplementation(async (request) => {
    const count = invocations.length < 2 ? 1 : (countInvocations?.() ?? 1);
    for (let index = 0; index < count; index += 1)
      invocations.push(runUnlessCrashed(() => invoke(request)));
  });

  async function runSecond(): Promise<void> {
    for (let step = 0; step < 4; step += 1) {
      await net.run(250);
      await new Promise(setImmediate);
    }
    mostAtOnce = Math.max(mostAtOnce, waiting.length);
    for (const resume of waiting.splice(0)) resume();
    await new Promise(setImmediate);
  }
  for (let second = 0; second < seconds; second += 1) await runSecond();

  return {
    mostAtOnce,
    started: invocations.length,
    /** Lets the running drains end, and leaves later ones to the simulator. */
    finish: async (): Promise<void> => {
      start.mockRestore();
      while (waiting.length > 0) await runSecond();
      await Promise.all(invocations);
    },
  };
}

function expectDeliveredOnce(net: SimulatedNetwork, received: readonly string[]): void {
  expect(received.toSorted()).toEqual(backlog.toSorted());
  expect([net.depth("a", queue), net.depth("b", queue)]).toEqual([0, 0]);
  expect([...net.deadLetters("a"), ...net.deadLetters("b"), ...net.problems()]).toEqual([]);
}

test("parallel drains are replaced until the backlog has moved", async () => {
  const { net, consumer } = await createBacklog();
  const drains = await runOverlappingDrains(net, 12);
  expect(drains.mostAtOnce).toBe(5);
  expect(drains.started).toBeGreaterThan(7);
  expectDeliveredOnce(net, consumer.bodies());
  await drains.finish();
});

test.for([0, 1, 2, 3])(
  "crashes, and lost or repeated invocations and events, lose and repeat no message (run %d)",
  async (run, { skip }) => {
    keepInCiIf(run === 0, skip);
    const random = createSeededRandom(seed + run);
    const { net, consumer } = await createBacklog();
    const drains = await runOverlappingDrains(net, 12, {
      schedule: () => (random("crash") < 0.1 ? { before: "crash" } : {}),
      countInvocations: () => Math.floor(3 * random("invocation")),
      countSaturationEvents: () => Math.floor(3 * random("event")),
    });
    expect(drains.started).toBeGreaterThan(1);
    await drains.finish();
    await net.run(10 * minuteMs);
    expectDeliveredOnce(net, consumer.bodies());
  },
);

test("the backlog waits for the next consumer if its consumer leaves mid-drain", async () => {
  const { net, consumer } = await createBacklog();
  const drains = await runOverlappingDrains(net, 1);
  expect(drains.mostAtOnce).toBeGreaterThan(1);
  await consumer.close();
  await drains.finish();
  await net.run();
  expect(net.depth("a", queue)).toBeGreaterThan(0);

  const next = net.connect("b");
  await next.consume(queue);
  await net.run(minuteMs);
  expectDeliveredOnce(net, [...consumer.bodies(), ...next.bodies()]);
});

test("parallel drains share a rate limit", async () => {
  const destinationPolicies = [{ destination: queue, rateLimit: 205, rateDuration: minuteMs }];
  const { net, consumer } = await createBacklog({ destinationPolicies });
  const drains = await runOverlappingDrains(net, 12);
  await drains.finish();
  expect(drains.mostAtOnce).toBeGreaterThan(1);
  expect(consumer.bodies()).toHaveLength(205);
  await net.run();
  expectDeliveredOnce(net, consumer.bodies());
});

test("half an hour of throttling at the receiver's audit table causes no dead letters", async () => {
  const { net, consumer } = await createBacklog();
  const claim = vi
    .spyOn(net.broker("b").dispatch.audit, "claim")
    .mockImplementation(async (claims) =>
      claims.map(() => ({ answer: "unknown", why: "throttled" })),
    );
  const drains = await runOverlappingDrains(net, 12);
  await drains.finish();
  await net.run(30 * minuteMs);
  expect(consumer.bodies()).toEqual([]);
  claim.mockRestore();
  await net.run();
  expectDeliveredOnce(net, consumer.bodies());
});
