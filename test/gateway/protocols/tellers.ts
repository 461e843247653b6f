// One transaction for each protocol: it receives some messages, sends others and commits.

import { connectOpenWire } from "../../support/openwire-client.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { acceptIn, connectJms } from "../jms/jms-client.ts";

export interface Teller {
  /** The bodies of all the messages that the gateway has delivered. */
  listReceived(): string[];
  /** Consumes every delivered message. Rejects if the connection ends first. */
  commit(queue: string, bodies: readonly string[]): Promise<unknown>;
  close(): unknown;
}

export const tellers = { AMQP: openAmqp, OpenWire: openOpenWire, STOMP: openStomp };

async function openAmqp(port: number, source: string): Promise<Teller> {
  const client = await connectJms(port);
  const coordinator = await client.createCoordinator();
  const consumer = await client.createConsumer(source);
  return {
    listReceived: consumer.bodies,
    async commit(queue, bodies) {
      const producer = await client.createProducer(queue);
      const id = await coordinator.begin();
      for (const received of consumer.received) await acceptIn(id, received);
      for (const body of bodies) await producer.send(body, id);
      return coordinator.commit(id);
    },
    close: client.crash,
  };
}

async function openOpenWire(port: number, source: string): Promise<Teller> {
  const client = await connectOpenWire(port);
  const consumer = await client.consume(source);
  return {
    listReceived: () => consumer.received.map(({ text = "" }) => text),
    async commit(queue, bodies) {
      const transactionId = client.begin();
      if (consumer.received.length > 0) consumer.ack(consumer.received, "standard", transactionId);
      for (const body of bodies) await client.send(queue, body, { transactionId });
      return client.commit(transactionId);
    },
    close: () => client.crash(),
  };
}

async function openStomp(port: number, source: string): Promise<Teller> {
  const client = await connectStomp(port);
  const consumer = await client.subscribe(`/queue/${source}`, { ack: "client-individual" });
  return {
    listReceived: consumer.texts,
    async commit(queue, bodies) {
      const transaction = { transaction: "t" };
      await client.request("BEGIN", transaction);
      for (const received of consumer.received) await client.ack(received, transaction);
      for (const body of bodies) await client.send(`/queue/${queue}`, body, transaction);
      return client.request("COMMIT", transaction);
    },
    close: client.crash,
  };
}
