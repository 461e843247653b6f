import type { NetworkInput } from "../../core/config/define-network.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { limits } from "../limits.ts";
import { type Broker, withConnection } from "../standby/network.ts";
import type { Arrival } from "./aws/cloud.ts";
import type { Figure } from "./figures.ts";
import { eu, type ModelNetwork, runOnModelNetwork, us } from "./network.ts";
import { createBodies, getArrivalRate, verifyDelivery } from "./traffic.ts";

const queue = "orders.fifo";
const withHome = defineNetwork([{ destination: queue, home: "us" }]);
const withoutHome = defineNetwork([]);
/** Long enough for a new consumer to cause no more changes in the brokers. */
const settleMs = 180_000;

interface Placement {
  readonly producer: Broker;
  readonly consumer: Broker;
}

interface Result {
  readonly perSecond: number;
  /** The DynamoDB calls of brokers and clients, beyond those of an idle period of equal length. */
  readonly tableCalls: number;
}

/** Sends one group through a queue whose home is `us`, with a client at each end. */
export async function modelHome(count: number): Promise<Figure[]> {
  const run = (configuration: NetworkInput, placement: Placement): Promise<Result> =>
    runOnModelNetwork((network) => sendGroup(network, placement, count), { configuration });
  const figures: Figure[] = [];
  for (const [subject, placement] of [
    ["from the home to a remote consumer", { producer: "us", consumer: "eu" }],
    ["from a remote producer to the home", { producer: "eu", consumer: "us" }],
    ["within the home", { producer: "us", consumer: "us" }],
  ] as const) {
    const homed = await run(withHome, placement);
    const plain = await run(withoutHome, placement);
    figures.push(
      {
        what: `one FIFO group ${subject}`,
        value: homed.perSecond,
        unit: "messages/s",
        atLeast: limits.fifoQueueGroupPerSecond,
      },
      {
        what: `table calls for ${count} messages ${subject}, without a home`,
        value: plain.tableCalls,
        unit: "calls",
      },
      {
        what: `table calls for ${count} messages ${subject}`,
        value: homed.tableCalls,
        unit: "calls",
        atMost: plain.tableCalls,
      },
    );
  }
  return figures;
}

function sendGroup(
  { cloud }: ModelNetwork,
  { producer, consumer }: Placement,
  count: number,
): Promise<Result> {
  const bodies = createBodies("ordered", count);
  const handled: Arrival[] = [];
  let calls = 0;
  cloud.onCall = ({ service }) => {
    if (service === "dynamodb") calls += 1;
  };
  /** Counts over whole minutes, so that each period has the same scheduled maintenance. */
  const countCalls = async (work?: () => Promise<void>): Promise<number> => {
    calls = 0;
    const [counted] = await Promise.all([sleep(settleMs).then(() => calls), work?.()]);
    return counted;
  };
  return withConnection(cloud, consumer, async (receiver) => {
    await receiver.consume(queue, ({ text }) => {
      handled.push({ queueName: queue, body: text, at: Date.now() });
    });
    await receiver.ready();
    return withConnection(cloud, producer, async (sender) => {
      await sleep(settleMs);
      const idleCalls = await countCalls();
      const busyCalls = await countCalls(async () => {
        await Promise.all(bodies.map((body) => sender.send(queue, body, { groupId: "group" })));
        await verifyDelivery(handled, bodies, "in order");
      });
      return { perSecond: getArrivalRate(handled), tableCalls: busyCalls - idleCalls };
    });
  });
}

function defineNetwork(destinationPolicies: { destination: string; home: string }[]): NetworkInput {
  const broker = { queues: [queue], destinationPolicies };
  return {
    network: "model",
    bestEffortFifoQueues: [queue],
    brokers: {
      us: { region: us.location.region, ...broker },
      eu: { region: eu.location.region, ...broker },
    },
    links: ["us <-> eu"],
  };
}
