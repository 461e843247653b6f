import { invalidArgument, toProducerMessage } from "../../client/internal.ts";
import { splitComposite } from "../../core/destination/composite.ts";
import type { Destination } from "../../core/destination/destination.ts";
import { isPattern } from "../../core/destination/filter.ts";
import { brokerId } from "../../core/ids.ts";
import type { Message } from "../../core/message/message.ts";
import { parseName } from "../brokers/names.ts";
import type { AdminNetwork } from "../brokers/network.ts";
import { decodeMessage } from "../messages/decode.ts";
import { QueueScan } from "../messages/scan.ts";
import { checkBrowsable } from "../queues/browse.ts";
import { findQueue } from "../queues/find-queue.ts";
import type { WhyRequest } from "../types/why.ts";

/** Validates a request, and builds the message that it describes. */
export function buildMessage(request: WhyRequest, brokers: readonly string[]): Message {
  const { from, to = from, visited = [], properties = {}, peek } = request;
  for (const name of [from, to, ...visited])
    if (!brokers.includes(name))
      throw invalidArgument(`the network has no broker ${name}: use one of ${brokers.join(", ")}`);
  const destination = parseOneDestination(request.destination);
  if (peek && (destination.kind !== "queue" || request.properties || request.visited))
    throw invalidArgument("peek needs a queue, and cannot be combined with properties or visited");
  const now = Date.now();
  const produced = toProducerMessage(destination, "", { properties }, now);
  return {
    id: "",
    destination,
    body: produced.body,
    properties: produced.properties ?? {},
    brokerPath: visited.map(brokerId),
    timestamp: now,
    expiration: 0,
    priority: 4,
    deliveryMode: "PERSISTENT",
    native: {},
    copies: 0,
  };
}

export function parseOneDestination(text: string): Destination {
  const destination = parseName(text);
  if (!isPattern(destination) && splitComposite(destination).length <= 1) return destination;
  throw invalidArgument(
    `${text} names several destinations: give the one that a message is sent to`,
  );
}

/** Reads one waiting message, and leaves it in its queue. Throws if there is none. */
export async function peekMessage(network: AdminNetwork, request: WhyRequest): Promise<Message> {
  const message = await findWaitingMessage(network, request);
  if (message) return message;
  throw invalidArgument(
    `no message is waiting in ${request.destination} at ${request.from}: ` +
      "ask from the broker that has the backlog (--from), or without peek",
  );
}

export async function findWaitingMessage(
  network: AdminNetwork,
  request: WhyRequest,
): Promise<Message | undefined> {
  const found = await findQueue(network, {
    broker: request.from,
    destination: request.destination,
  });
  checkBrowsable(found);
  const { broker, queue, destination } = found;
  for await (const records of new QueueScan(broker.sqs, queue.url).readBatches(10)) {
    const [message] = records.flatMap((record) => decodeMessage(broker, record, destination) ?? []);
    if (message) return message;
  }
  return undefined;
}
