import type { Message, NativeAttribute, NativeAttributes } from "../message.ts";
import {
  canBeNative,
  destinationAttribute,
  hiddenAttribute,
  maxAttributes,
  toTextAttribute,
} from "../wire/attributes.ts";
import {
  isFilterable,
  isFilterableName,
  isFilterableText,
  toMirrorAttribute,
} from "../wire/property-attributes.ts";

type Content = Pick<Message, "destination"> &
  Partial<Pick<Message, "native" | "properties" | "burial" | "originalDestination">>;
type Entry = readonly [name: string, attribute: NativeAttribute];

interface AttributeLayout {
  /** Sent as message attributes. */
  readonly asAttributes: NativeAttributes;
  /** The producer's attributes that travel in the header instead. */
  readonly inHeader: NativeAttributes;
}

/** Tracers and AWS's libraries cannot look into the header, so their attributes overflow last. */
const preferredName = /^(traceparent$|tracestate$|JMS_SQS|ExtendedPayloadSize$)/;

/**
 * Decides which message attributes a message has beside its header, the `SpanMQ` attribute. SQS
 * allows ten, and the producer's attributes that do not fit travel inside the header. The
 * producer's attributes come first. On a topic, mirrors (copies of JMS properties for SNS to filter
 * on) fill the remaining slots. `SpanMQ.hidden` tells SpanMQ's filter policies to pass a message
 * that they cannot evaluate.
 *
 * @param callerAttributes Attributes that the caller adds, apart from the header.
 */
export function layOutAttributes(
  message: Content,
  callerAttributes: readonly string[],
): AttributeLayout {
  if (message.destination.kind !== "topic" && Object.keys(message.native ?? {}).length === 0)
    return { asAttributes: {}, inHeader: {} };
  // Reserving the name `destination` does two things for a dead letter (`burial` is its id). First,
  // a producer's attribute of that name moves into the header. The broker would otherwise read it
  // as the address when the dead letter is moved back. Second, nothing fills the reserved slot
  // here, so it stays free for the attribute with the dead-letter reason.
  const isDeadLetter = message.burial !== undefined && message.originalDestination !== undefined;
  const reserved = isDeadLetter ? [...callerAttributes, destinationAttribute] : callerAttributes;
  // The header takes one slot.
  const slots = maxAttributes - 1 - reserved.length;
  const candidates = listCandidates(message).filter(
    ([name, attribute]) => !reserved.includes(name) && canBeNative(name, attribute),
  );

  let asAttributes = Object.fromEntries(candidates.slice(0, slots));
  if (message.destination.kind === "topic" && !showsAllValues(message, asAttributes)) {
    asAttributes = {
      ...Object.fromEntries(candidates.slice(0, slots - 1)),
      [hiddenAttribute]: toTextAttribute("true"),
    };
  }
  const inHeader = Object.entries(message.native ?? {}).filter(
    ([name, attribute]) => asAttributes[name] !== attribute,
  );
  return { asAttributes, inHeader: Object.fromEntries(inHeader) };
}

/** Counts the attributes and mirrors that AWS would accept, but that are missing from `sent`. */
export function countOverflow(
  message: Content,
  sent: NativeAttributes = layOutAttributes(message, []).asAttributes,
): number {
  return listCandidates(message).filter(
    ([name, attribute]) => !Object.hasOwn(sent, name) && canBeNative(name, attribute),
  ).length;
}

/**
 * Lists what could be sent as an attribute, most important first. `native` holds the producer's own
 * SQS or SNS attributes. A JMS property of the same name takes precedence.
 */
function listCandidates({ destination, native = {}, properties = {} }: Content): readonly Entry[] {
  const attributes = Object.entries(native).filter(([name]) => !Object.hasOwn(properties, name));
  if (destination.kind !== "topic") return attributes.toSorted(byPreference);
  const mirrors = Object.entries(properties).flatMap(([name, property]): Entry[] => {
    const mirror = toMirrorAttribute(property);
    return mirror ? [[name, mirror]] : [];
  });
  return [...attributes.toSorted(byPreference), ...mirrors.toSorted(byPreference)];
}

/** AWS does not keep the order of attributes, so only the names decide. */
function byPreference([a]: Entry, [b]: Entry): number {
  return Number(preferredName.test(b)) - Number(preferredName.test(a)) || (a < b ? -1 : 1);
}

/** Whether SNS sees every value that a translated selector can name, as the selector sees it. */
function showsAllValues(
  { native = {}, properties = {} }: Content,
  asAttributes: NativeAttributes,
): boolean {
  const showsProperties = Object.entries(properties).every(([name, property]) => {
    if (!isFilterableName(name) || property.type === "null") return true;
    return (
      Object.hasOwn(asAttributes, name) &&
      (property.type !== "string" || isFilterableText(property.value))
    );
  });
  return (
    showsProperties &&
    Object.entries(native).every(
      ([name, attribute]) =>
        !isFilterableName(name) ||
        (asAttributes[name] === attribute && isFilterable([name, attribute])),
    )
  );
}
