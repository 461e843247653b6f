import * as fc from "fast-check";
import { expect, test } from "vitest";
import { minuteMs } from "../../support/durations.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import type { SimulatedClient } from "../../support/simulator/client.ts";
import {
  findQueuedBodies,
  type SimulatedNetwork,
  simulate,
} from "../../support/simulator/network.ts";
import { chain, networkOf, pair, ring } from "../../support/simulator/topologies.ts";

const queues = ["queue://orders.a", "queue://orders.b"] as const;

const connectStep = fc.record({
  do: fc.constant("come" as const),
  at: fc.constantFrom("a", "b", "c"),
  destination: fc.constantFrom(...queues, "queue://orders.>", "queue://orders.a,orders.b"),
  options: fc.record(
    { priority: fc.constantFrom(0, 5), prefetchSize: fc.constantFrom(1, 5) },
    { requiredKeys: [] },
  ),
});
const disconnectStep = fc.record({
  do: fc.constantFrom("close" as const, "fall silent" as const, "pause" as const),
  who: fc.nat(),
});
const sendStep = fc.record({
  do: fc.constantFrom("send" as const, "send directly" as const),
  at: fc.constantFrom("a", "b", "c"),
  destination: fc.constantFrom(...queues),
  count: fc.integer({ min: 1, max: 12 }),
});
const waitStep = fc.record({
  do: fc.constant("wait" as const),
  seconds: fc.integer({ min: 0, max: 240 }),
});
const history = fc.array(fc.oneof(connectStep, sendStep, disconnectStep, waitStep), {
  minLength: 4,
  maxLength: 14,
});

type Step =
  fc.Arbitrary<unknown> extends never
    ? never
    : typeof history extends fc.Arbitrary<readonly (infer S)[]>
      ? S
      : never;

async function runSteps(
  net: SimulatedNetwork,
  steps: readonly Step[],
): Promise<{ readonly sent: string[]; readonly clients: SimulatedClient[] }> {
  const sent: string[] = [];
  const clients: SimulatedClient[] = [];
  for (const step of steps) {
    if (step.do === "come") {
      const client = net.connect(step.at);
      await client.consume(step.destination, step.options);
      clients.push(client);
    } else if (step.do === "wait") {
      await net.run(step.seconds * 1_000);
    } else if ("who" in step) {
      const client = clients[step.who % Math.max(1, clients.length)];
      if (step.do === "close") await client?.close();
      else if (step.do === "pause") client?.pause();
      else client?.goSilent();
    } else {
      const bodies = Array.from({ length: step.count }, (_, n) => `m${sent.length + n}`);
      sent.push(...bodies);
      if (step.do === "send") net.send(step.at, step.destination, bodies);
      else net.sendDirect(step.at, step.destination, bodies);
    }
  }
  return { sent, clients };
}

test("no message is lost or duplicated as consumers connect and disconnect", async () => {
  const input = (ways: string, conduitSubscriptions: boolean) =>
    networkOf(
      ways,
      { networkTTL: 3, conduitSubscriptions },
      {
        brokers: Object.fromEntries(
          ["a", "b", "c"].map((id) => [id, { queues: ["orders.a", "orders.b"] }]),
        ),
      },
    );
  await fc.assert(
    fc.property(
      fc.constantFrom(`${pair}, b <-> c`, chain(3), ring(3)),
      fc.boolean(),
      history,
      async (ways, conduit, steps) => {
        const net = await simulate(input(ways, conduit));
        const { sent, clients } = await runSteps(net, steps);
        await net.run(30 * minuteMs);
        const received = clients.flatMap((client) => client.bodies());
        expect([...received, ...findQueuedBodies(net, "m")].toSorted()).toEqual(sent.toSorted());
        expect(net.problems()).toEqual([]);
      },
    ),
    { numRuns: runsReleaseTests ? 15 : 5 },
  );
});
