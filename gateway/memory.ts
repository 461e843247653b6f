import { type GatewaySendOptions, gatewayFields } from "../client/internal.ts";
import type { Message } from "../core/message/message.ts";

/** The objects that represent and track one message, whatever its content. */
const messageOverheadBytes = 1_024;
/** The objects that represent one property or header. */
const valueOverheadBytes = 48;
/** The promises and requests of a send that is in progress. */
const callOverheadBytes = 6 * 1_024;

/** Estimates a received message's memory in bytes. The limits count this, not its encoded size. */
export function estimateMessageMemory(message: Message): number {
  const { body, properties, native, correlationId, replyTo, type, groupId, amqpDetails } = message;
  const content = body.type === "text" ? body.text : body.bytes;
  const headers = [correlationId, replyTo, type, groupId, amqpDetails, message.jmsMessageId];
  return messageOverheadBytes + measure([content, properties, native, ...headers, message.userId]);
}

/**
 * Estimates the memory of a converted send. A map or stream can be many times its encoded size.
 *
 * @param encodedBytes The size of its frame, which a binary body keeps in memory.
 */
export function estimateSendMemory(
  body: string | Uint8Array,
  options: GatewaySendOptions,
  encodedBytes: number,
): number {
  const convertedBytes = measure([body, ...Object.values(options), options[gatewayFields]]);
  return messageOverheadBytes + Math.max(convertedBytes, encodedBytes);
}

/** A send that waits for AWS is in memory as the client's frame, as converted, and as encoded. */
export function estimatePendingMemory(sendBytes: number): number {
  return 3 * sendBytes + callOverheadBytes;
}

function measure(value: unknown): number {
  // V8 uses two bytes for each character of most strings that are not ASCII.
  if (typeof value === "string")
    return Buffer.byteLength(value) === value.length ? value.length : 2 * value.length;
  if (value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 0;
  if (Array.isArray(value)) return value.reduce((sum, item) => sum + measure(item), 0);
  let bytes = 0;
  for (const [name, field] of Object.entries(value))
    bytes += valueOverheadBytes + measure(name) + measure(field);
  return bytes;
}
