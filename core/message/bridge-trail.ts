import { type Destination, toDestinationKey } from "../destination/destination.ts";
import type { Hash, Message } from "./message.ts";

// A bridged message carries a trail: one mark for each queue or topic that a bridge took it from.
// An echo is a message that has returned, or is about to return, to one of them. The trail is not a
// JMS property, so an application that sends the body and properties again starts a new one.
// It begins with the message's origin, which identifies duplicates that took different routes.

/** Identifies a bridge's ends. Every bridge must use the same id for the same queue or topic. */
export interface BridgeRoute {
  /** An ARN, a result of `getBrokerEndId`, or a provider's address without credentials. */
  readonly sourceId: string;
  readonly targetId: string;
  /** The source's network, if the source is a broker's destination. */
  readonly network?: string | undefined;
  /** Trail marks of the topics that the source's messages reach through other bridges. */
  readonly coveredMarks?: readonly string[] | undefined;
  /** Set if other bridges of a mesh have this target too. They all use the same id. */
  readonly sharedTargetId?: string | undefined;
  /**
   * True if a link can deliver the same message to the target topic. The bridged message then has
   * its origin as its id, so that the target's broker drops whichever arrives second.
   */
  readonly keepsOrigin?: boolean | undefined;
}

/** Properties of any typed kind, so that the rules also apply to a provider's messages. */
export type TypedProperties = Readonly<
  Record<string, { readonly type: string; readonly value?: unknown }>
>;

type Trailed = Pick<Message, "bridgeTrail" | "burial"> &
  Partial<Pick<Message, "destination" | "brokerPath">>;
type Portable = Pick<Message, "bridgeTrail"> & {
  readonly id?: string | undefined;
  readonly properties: TypedProperties;
};

/** Holds the trail while a message is in a system that has only JMS properties. */
const trailProperty = "SpanMQ_BridgeTrail";
/** Limits the size of the header. The oldest marks are dropped first. */
const maxMarks = 64;
/** Starts a trail's last entry if the trail is valid only in the queue that the entry names. */
const validAtPrefix = "@";
/** Starts the entry that holds the origin. */
const originPrefix = "#";

export function isEcho(message: Trailed, route: BridgeRoute, hash: Hash): boolean {
  const trail = listVisited(message, route, hash);
  if (trail.length === 0) return false;
  return [route.sourceId, route.targetId].some((id) => trail.includes(toTrailMark(id, hash)));
}

/**
 * Returns the id that a message and its duplicates share, whichever bridges they have crossed.
 *
 * @param identify Identifies the message at the source. Only the first bridge calls it.
 */
export function getOrigin(
  message: Trailed,
  { sourceId }: BridgeRoute,
  identify: () => string,
  hash: Hash,
): string {
  const entry = readTrail(message, sourceId, hash).find(isOriginEntry);
  if (entry) return entry.slice(originPrefix.length);
  // An ordinary id stays as it is, so that a broker can match it with a duplicate from a link.
  const id = identify();
  return /^[\w-]{1,64}$/.test(id) ? id : hash(id).slice(0, 32);
}

function isOriginEntry(entry: string): boolean {
  return entry.startsWith(originPrefix);
}

/** Returns the trail that a message has after crossing a bridge. */
export function extendTrail(
  message: Trailed,
  route: BridgeRoute,
  origin: string,
  hash: Hash,
): readonly string[] {
  const visited = listVisited(message, route, hash).filter((entry) => !isOriginEntry(entry));
  const covered = (route.coveredMarks ?? []).filter((mark) => !visited.includes(mark));
  const marks = [...visited, ...covered, toTrailMark(route.sourceId, hash)];
  const validAt = isPlainQueue(route.targetId)
    ? [validAtPrefix + toTrailMark(route.targetId, hash)]
    : [];
  return [originPrefix + origin, ...marks.slice(-maxMarks), ...validAt];
}

/** Returns the id of a SpanMQ broker's destination. */
export function getBrokerEndId(network: string, broker: string, destination: Destination): string {
  return `spanmq:${network}/${broker}/${toDestinationKey(destination)}`;
}

/** True if a bridge has already taken the message from its current destination at this broker. */
export function wasBridgedFrom(
  message: Message,
  network: string,
  broker: string,
  hash: Hash,
): boolean {
  if (!message.bridgeTrail) return false;
  const endId = getBrokerEndId(network, broker, message.destination);
  return readTrail(message, endId, hash).includes(toTrailMark(endId, hash));
}

export function toTrailMark(endId: string, hash: Hash): string {
  return hash(endId).slice(0, 12);
}

/** Copies the trail into a property, bound to the message id, for a target such as a JMS broker. */
export function exportTrail<M extends Portable>(message: M): M {
  const { bridgeTrail } = message;
  if (!bridgeTrail) return message;
  return { ...message, properties: addTrailProperty(message.properties, message.id, bridgeTrail) };
}

export function addTrailProperty<P extends TypedProperties>(
  properties: P,
  id: string | undefined,
  trail: readonly string[],
): P {
  return { ...properties, [trailProperty]: { type: "string", value: `${id};${trail.join(",")}` } };
}

/**
 * Reverses `exportTrail`. A JMS producer assigns a new id on every send, so a trail that is bound
 * to another id was copied by an application and is discarded. Brokers may add a prefix to the id.
 */
export function importTrail<M extends Portable>(message: M): M & Trailed {
  if (message.properties[trailProperty]?.type !== "string") return message;
  const { [trailProperty]: property, ...properties } = message.properties;
  const [id, marks] = String(property?.value).split(";");
  // An AMQP broker shows the id as a UUID, with dashes.
  const isBound = id && message.id?.replaceAll("-", "").includes(id.replaceAll("-", ""));
  if (!isBound || !marks) return { ...message, properties };
  return { ...message, properties, bridgeTrail: marks.split(",") };
}

/** A topic message has also been delivered at every broker that forwarded it to the source. */
function listVisited(
  message: Trailed,
  { sourceId, network }: BridgeRoute,
  hash: Hash,
): readonly string[] {
  const { destination, brokerPath = [], burial: deadLetterId } = message;
  const trail = readTrail(message, sourceId, hash);
  if (network === undefined || destination?.kind !== "topic" || deadLetterId !== undefined)
    return trail;
  const endIds = brokerPath.map((broker) => getBrokerEndId(network, broker, destination));
  return [...trail, ...endIds.map((id) => toTrailMark(id, hash))];
}

function readTrail(
  { bridgeTrail = [], burial: deadLetterId }: Trailed,
  sourceId: string,
  hash: Hash,
): readonly string[] {
  // Sending a dead letter back to where it came from is deliberate.
  if (deadLetterId !== undefined) return [];
  const last = bridgeTrail.at(-1);
  if (!last?.startsWith(validAtPrefix)) return bridgeTrail;
  return last === validAtPrefix + toTrailMark(sourceId, hash) ? bridgeTrail.slice(0, -1) : [];
}

/**
 * An SQS queue outside a broker forwards nothing. If its message turns up elsewhere, an application
 * has sent it there, even if that application copied the `SpanMQ` attribute.
 */
function isPlainQueue(endId: string): boolean {
  return /^arn:[^:]+:sqs:[^:]+:[^:]+:(?!spanmq-)/.test(endId);
}
