import * as fc from "fast-check";
import { expect, test } from "vitest";
import { minuteMs } from "../../../support/durations.ts";
import { runsReleaseTests } from "../../../support/release-only.ts";
import type { SimulatedClient } from "../../../support/simulator/client.ts";
import {
  findQueuedBodies,
  type SimulatedNetwork,
  simulate,
} from "../../../support/simulator/network.ts";
import { chain, networkOf, pair, ring } from "../../../support/simulator/topologies.ts";

const queue = "queue://orders";

/** A message's properties. Directly sent messages have none. */
interface Properties {
  readonly kind?: string;
  readonly size?: number;
}

/** Each selector with an independent implementation as a predicate. */
const predicates: Readonly<Record<string, (values: Properties) => boolean>> = {
  "": () => true,
  "kind = 'x'": ({ kind }) => kind === "x",
  "kind IN ('x', 'y')": ({ kind }) => kind === "x" || kind === "y",
  "kind <> 'x'": ({ kind }) => kind !== undefined && kind !== "x",
  "size > 1": ({ size }) => size !== undefined && size > 1,
  "kind IS NULL OR size = 1": ({ kind, size }) => kind === undefined || size === 1,
  "kind = 'x' AND size + 1 < 3": ({ kind, size }) => kind === "x" && size !== undefined && size < 2,
};

const connectStep = fc.record({
  do: fc.constant("come" as const),
  at: fc.constantFrom("a", "b", "c"),
  selector: fc.constantFrom(...Object.keys(predicates)),
  priority: fc.constantFrom(0, 0, 5),
});
const disconnectStep = fc.record({ do: fc.constant("leave" as const), who: fc.nat() });
const sendStep = fc.record({
  do: fc.constantFrom("send" as const, "send" as const, "send directly" as const),
  at: fc.constantFrom("a", "b", "c"),
  said: fc.record(
    { kind: fc.constantFrom("x", "y", "z"), size: fc.integer({ min: 0, max: 3 }) },
    { requiredKeys: [] },
  ),
  count: fc.integer({ min: 1, max: 5 }),
});
const waitStep = fc.record({
  do: fc.constant("wait" as const),
  seconds: fc.integer({ min: 0, max: 240 }),
});
const history = fc.array(fc.oneof(connectStep, sendStep, disconnectStep, waitStep), {
  minLength: 4,
  maxLength: 16,
});
type Step = typeof history extends fc.Arbitrary<readonly (infer S)[]> ? S : never;

interface Present {
  readonly client: SimulatedClient;
  readonly selector: string;
}

function toProperties({ kind, size }: Properties) {
  return {
    ...(kind !== undefined && { kind: { type: "string", value: kind } as const }),
    ...(size !== undefined && { size: { type: "int", value: size } as const }),
  };
}

async function runSteps(net: SimulatedNetwork, brokerIds: string, steps: readonly Step[]) {
  const sent = new Map<string, Properties>();
  const all: Present[] = [];
  const present: Present[] = [];
  for (const step of steps) {
    if (step.do === "wait") await net.run(step.seconds * 1_000);
    else if (step.do === "leave")
      await present.splice(step.who % Math.max(1, present.length), 1)[0]?.client.close();
    else if (!brokerIds.includes(step.at)) continue;
    else if (step.do === "come") {
      const consumer = { client: net.connect(step.at), selector: step.selector };
      await consumer.client.consume(queue, {
        priority: step.priority,
        ...(step.selector && { selector: step.selector }),
      });
      all.push(consumer);
      present.push(consumer);
    } else {
      const values = step.do === "send" ? step.said : {};
      const texts = Array.from({ length: step.count }, (_, index) => `m${sent.size + index}`);
      for (const text of texts) sent.set(text, values);
      if (step.do === "send") net.send(step.at, queue, texts, { properties: toProperties(values) });
      else net.sendDirect(step.at, queue, texts);
    }
  }
  return { sent, all, present };
}

test("each message is delivered once to a matching consumer, or stays queued if none is connected", async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(pair, chain(3), ring(3)),
      fc.boolean(),
      history,
      async (ways, conduitSubscriptions, steps) => {
        const destinationPolicies = [
          { destination: "queue://>", replayWhenNoConsumers: true, selectorAware: true },
        ];
        const brokerIds = ["a", "b", "c"].filter((id) => ways.includes(id)).join("");
        const brokers = Object.fromEntries(
          [...brokerIds].map((id) => [id, { queues: ["orders"], destinationPolicies }]),
        );
        const net = await simulate(
          networkOf(ways, { networkTTL: -1, conduitSubscriptions }, { brokers }),
        );
        const { sent, all, present } = await runSteps(net, brokerIds, steps);
        await net.run(30 * minuteMs);

        const received = all.flatMap(({ client, selector }) =>
          client.bodies().map((body) => ({ body, selector })),
        );
        const queued = findQueuedBodies(net, "m");
        expect([...received.map(({ body }) => body), ...queued].toSorted()).toEqual(
          [...sent.keys()].toSorted(),
        );
        const matches = (selector: string, body: string): boolean =>
          predicates[selector]?.(sent.get(body) ?? {}) ?? false;
        expect(received.filter(({ selector, body }) => !matches(selector, body))).toEqual([]);
        expect(
          queued.filter((body) => present.some(({ selector }) => matches(selector, body))),
        ).toEqual([]);
        expect(net.problems()).toEqual([]);
      },
    ),
    { numRuns: runsReleaseTests ? 15 : 5 },
  );
});
