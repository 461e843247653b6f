// The same small application for each protocol, so that one test can pair any two.

import { isUtf8 } from "node:buffer";
import rhea from "rhea";
import type { Client } from "../../../client/index.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { connectJms } from "../jms/jms-client.ts";

/** What every protocol can express. Addresses are in the application's own form. */
export interface PlainMessage {
  readonly body: string | Buffer;
  readonly correlationId?: string | undefined;
  readonly replyTo?: string | undefined;
  readonly type?: string | undefined;
  readonly priority?: number | undefined;
  readonly groupId?: string | undefined;
  readonly note?: string | undefined;
}

export interface Application {
  toAddress(queue: string): string;
  /** Sends a persistent message, and resolves when it is confirmed. */
  send(address: string, message: PlainMessage): Promise<unknown>;
  /** Acknowledges each message after the listener has returned. */
  consume(address: string, listener: (message: PlainMessage) => void): Promise<unknown>;
  createTemporaryQueue(listener: (message: PlainMessage) => void): Promise<string>;
  readonly closed: Promise<unknown>;
  close(): unknown;
}

export const connectors = {
  AMQP: connectAmqp,
  OpenWire: connectOpenWireApp,
  STOMP: connectStompApp,
};

async function connectAmqp(port: number): Promise<Application> {
  const client = await connectJms(port);
  const producer = await client.createProducer({ address: "" });

  async function consume(source: string | object, listener: (message: PlainMessage) => void) {
    const { receiver } = await client.createConsumer(source);
    receiver.on("message", ({ message, delivery }) => {
      listener({
        body: message.body?.content ?? message.body,
        correlationId: message.correlation_id,
        replyTo: message.reply_to,
        type: message.subject,
        priority: message.priority ?? 4,
        groupId: message.group_id,
        note: message.application_properties?.note,
      });
      delivery.accept();
      receiver.add_credit(1);
    });
    return receiver.source.address;
  }

  return {
    toAddress: (queue) => queue,
    send: (to, { body, note, ...fields }) =>
      producer.send({
        to,
        body: typeof body === "string" ? body : rhea.message.data_section(body),
        durable: true,
        correlation_id: fields.correlationId,
        reply_to: fields.replyTo,
        subject: fields.type,
        priority: fields.priority,
        group_id: fields.groupId,
        application_properties: note === undefined ? {} : { note },
      } as never),
    consume,
    createTemporaryQueue: (listener) => consume({ dynamic: true }, listener),
    closed: client.ended,
    close: client.crash,
  };
}

async function connectOpenWireApp(port: number): Promise<Application> {
  const client = await connectOpenWire(port);
  const consume: Application["consume"] = (address, listener) =>
    client.consume(address, {
      onMessage(received, consumer) {
        const { text, body, message, properties, replyTo } = received;
        listener({
          body: text ?? Buffer.from("bytes" in body ? body.bytes : []),
          correlationId: message.correlationId,
          replyTo,
          type: message.jmsType,
          priority: message.priority,
          groupId: message.groupId,
          note: (properties.note as { value: string } | undefined)?.value,
        });
        consumer.ack(received);
      },
    });
  return {
    toAddress: (queue) => `queue://${queue}`,
    send: (address, { body, note, type, ...fields }) =>
      client.send(address, typeof body === "string" ? body : { type: "bytes", bytes: body }, {
        ...fields,
        jmsType: type,
        properties: note === undefined ? {} : { note: { type: "string", value: note } },
      } as never),
    consume,
    async createTemporaryQueue(listener) {
      const address = await client.createTemporary();
      await consume(address, listener);
      return address;
    },
    closed: client.closed,
    close: () => client.crash(),
  };
}

async function connectStompApp(port: number): Promise<Application> {
  const client = await connectStomp(port);

  async function consume(destination: string, listener: (message: PlainMessage) => void) {
    client.events.on("frame", ({ command, headers, body, text }) => {
      if (command !== "MESSAGE" || headers.subscription !== destination) return;
      listener({
        body: headers["content-length"] ? body : text,
        correlationId: headers["correlation-id"],
        replyTo: headers["reply-to"],
        type: headers.type,
        priority: Number(headers.priority),
        groupId: headers.JMSXGroupID,
        note: headers.note,
      });
      client.write("ACK", { id: headers.ack });
    });
    await client.request("SUBSCRIBE", { id: destination, destination, ack: "client-individual" });
    return destination;
  }

  return {
    toAddress: (queue) => `/queue/${queue}`,
    send(address, { body, ...fields }) {
      const headers = Object.entries({
        persistent: true,
        "content-length": typeof body === "string" ? undefined : body.length,
        "correlation-id": fields.correlationId,
        "reply-to": fields.replyTo,
        type: fields.type,
        priority: fields.priority,
        JMSXGroupID: fields.groupId,
        note: fields.note,
      });
      const given = headers.filter(([, value]) => value !== undefined);
      return client.send(address, body, Object.fromEntries(given) as never);
    },
    consume,
    createTemporaryQueue: (listener) => consume(`/temp-queue/${crypto.randomUUID()}`, listener),
    closed: client.closed,
    close: client.crash,
  };
}

export function toApplication(connection: Client): Application {
  const consume: Application["consume"] = (address, listener) =>
    connection.consume(address, (message) => {
      const { correlationId, replyTo, type, priority, groupId, properties } = message;
      const body = isUtf8(message.bytes) ? message.text : Buffer.from(message.bytes);
      listener({
        body,
        correlationId,
        replyTo,
        type,
        priority,
        groupId,
        note: properties.note as string,
      });
    });
  return {
    toAddress: (queue) => `queue://${queue}`,
    send: (address, { body, note, ...fields }) =>
      connection.send(address, body, {
        ...fields,
        properties: note === undefined ? {} : { note },
      } as never),
    consume,
    async createTemporaryQueue(listener) {
      const { name } = await connection.createTemporaryQueue();
      await consume(name, listener);
      return name;
    },
    closed: new Promise(() => {}),
    close() {},
  };
}
