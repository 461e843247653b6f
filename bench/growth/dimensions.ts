import type { SimulatedNetwork } from "../../test/support/simulator/network.ts";
import { bodies } from "../../test/support/simulator/network.ts";

/** One thing that the benchmark multiplies, in an otherwise idle mesh. */
export interface Dimension {
  readonly name: string;
  /** The smaller of the two sizes. */
  readonly size: number;
  /** @default two brokers */
  countBrokers?(size: number): number;
  /** @default the size */
  countWork?(size: number): number;
  populate?(net: SimulatedNetwork, size: number): Promise<void>;
  /** Throws unless the measured minutes included the work. */
  verify?(net: SimulatedNetwork): void;
}

export const minuteMs = 60_000;

/** Each broker probes each of its links, so the work of a mesh is its number of links. */
export const meshBrokers: Dimension = {
  name: "brokers",
  size: 2,
  countBrokers: (size) => size,
  countWork: (size) => size * (size - 1),
};

export const dimensions: readonly Dimension[] = [
  meshBrokers,
  {
    name: "destinations",
    size: 100,
    populate: (net, size) =>
      connect(net, 10, size, (index) => ({
        destination: `${index % 2 === 0 ? "queue" : "topic"}://orders.${index}`,
      })),
  },
  {
    name: "connections",
    size: 50,
    populate: (net, size) => connect(net, size, size, () => ({ destination: "queue://orders" })),
  },
  {
    name: "subscriptions",
    size: 50,
    populate: (net, size) =>
      connect(net, 10, size, (index, clientID) => ({
        destination: "topic://prices",
        durable: { clientID, subscriptionName: `prices-${index}` },
      })),
  },
  {
    name: "scheduled messages",
    size: 200,
    populate: schedule,
    verify: (net) => requireScheduled(net, 0),
  },
];

type Consumer = Parameters<ReturnType<SimulatedNetwork["connect"]>["consumeAll"]>[0][number];

/** Spreads the consumers evenly over connections to one broker. */
async function connect(
  net: SimulatedNetwork,
  connections: number,
  consumers: number,
  describe: (index: number, clientID: string) => Consumer,
): Promise<void> {
  const length = consumers / connections;
  for (let connection = 0; connection < connections; connection += 1) {
    const client = net.connect("a");
    await client.consumeAll(
      Array.from({ length }, (_, index) =>
        describe(connection * length + index, `client-${connection}`),
      ),
    );
    client.pause(); // No messages are sent, so polling would only cost time.
  }
  // The checks of a new destination back off for this long.
  await net.run(20 * minuteMs);
}

/** One tick releases all the messages, ten minutes before they are due. */
async function schedule(net: SimulatedNetwork, size: number): Promise<void> {
  net.send("a", "queue://orders", bodies("m", size), { deliveryTime: net.now() + 30 * minuteMs });
  await net.run(18 * minuteMs);
  requireScheduled(net, size);
}

function requireScheduled(net: SimulatedNetwork, expected: number): void {
  const stored = net.broker("a").stateStore.all("scheduled").length;
  if (stored !== expected)
    throw new Error(`The table holds ${stored} scheduled messages instead of ${expected}.`);
}
