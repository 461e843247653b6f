import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { runsReleaseTests } from "../../../support/release-only.ts";
import type { SimulatedClient } from "../../../support/simulator/client.ts";
import { bodies, type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { someConnector } from "../../config/arbitraries.ts";

type Connectors = NonNullable<NetworkInput["brokers"][string]["networkConnectors"]>;
const destinations = ["queue://orders.new", "queue://other", "topic://prices"] as const;

const step = fc.oneof(
  fc.record({
    does: fc.constant("consume" as const),
    at: fc.constantFrom("a", "b"),
    destination: fc.constantFrom(...destinations),
    priority: fc.integer({ min: 0, max: 1 }),
    isDurable: fc.boolean(),
  }),
  fc.record({ does: fc.constant("close" as const), which: fc.nat() }),
  fc.record({
    does: fc.constant("send" as const),
    at: fc.constantFrom("a", "b"),
    destination: fc.constantFrom(...destinations),
  }),
  fc.record({
    does: fc.constant("command" as const),
    at: fc.constantFrom("a", "b"),
    run: fc.constantFrom("start", "stop"),
  }),
);
type Step = typeof step extends fc.Arbitrary<infer S> ? S : never;

function createPair(here: Connectors, there: Connectors): NetworkInput {
  return {
    network: "test",
    brokers: {
      a: { region: "eu-west-1", networkConnectors: here },
      b: { region: "eu-west-1", networkConnectors: there },
    },
  };
}

async function applyStep(
  net: SimulatedNetwork,
  clients: SimulatedClient[],
  action: Step,
  index: number,
): Promise<void> {
  switch (action.does) {
    case "consume": {
      const client = net.connect(action.at);
      clients.push(client);
      const durable = action.isDurable &&
        action.destination.startsWith("topic") && {
          clientID: `client-${index}`,
          subscriptionName: "s",
        };
      await client.consume(action.destination, {
        priority: action.priority,
        ...(durable && { durable }),
      });
      return;
    }
    case "close":
      await clients[action.which % Math.max(1, clients.length)]?.close();
      return;
    case "send":
      return net.send(action.at, action.destination, bodies(`m${index}`, 6));
    case "command":
      return net.command(action.at, "link", action.run);
    default:
      return action satisfies never;
  }
}

/** Runs the steps and returns deliveries, forward counts, and the remaining demand and messages. */
async function runHistory(input: NetworkInput, history: readonly Step[]) {
  const net = await simulate(input);
  const clients: SimulatedClient[] = [];
  for (const [index, action] of history.entries()) {
    await applyStep(net, clients, action, index);
    await net.run(100_000);
  }
  const left = destinations.flatMap((key) =>
    ["a", "b"].map(async (at) => [await net.linkCandidates(at, key), net.depth(at, key)]),
  );
  return {
    received: clients.map((client) => client.bodies()),
    crossed: [net.crossings("a", "b"), net.crossings("b", "a")],
    left: await Promise.all(left),
    problems: net.problems(),
  };
}

test("DUP-2 a duplex connector behaves like two one-way connectors for any settings and history", async () => {
  await fc.assert(
    fc.property(
      someConnector,
      fc.array(step, { minLength: 2, maxLength: 8 }),
      async (settings, history) => {
        const connector = { ...settings, name: "link" } as Omit<Connectors[number], "to">;
        const duplex = await runHistory(
          createPair([{ ...connector, to: "b", duplex: true }], []),
          history,
        );
        expect(duplex).toEqual(
          await runHistory(
            createPair([{ ...connector, to: "b" }], [{ ...connector, to: "a" }]),
            history,
          ),
        );
        expect(duplex.problems).toEqual([]);
      },
    ),
    { numRuns: runsReleaseTests ? 25 : 8 },
  );
});
