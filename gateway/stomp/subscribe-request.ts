import { toDurableKey } from "../../client/internal.ts";
import { type Destination, parseDestinationOptions } from "../../core/destination/destination.ts";
import type { DurableKey } from "../../core/destination/durable-queue.ts";
import { Refusal } from "../errors.ts";
import { type ConsumerRequest, readConsumerOptions } from "../jms/consumer-request.ts";
import { shortenName } from "../shorten-name.ts";
import { type Frame, type Headers, quote, readInteger, requireHeader } from "./frames.ts";
import type { StompScope } from "./scope.ts";

const ackModes = ["auto", "client", "client-individual"] as const;
/** ActiveMQ's defaults. */
const defaultPrefetch = { queue: 1_000, topic: 32_767 };

export interface SubscribeRequest extends ConsumerRequest {
  /** Version 1.0 needs none. */
  readonly id: string | undefined;
  readonly ackMode: (typeof ackModes)[number];
  readonly prefetch: number;
  readonly transformation: string | undefined;
}

export function readSubscribeRequest(scope: StompScope, frame: Frame): SubscribeRequest {
  const { headers } = frame;
  const id = scope.version === "1.0" ? headers.get("id") : requireHeader(frame, "id");
  const name = requireHeader(frame, "destination");
  const destination = scope.destinations.resolve(name);
  const options = readConsumerOptions(name);
  const selector = headers.get("selector")?.trim();
  const key = readDurableKey(scope, headers);
  if (key && !destination.kind.endsWith("topic"))
    throw new Refusal("invalid-argument", "only a topic can have activemq.subscriptionName");
  return {
    id,
    destination,
    ackMode: readAckMode(headers),
    prefetch: readPrefetch(headers, name, destination),
    transformation: headers.get("transformation"),
    // Every STOMP header is a string, so ActiveMQ lets a selector compare strings with numbers.
    selector: selector ? `convert_string_expressions:${selector}` : undefined,
    noLocal: isSet(headers, "activemq.noLocal"),
    subscription: key && { key, isShared: false },
    exclusive: isSet(headers, "activemq.exclusive") || options.exclusive,
    isRetroactive: isSet(headers, "activemq.retroactive") || options.isRetroactive,
    priority: readInteger(headers, "activemq.priority", -128, 127) ?? options.priority,
  };
}

export function readDurableKey({ clientID }: StompScope, headers: Headers): DurableKey | undefined {
  const name = headers.get("activemq.subscriptionName");
  if (name === undefined) return undefined;
  if (clientID) return toDurableKey(clientID, shortenName(name));
  const text = `durable subscription ${quote(name)} needs an owner: give CONNECT the header client-id`;
  throw new Refusal("invalid-argument", text);
}

/** ActiveMQ takes an unknown mode for `auto`, which would lose messages after a typing error. */
function readAckMode(headers: Headers): SubscribeRequest["ackMode"] {
  const text = headers.get("ack")?.trim() || "auto";
  const mode = ackModes.find((name) => name === text);
  if (mode) return mode;
  const rule = `the header ack must be one of ${ackModes.join(", ")}, not ${quote(text)}`;
  throw new Refusal("invalid-argument", rule);
}

/** STOMP cannot pull a message, so a size of 0 would never deliver one. */
function readPrefetch(headers: Headers, name: string, { kind }: Destination): number {
  const size =
    readInteger(headers, "activemq.prefetchSize") ??
    Number.parseInt(parseDestinationOptions(name)["consumer.prefetchSize"] ?? "", 10);
  if (Number.isNaN(size)) return defaultPrefetch[kind.endsWith("topic") ? "topic" : "queue"];
  return Math.max(1, size);
}

function isSet(headers: Headers, name: string): boolean {
  return headers.get(name)?.trim().toLowerCase() === "true";
}
