import type { SimulatedNetwork } from "../../test/support/simulator/network.ts";
import { mesh, networkOf } from "../../test/support/simulator/topologies.ts";
import { type Limit, limits, manyDestinations } from "../limits.ts";
import { requireNoProblem, simulateCounted } from "./counted-network.ts";
import { createTally, type Usage } from "./usage.ts";

type Targets = Partial<Record<"dynamodb" | "sum", Limit>>;

/** AWS calls per destination, summed over the control functions of all brokers. */
export interface ControlCalls {
  readonly what: string;
  readonly destinations: number;
  readonly callsPerDestination: Usage;
  /** The targets for this scenario and size. */
  readonly atMost?: Targets;
}

export const brokers = 5;
const [second, minute] = [1_000, 60_000];

/**
 * Counts control's AWS calls in a simulated mesh of five brokers, once for each number of
 * destinations. Every destination has a consumer at one broker.
 */
export async function countControl(
  sizes: readonly number[],
  log: (line: string) => void,
): Promise<readonly ControlCalls[]> {
  const counted: (readonly ControlCalls[])[] = [];
  for (const size of sizes) {
    log(`counting calls of control: ${size} destinations at ${brokers} brokers`);
    counted.push(await countAt(size));
  }
  return (counted[0] ?? []).flatMap((_, scenario) =>
    counted.flatMap((some) => some[scenario] ?? []),
  );
}

async function countAt(destinations: number): Promise<readonly ControlCalls[]> {
  const tally = createTally();
  const net = await simulateCounted(networkOf(mesh(brokers)), tally.count);
  const counted: ControlCalls[] = [];
  for (const { what, of, warmUpMs, play, atMost } of scenarios(destinations)) {
    if (warmUpMs) await net.run(warmUpMs);
    tally.takePer(1);
    await play(net);
    counted.push({
      what,
      destinations,
      callsPerDestination: tally.takePer(of),
      ...(atMost && { atMost }),
    });
  }
  requireNoProblem(net);
  return counted;
}

interface Scenario {
  readonly what: string;
  /** The divisor for the call count: destinations, or destinations times minutes. */
  readonly of: number;
  /** Time that passes uncounted before the scenario. */
  readonly warmUpMs?: number;
  readonly atMost?: Targets;
  play(net: SimulatedNetwork): Promise<void>;
}

const upkeepMinutes = 5;
/** After this further time, backlog checks and subscription listings have backed off fully. */
const backOffMinutes = 15;
/**
 * Covers the hourly checks, and six whole cycles of the others. A check that is due after ten
 * minutes waits for the next tick, so its cycle takes eleven.
 */
const steadyMinutes = 66;

/** The first four scenarios end before the first scheduled tick. */
function scenarios(destinations: number): readonly Scenario[] {
  return [
    {
      what: "first consumers, all at once",
      of: destinations,
      play: async (net) => {
        for (let index = 0; index < destinations / consumersPerConnection; index += 1)
          await connectOne(net, index);
        await net.run(20 * second);
      },
    },
    {
      what: "one more queue",
      of: 1,
      atMost: { sum: limits.firstConsumerCalls },
      play: (net) => consumeOne(net, "queue://one.more"),
    },
    {
      what: "one more topic",
      of: 1,
      play: (net) => consumeOne(net, "topic://one.more"),
    },
    {
      what: "a consumer of that queue at a second broker",
      of: 1,
      play: async (net) => {
        await net.connect("b").consume("queue://one.more");
        await net.run(3 * second);
      },
    },
    {
      what: "a minute of upkeep, first five",
      of: upkeepMinutes * destinations,
      play: (net) => net.run(upkeepMinutes * minute),
    },
    {
      what: "a minute of upkeep, steady",
      of: steadyMinutes * destinations,
      warmUpMs: backOffMinutes * minute,
      // With few destinations, the fixed cost of ticks and probes dominates.
      ...(destinations >= manyDestinations && { atMost: { dynamodb: limits.upkeepCalls } }),
      play: (net) => net.run(steadyMinutes * minute),
    },
    {
      what: "a redeployment and the next minute",
      of: destinations,
      play: async (net) => {
        await net.deploy("a");
        await net.run(minute);
      },
    },
  ];
}

async function consumeOne(net: SimulatedNetwork, destination: string): Promise<void> {
  await net.connect("a").consume(destination);
  await net.run(18 * second);
}

/** The consumers that each connection opens. */
function listConsumers(index: number) {
  return [
    { destination: `queue://orders.${index}` },
    { destination: `queue://refunds.${index}`, selector: "amount > 100", prefetchSize: 10 },
    { destination: `topic://prices.${index}` },
    {
      destination: `topic://audit.${index}`,
      durable: { clientID: `client-${index}`, subscriptionName: "audit" },
    },
  ];
}

const consumersPerConnection = listConsumers(0).length;

async function connectOne(net: SimulatedNetwork, index: number): Promise<void> {
  const client = net.connect("abcde"[index % brokers] ?? "");
  await client.consumeAll(listConsumers(index));
  client.pause(); // No messages are sent, so polling would only cost time.
}
