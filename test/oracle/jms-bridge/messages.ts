import type { BridgeBody, BridgeMessage, BridgeValue } from "../../../bridge/index.ts";
import { aNumberedMessage } from "../../support/memory-broker.ts";
import type { Deviations, RecordedMessage, RecordedValue } from "./recording.ts";

/** Set by the broker, compared as `idList`, or SpanMQ's record for loop detection. */
const ignoredProperties =
  /^(JMSXDeliveryCount|_AMQ_(?!DUPL_ID).*|.*_BRIDGE_MSG_ID_LIST|SpanMQ_BridgeTrail)$/;
const typeNames: Readonly<Record<string, string>> = { integer: "int", character: "char" };
/** Artemis recomputes the expiration from a time to live, which shifts it by a few milliseconds. */
const expirationToleranceMs = 100;

export function buildMessage(recorded: RecordedMessage): BridgeMessage {
  const { JMSCorrelationID, JMSReplyTo, JMSType, JMSPriority = 4, timeToLive } = recorded;
  const properties = buildValues(recorded.properties ?? {});
  if (recorded.deliveryDelay)
    properties._AMQ_SCHED_DELIVERY = {
      type: "long",
      value: String(Date.now() + recorded.deliveryDelay),
    };
  return aNumberedMessage(recorded.n, {
    body: buildBody(recorded),
    properties,
    priority: JMSPriority,
    deliveryMode: recorded.persistent === false ? "NON_PERSISTENT" : "PERSISTENT",
    expiration: timeToLive ? Date.now() + timeToLive : 0,
    ...(JMSCorrelationID && { correlationId: JMSCorrelationID }),
    ...(JMSReplyTo && { replyTo: JMSReplyTo }),
    ...(JMSType && { type: JMSType }),
    ...(properties.JMSXGroupID?.type === "string" && { groupId: properties.JMSXGroupID.value }),
  });
}

export function compareMessage(
  deviations: Deviations,
  actual: BridgeMessage,
  recorded: RecordedMessage,
  sent: BridgeMessage | undefined,
): void {
  function compare(field: string, value: unknown, expected: unknown): void {
    deviations.compare("message", `${field} of message ${recorded.n}`, value, expected);
  }
  const { headers, properties } = recorded;
  compare("body", actual.body, buildBody(recorded));
  compare("priority", actual.priority, (headers ?? recorded).JMSPriority);
  compare("delivery mode", actual.deliveryMode, (headers ?? recorded).JMSDeliveryMode);
  const keptId = headers?.JMSMessageID.sameAsSource ?? recorded.messageIDSameAsSource;
  compare("id", actual.id === sent?.id, keptId);
  if (properties)
    compare("properties", omitIgnored(actual.properties), omitIgnored(buildValues(properties)));
  if (!headers) return;
  compare("correlation id", actual.correlationId ?? null, headers.JMSCorrelationID);
  compare("type", actual.type ?? null, headers.JMSType);
  const [, kind, name] = /^ActiveMQ(\w+)\[(.*)\]$/.exec(headers.JMSReplyTo ?? "") ?? [];
  compare("reply-to", actual.replyTo ?? null, kind ? `${kind.toLowerCase()}://${name}` : null);
  const { set = false, minusSourceExpirationMs = 0 } = headers.JMSExpiration;
  const shiftMs = actual.expiration - (sent?.expiration ?? 0) - minusSourceExpirationMs;
  const isSameTime = Math.abs(shiftMs) < expirationToleranceMs;
  compare("expiration", [actual.expiration > 0, isSameTime], [set, true]);
}

export function buildValue({ type, value }: RecordedValue): BridgeValue {
  if (type === "null") return { type };
  if (type === "bytes") return { type, value: buildBytes(value) };
  return {
    type: typeNames[type] ?? type,
    value: type === "long" ? String(value) : value,
  } as BridgeValue;
}

function buildValues(values: Readonly<Record<string, RecordedValue>>): Record<string, BridgeValue> {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, buildValue(value)]),
  );
}

function buildBody({ type, body }: RecordedMessage): BridgeBody {
  if (body === null) return { type: "empty" };
  switch (type) {
    case "text":
      return { type, text: typeof body === "string" ? body : buildBytes(body).toString() };
    case "bytes":
      return { type, bytes: buildBytes(body) };
    case "map":
      return { type, entries: buildValues(body as Record<string, RecordedValue>) };
    case "stream":
      return { type, values: (body as RecordedValue[]).map(buildValue) };
    default:
      return { type: "object", bytes: Buffer.from(JSON.stringify(body)) };
  }
}

/** A large value is recorded as a digest, which is repeated to the value's length. */
function buildBytes(value: unknown): Buffer {
  const { hex, length = 0 } = value as { hex?: string; length?: number };
  return hex === undefined ? Buffer.alloc(length, JSON.stringify(value)) : Buffer.from(hex, "hex");
}

function omitIgnored(properties: BridgeMessage["properties"]): object {
  return Object.fromEntries(
    Object.entries(properties).filter(([name]) => !ignoredProperties.test(name)),
  );
}
