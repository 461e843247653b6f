// A small OpenWire client that sends what activemq-client does, so that most tests need no Java.

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { toDestination } from "../../core/destination/destination.ts";
import type { BridgeBody } from "../../core/jms-bridge/runner/message.ts";
import { decodeBody, encodeBody } from "../../gateway/openwire/codec/body.ts";
import {
  ackTypes,
  type Command,
  type CommandOf,
  decodeCommand,
  destinationOperations,
  encodeCommand,
  type TransactionId,
  transactionOperations,
  type WireDestination,
  type WireMessage,
} from "../../gateway/openwire/codec/commands.ts";
import type { Draft } from "../../gateway/openwire/codec/fields.ts";
import { decodeMap, encodeMap, type Values } from "../../gateway/openwire/codec/values.ts";

type Fields<T> = Omit<Draft<T>, "type">;

export interface OpenWireOptions extends Omit<Fields<CommandOf<"ConnectionInfo">>, "connectionId"> {
  /** Reuse one, with `isReconnect`, to act as a `failover:` client that has reconnected. */
  readonly connectionId?: string;
  /** Connects with TLS, and trusts this certificate for `localhost`. */
  readonly ca?: string;
}

export interface SendOptions extends Omit<Fields<WireMessage>, "properties" | "replyTo"> {
  readonly type?: WireMessage["type"];
  readonly properties?: Values;
  readonly replyTo?: string;
}

export interface Received {
  readonly id: string | undefined;
  /** The text of a TextMessage. */
  readonly text: string | undefined;
  readonly body: BridgeBody;
  readonly properties: Values;
  readonly replyTo: string | undefined;
  readonly deliveryCount: number;
  readonly message: WireMessage;
}

export interface ConsumeOptions extends Fields<CommandOf<"ConsumerInfo">> {
  /** Called for each message, which is then not added to `received`. */
  readonly onMessage?: (received: Received, consumer: OpenWireConsumer) => void;
}

/** What the server answered or reported. */
export class OpenWireError extends Error {
  readonly className: string | undefined;

  constructor(exception: CommandOf<"ExceptionResponse">["exception"]) {
    super(exception?.message);
    this.className = exception?.className;
  }
}

/** Connects to a port on loopback, and logs in. Addresses are like `orders` or `topic://prices`. */
export async function connectOpenWire(
  port: number,
  { ca, connectionId, ...info }: OpenWireOptions = {},
): Promise<OpenWireClient> {
  const host = "127.0.0.1";
  const socket = ca
    ? connectTls({ host, port, ca, servername: "localhost" })
    : connect({ host, port });
  await once(socket.setNoDelay(), ca ? "secureConnect" : "connect");
  const client = new OpenWireClient(socket, connectionId);
  client.write({ type: "WireFormatInfo", version: 12 });
  await client.request({
    type: "ConnectionInfo",
    connectionId: { type: "ConnectionId", value: client.id },
    clientId: client.id,
    ...info,
  });
  return client;
}

export class OpenWireClient {
  readonly id: string;
  readonly socket: Socket;
  readonly closed: Promise<void>;
  /** The ConnectionError commands so far. */
  readonly errors: OpenWireError[] = [];
  /** The commands that were no response, dispatch or error. */
  readonly others: Command[] = [];
  readonly #requests = new Map<number, PromiseWithResolvers<void>>();
  readonly #consumers = new Map<number, OpenWireConsumer>();
  #unread: Buffer = Buffer.alloc(0);
  #count = 0;

  constructor(socket: Socket, id = `ID:${randomUUID()}`) {
    this.id = id;
    this.socket = socket;
    socket.on("error", () => {});
    socket.on("data", (chunk: Buffer) => this.#read(chunk));
    this.closed = new Promise((resolve) => socket.once("close", () => resolve()));
    void this.closed.then(() => {
      const error = this.errors.at(-1) ?? new Error("the connection has closed");
      for (const { reject } of this.#requests.values()) reject(error);
    });
  }

  write(command: Draft<Command>): void {
    this.socket.write(encodeCommand(command));
  }

  /** Resolves with the server's Response, and rejects with its ExceptionResponse. */
  async request(command: Draft<Command>): Promise<void> {
    if (this.socket.destroyed) throw this.errors.at(-1) ?? new Error("the connection has closed");
    const commandId = ++this.#count;
    const response = Promise.withResolvers<void>();
    this.#requests.set(commandId, response);
    this.write({ ...command, commandId, isResponseRequired: true } as Draft<Command>);
    await response.promise;
  }

  /** Builds a persistent message with a new id, for `request` or `write`. */
  createMessage(
    address: string,
    body: string | BridgeBody,
    { properties, replyTo, ...fields }: SendOptions = {},
  ): Draft<WireMessage> {
    const producerId = {
      type: "ProducerId",
      connectionId: this.id,
      sessionId: 1,
      value: 1,
    } as const;
    return {
      ...encodeBody(typeof body === "string" ? { type: "text", text: body } : body),
      producerId,
      messageId: { type: "MessageId", producerId, producerSequence: ++this.#count },
      destination: toWireDestination(address),
      replyTo: replyTo === undefined ? undefined : toWireDestination(replyTo),
      properties: properties && encodeMap(properties),
      isPersistent: true,
      priority: 4,
      timestamp: Date.now(),
      ...fields,
    };
  }

  /** Resolves when the server has confirmed the message. */
  send(address: string, body: string | BridgeBody, options?: SendOptions): Promise<void> {
    return this.request(this.createMessage(address, body, options));
  }

  async consume(
    address: string,
    { onMessage, ...info }: ConsumeOptions = {},
  ): Promise<OpenWireConsumer> {
    const consumer = new OpenWireConsumer(this, ++this.#count, onMessage);
    this.#consumers.set(consumer.consumerId.value, consumer);
    await this.request({
      type: "ConsumerInfo",
      consumerId: consumer.consumerId,
      destination: toWireDestination(address),
      prefetchSize: 1_000,
      ...info,
    });
    return consumer;
  }

  begin(): TransactionId {
    const connectionId = { type: "ConnectionId", value: this.id } as const;
    const transactionId = {
      type: "LocalTransactionId",
      value: ++this.#count,
      connectionId,
    } as const;
    this.write({ type: "TransactionInfo", transactionId, operation: transactionOperations.begin });
    return transactionId;
  }

  commit(transactionId: TransactionId): Promise<void> {
    const operation = transactionOperations.commit;
    return this.request({ type: "TransactionInfo", transactionId, operation });
  }

  rollback(transactionId: TransactionId): Promise<void> {
    const operation = transactionOperations.rollback;
    return this.request({ type: "TransactionInfo", transactionId, operation });
  }

  /** Returns its address. Pass an earlier one to restore it after a reconnect. */
  async createTemporary(address = `temp-queue://${this.id}:${++this.#count}`): Promise<string> {
    const destination = toWireDestination(address);
    await this.request({
      type: "DestinationInfo",
      destination,
      operation: destinationOperations.add,
    });
    return address;
  }

  deleteTemporary(address: string): Promise<void> {
    const destination = toWireDestination(address);
    return this.request({
      type: "DestinationInfo",
      destination,
      operation: destinationOperations.remove,
    });
  }

  /** Resolves once the server has read all earlier commands. */
  sync(): Promise<void> {
    return this.request({ type: "FlushCommand" });
  }

  async close(lastSeen?: Received): Promise<void> {
    const objectId = { type: "ConnectionId", value: this.id } as const;
    const lastDeliveredSequence = lastSeen?.message.messageId.brokerSequence ?? -1;
    await this.request({ type: "RemoveInfo", objectId, lastDeliveredSequence });
    this.write({ type: "ShutdownInfo" });
    this.socket.end();
    await this.closed;
  }

  crash(): void {
    this.socket.destroy();
  }

  #read(chunk: Buffer): void {
    let unread = this.#unread.length > 0 ? Buffer.concat([this.#unread, chunk]) : chunk;
    while (unread.length >= 4 && unread.length >= 4 + unread.readInt32BE()) {
      const end = 4 + unread.readInt32BE();
      this.#handle(decodeCommand(unread.subarray(4, end)));
      unread = unread.subarray(end);
    }
    this.#unread = unread;
  }

  #handle(command: Command): void {
    if (command.type === "Response" || command.type === "ExceptionResponse") {
      const request = this.#requests.get(command.correlationId);
      this.#requests.delete(command.correlationId);
      if (command.type === "Response") request?.resolve();
      else request?.reject(new OpenWireError(command.exception));
    } else if (command.type === "MessageDispatch")
      this.#consumers.get(command.consumerId?.value ?? 0)?.add(command);
    else if (command.type === "ConnectionError")
      this.errors.push(new OpenWireError(command.exception));
    else if (command.type === "KeepAliveInfo") this.write(command);
    else this.others.push(command);
  }
}

export class OpenWireConsumer {
  readonly consumerId: CommandOf<"ConsumerInfo">["consumerId"];
  readonly received: Received[] = [];
  /** The dispatches without a message, which end a pull or a browse. */
  emptyCount = 0;
  readonly #client: OpenWireClient;
  readonly #onMessage: ConsumeOptions["onMessage"];
  readonly #arrivals = new EventTarget();
  #takenCount = 0;

  constructor(client: OpenWireClient, value: number, onMessage: ConsumeOptions["onMessage"]) {
    this.consumerId = { type: "ConsumerId", connectionId: client.id, sessionId: 1, value };
    this.#client = client;
    this.#onMessage = onMessage;
  }

  /** Waits for the first message that it has not returned yet. */
  async next(): Promise<Received> {
    const index = this.#takenCount++;
    while (!this.received[index]) await once(this.#arrivals, "message");
    return this.received[index];
  }

  /** Acknowledges one message, or the range from the first of a list to its last. */
  ack(
    messages: Received | readonly Received[],
    type: keyof typeof ackTypes = "standard",
    transactionId?: TransactionId,
  ): void {
    const range = [messages].flat();
    this.#client.write({
      type: "MessageAck",
      consumerId: this.consumerId,
      transactionId,
      ackType: ackTypes[type],
      firstMessageId: type === "individual" ? undefined : range[0]?.message.messageId,
      lastMessageId: range.at(-1)?.message.messageId,
      messageCount: range.length,
    });
  }

  /** Gives a message up, as the Java client does at its redelivery limit. */
  reject({ message: { messageId } }: Received, cause: string): void {
    this.#client.write({
      type: "MessageAck",
      consumerId: this.consumerId,
      ackType: ackTypes.poison,
      firstMessageId: messageId,
      lastMessageId: messageId,
      messageCount: 1,
      poisonCause: { className: "java.lang.Throwable", message: cause },
    });
  }

  /** Asks for one message. A timeout of 0 waits for ever, and -1 does not wait. */
  pull(timeoutMs: number): void {
    this.#client.write({ type: "MessagePull", consumerId: this.consumerId, timeoutMs });
  }

  /** @param lastSeen The last message that the application has seen. */
  close(lastSeen?: Received): Promise<void> {
    const lastDeliveredSequence = lastSeen?.message.messageId.brokerSequence ?? -1;
    return this.#client.request({
      type: "RemoveInfo",
      objectId: this.consumerId,
      lastDeliveredSequence,
    });
  }

  add({ message, redeliveryCount }: CommandOf<"MessageDispatch">): void {
    if (!message) {
      this.emptyCount += 1;
      return;
    }
    const body = decodeBody(message);
    const received = {
      id: message.messageId.text,
      text: body.type === "text" ? body.text : undefined,
      body,
      properties: decodeMap(message.properties),
      replyTo: message.replyTo && `${message.replyTo.type}://${message.replyTo.name}`,
      deliveryCount: redeliveryCount + 1,
      message,
    };
    if (this.#onMessage) this.#onMessage(received, this);
    else this.received.push(received);
    this.#arrivals.dispatchEvent(new Event("message"));
  }
}

export function toWireDestination(address: string): WireDestination {
  const { kind, name } = toDestination(address);
  return { type: kind, name };
}
