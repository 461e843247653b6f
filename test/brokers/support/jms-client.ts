import type { Broker } from "./broker.ts";
import { startJava } from "./java.ts";

/** A Java value with its class, such as `Integer:5` or `byte[]:00ff`. */
type JavaValue = string | null;

/** A message as a Java program sees it. */
export interface JmsMessage {
  readonly id?: string;
  readonly kind?: "text" | "bytes" | "map" | "stream" | "object" | "none";
  /** Bytes are written in hexadecimal. */
  readonly body?: string | readonly JavaValue[] | Readonly<Record<string, JavaValue>>;
  readonly properties?: Readonly<Record<string, JavaValue>>;
  readonly correlationId?: string;
  readonly replyTo?: string;
  readonly type?: string;
  readonly priority?: number;
  /** 1 is NON_PERSISTENT, and 2 is PERSISTENT. */
  readonly deliveryMode?: 1 | 2;
  readonly timeToLiveMs?: number;
  readonly expiration?: number;
}

/** An address is a queue's name, or `topic://` and a topic's name. */
export interface JmsClient {
  /** Resolves with each message's JMSMessageID. */
  send(broker: Broker, address: string, messages: readonly JmsMessage[]): Promise<string[]>;
  /** Sends as a Core producer with `compressLargeMessage=true`. */
  sendCompressed(broker: Broker, address: string, messages: readonly JmsMessage[]): Promise<void>;
  /** Resolves with fewer than `count` messages if none arrives for 30 seconds. */
  receive(broker: Broker, address: string, count: number): Promise<JmsMessage[]>;
  stop(): Promise<void>;
}

/** Starts one JVM with the native JMS clients of both brokers. */
export async function startJmsClient(): Promise<JmsClient> {
  const java = await startJava("JmsClient", {});
  return {
    send: ({ kind, jmsPort: port }, address, messages) =>
      java.request({ action: "send", kind, port, address, messages }),
    sendCompressed: ({ kind, jmsPort: port }, address, messages) =>
      java.request({ action: "send", compress: true, kind, port, address, messages }),
    receive: ({ kind, jmsPort: port }, address, count) =>
      java.request({ action: "receive", kind, port, address, count, idleMs: 30_000 }),
    stop: () => java.kill(),
  };
}
