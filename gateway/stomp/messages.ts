import { isUtf8 } from "node:buffer";
import { omitUndefined } from "../../bridge/omit-undefined.ts";
import { gatewayFields } from "../../client/internal.ts";
import { describeFailure } from "../../core/error-text.ts";
import type {
  BridgeBody,
  BridgeMessage,
  BridgeValue,
} from "../../core/jms-bridge/runner/message.ts";
import type { Body, Message } from "../../core/message/message.ts";
import { Refusal } from "../errors.ts";
import { fromJmsMessage, toJmsMessage } from "../jms/messages.ts";
import type { Sent } from "../jms/producer.ts";
import type { Destinations } from "./destinations.ts";
import { type Frame, type Headers, quote, readInteger, requireHeader } from "./frames.ts";
import { formatMapJson, mapJson, parseMapJson } from "./map-json.ts";

/** These headers never become properties, and no property can pose as one of them. */
const reservedHeaders = new Set([
  "ack",
  "content-length",
  "correlation-id",
  "destination",
  "expires",
  "JMSXGroupID",
  "JMSXGroupSeq",
  "JMSXUserID",
  "message-id",
  "persistent",
  "priority",
  "receipt",
  "redelivered",
  "subscription",
  "timestamp",
  "transaction",
  "type",
]);
const defaultPriority = 4;
const maxInt = 2 ** 31 - 1;

export function fromSendFrame(frame: Frame, destinations: Destinations): Sent {
  const { headers } = frame;
  const destination = destinations.resolve(requireHeader(frame, "destination"));
  const replyTo = destinations.resolveReplyTo(headers.get("reply-to"));
  const { body: content, problem } = transformBody(readBody(frame), headers);
  const properties = [...headers, ...(problem ? [["transformation-error", problem] as const] : [])]
    .filter(([name]) => !reservedHeaders.has(name) && !(replyTo && name === "reply-to"))
    .map(([name, value]) => [name, { type: "string", value }]);
  const now = Date.now();
  const priority = readInteger(headers, "priority", -maxInt, maxInt) ?? defaultPriority;
  const message: BridgeMessage = {
    body: content,
    properties: Object.fromEntries(properties),
    timestamp: readInteger(headers, "timestamp") || now,
    expiration: readInteger(headers, "expires") ?? 0,
    priority: Math.max(0, Math.min(priority, 9)),
    deliveryMode: headers.get("persistent") === "true" ? "PERSISTENT" : "NON_PERSISTENT",
    ...omitUndefined({
      replyTo,
      correlationId: headers.get("correlation-id"),
      type: headers.get("type"),
      groupId: headers.get("JMSXGroupID"),
      groupSequence: readInteger(headers, "JMSXGroupSeq", -maxInt, maxInt),
    }),
  };
  const { body, options } = fromJmsMessage(message);
  if (message.expiration === 0) return { destination, body, options };
  // The broker counts from the timestamp, which a client can have copied from an older message.
  const expiration = Math.max(1, message.timestamp + message.expiration - now);
  const fields = { ...options[gatewayFields], expiration };
  return { destination, body, options: { ...options, [gatewayFields]: fields } };
}

/**
 * Returns the headers and body of a MESSAGE frame. STOMP has only text and bytes, so any other JMS
 * body has the form that the SpanMQ client sees, except for a map that is wanted as `jms-map-json`.
 *
 * @param transformation The subscription's header, which overrides the message's.
 */
export function toMessageFrame(
  message: Message,
  deliveryCount: number,
  destinations: Destinations,
  transformation?: string,
): { headers: Map<string, string | undefined>; body: Uint8Array } {
  const jms = toJmsMessage(message);
  const { originalDestination } = message;
  const transformed = toMapJson(jms, transformation);
  const stored = transformed ?? message.body;
  const body = stored.type === "text" ? Buffer.from(stored.text) : stored.bytes;
  const needsLength = stored.type === "bytes" || body.includes(0);
  const headers = new Map([
    ["destination", destinations.format(message.destination)],
    ["message-id", jms.id],
    ["timestamp", String(jms.timestamp)],
    ["expires", String(jms.expiration)],
    ["priority", String(jms.priority)],
    ["persistent", jms.deliveryMode === "PERSISTENT" ? "true" : undefined],
    ["redelivered", deliveryCount > 1 ? "true" : undefined],
    ["correlation-id", jms.correlationId],
    ["reply-to", jms.replyTo && destinations.format(jms.replyTo)],
    ["type", jms.type],
    ["original-destination", originalDestination && destinations.format(originalDestination)],
    ["JMSXGroupID", jms.groupId],
    ["JMSXGroupSeq", jms.groupSequence?.toString()],
    ["JMSXUserID", jms.userId],
    ["SpanMQ_BodyType", transformed || jms.body.type === stored.type ? undefined : jms.body.type],
    ["transformation", transformed && mapJson],
    ["content-length", needsLength ? String(body.length) : undefined],
  ]);
  for (const [name, value] of Object.entries(jms.properties))
    if (name && !reservedHeaders.has(name) && headers.get(name) === undefined)
      headers.set(name, formatValue(value));
  return { headers, body };
}

/** As in ActiveMQ, `content-length` means bytes unless `amq-msg-type` says otherwise. */
function readBody({ headers, body }: Frame): Body {
  const type =
    headers.get("amq-msg-type")?.toLowerCase() ??
    (headers.has("content-length") ? "bytes" : "text");
  if (type !== "text" && type !== "bytes")
    throw new Refusal("invalid-argument", `amq-msg-type must be text or bytes, not ${quote(type)}`);
  // Decoding would damage anything but UTF-8.
  if (type === "text" && isUtf8(body)) return { type, text: body.toString() };
  return { type: "bytes", bytes: body };
}

/**
 * As in ActiveMQ, a frame with `content-length` is not transformed, and malformed text stays text.
 */
function transformBody(body: Body, headers: Headers): { body: BridgeBody; problem?: string } {
  const isMap = headers.get("transformation") === mapJson && !headers.has("content-length");
  if (!isMap || body.type !== "text") return { body };
  try {
    return { body: { type: "map", entries: parseMapJson(body.text) } };
  } catch (error) {
    return { body, problem: describeFailure(error) };
  }
}

function toMapJson({ body, properties }: BridgeMessage, requested?: string): Body | undefined {
  if (body.type !== "map") return undefined;
  const name = requested ?? (properties.transformation && formatValue(properties.transformation));
  const isWanted = name === mapJson || name === "jms-json";
  return isWanted ? { type: "text", text: formatMapJson(body.entries) } : undefined;
}

function formatValue(typed: BridgeValue): string {
  if (typed.type === "null") return "null";
  return typed.type === "bytes" ? Buffer.from(typed.value).toString("base64") : String(typed.value);
}
