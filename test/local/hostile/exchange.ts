import { setTimeout as pause } from "node:timers/promises";
import type { Client } from "../../../client/index.ts";
import { createLedger, type Ledger } from "../../support/ledger.ts";
import { type BrokerName, brokers, type FaultyNetwork, peers } from "./faulty-network.ts";
import { expectNoneLost } from "./none-lost.ts";

/**
 * One queue in each direction with a remote consumer, and a topic with a subscriber at each end.
 */
export interface Exchange {
  /** Sends in both directions, checks that no message is lost and returns the deliveries. */
  sendAndVerify(on?: "all" | "topic"): Promise<Ledger>;
}

const messagesPerBroker = 10;

/** Retries a failed call, as an application would. */
export async function withRetries<T>(call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      if (attempt === 50) throw error;
      await pause(50);
    }
  }
}

export async function openExchange(network: FaultyNetwork, name: string): Promise<Exchange> {
  const rounds: Ledger[] = [];
  const receive =
    (consumer: BrokerName) =>
    ({ text }: { readonly text: string }) =>
      rounds[Number(text.split(" ")[1])]?.received(consumer, text);
  const topic = `topic://prices.${name}`;
  const queueTo = (broker: BrokerName) => `queue://orders.${name}.to.${broker}`;
  const open = async (broker: BrokerName): Promise<Client> => {
    const connection = await withRetries(() => network.connectTo(broker));
    await withRetries(() => connection.consume(queueTo(broker), receive(broker)));
    await withRetries(() => connection.subscribe(topic, receive(broker)));
    return connection;
  };
  const connections = { us: await open("us"), eu: await open("eu") };
  await Promise.all(brokers.map((broker) => withRetries(() => connections[broker].ready())));

  const sendFrom = async (
    broker: BrokerName,
    deliveries: Ledger,
    message: string,
  ): Promise<void> => {
    deliveries.sent(`queue ${message}`, [peers[broker]]);
    await withRetries(() => connections[broker].send(queueTo(peers[broker]), `queue ${message}`));
  };
  const publishFrom = async (
    broker: BrokerName,
    deliveries: Ledger,
    message: string,
  ): Promise<void> => {
    deliveries.sent(`topic ${message}`, brokers);
    await withRetries(() => connections[broker].publish(topic, `topic ${message}`));
  };
  return {
    sendAndVerify: async (on = "all") => {
      const deliveries = createLedger();
      const round = rounds.push(deliveries) - 1;
      const messages = brokers.flatMap((broker) =>
        Array.from({ length: messagesPerBroker }, (_, i) => ({
          broker,
          message: `${round} ${name} ${broker} ${i}`,
        })),
      );
      await Promise.all(
        messages.map(({ broker, message }) => publishFrom(broker, deliveries, message)),
      );
      if (on === "all")
        await Promise.all(
          messages.map(({ broker, message }) => sendFrom(broker, deliveries, message)),
        );
      await expectNoneLost(network, deliveries);
      return deliveries;
    },
  };
}
