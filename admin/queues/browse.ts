import { countWireBytes } from "../../aws/transport/codec.ts";
import { checkInteger, checkSelector, SpanMqError } from "../../client/internal.ts";
import { minReceiveLimit } from "../../core/broker/backlog/browse.ts";
import { getRedriveSource, listSqsRedrives } from "../../core/config/redelivery.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { readPointer } from "../../core/message/formats/pointer.ts";
import { compileSelector } from "../../core/selector/compile.ts";
import type { AdminNetwork } from "../brokers/network.ts";
import { decodeMessage, describeMessage } from "../messages/decode.ts";
import { toLargeBody, withBodyStarts } from "../messages/large-body.ts";
import { QueueScan } from "../messages/scan.ts";
import type { AdminMessage, BrowseRequest } from "../types/messages.ts";
import { type FoundQueue, findQueue } from "./find-queue.ts";

/** Consumers cannot receive the messages that a browse has read until it ends. */
export const maxBrowsed = 1_000;

interface Page {
  /** The oldest comes first. */
  readonly messages: readonly AdminMessage[];
  /** Whether the page has reached `maxBytes`. The scan then still hides its messages. */
  readonly isFull: boolean;
}

export async function browseWithBodyStarts(
  network: AdminNetwork,
  request: BrowseRequest,
): Promise<readonly AdminMessage[]> {
  for await (const { messages, isFull } of browsePages(network, request, request.onRead)) {
    if (isFull) request.onMaxBytes?.();
    if (!messages.some(({ largeBody }) => largeBody)) return messages;
    return withBodyStarts(network, await network.open(request.broker), messages);
  }
  return [];
}

/**
 * Reads up to `limit` messages in one scan, and holds only one page of them. Unlike the client's
 * `browse`, this also lists expired and malformed messages.
 *
 * @param onReceive Gets the receive count of each message, even if the selector does not match it.
 */
export async function* browsePages(
  network: AdminNetwork,
  request: BrowseRequest,
  onReceive?: (receiveCount: number) => void,
): AsyncGenerator<Page> {
  const { limit = 20, maxBytes = Infinity } = request;
  checkInteger("maxBytes", request.maxBytes, 1);
  checkInteger("limit", limit, 1, maxBrowsed);
  const selector = checkSelector(request.selector);
  const matches = selector === undefined ? () => true : compileSelector(selector);
  const found = await findQueue(network, request);
  if (!request.force) checkBrowsable(found);
  // On an unsafe queue, a message that is read but not shown would lose a delivery for nothing.
  const maxReceived = isSafeToBrowse(found) ? maxBrowsed : limit;
  const { broker, queue, destination } = found;
  const messages: AdminMessage[] = [];
  let bytes = 0;
  let remaining = limit;
  function takePage(isFull: boolean): Page {
    const page = messages
      .splice(0)
      .sort((a, b) => a.timestamp - b.timestamp)
      .slice(0, remaining);
    remaining -= page.length;
    bytes = 0;
    return { messages: page, isFull };
  }
  const scan = new QueueScan(broker.sqs, queue.url);
  for await (const records of scan.readBatches(maxReceived, request.signal)) {
    for (const record of records) {
      onReceive?.(record.receiveCount);
      const message =
        decodeMessage(broker, record, destination) ??
        decodeMessage(broker, { ...record, attributes: {} }, destination);
      if (!message || !matches({ ...message, deliveryCount: record.receiveCount })) continue;
      bytes += countWireBytes(record);
      const pointer = readPointer(message);
      messages.push({
        ...describeMessage(message, record.receiveCount),
        ...(pointer && { largeBody: toLargeBody(pointer) }),
      });
    }
    if (messages.length >= remaining) break;
    if (bytes >= maxBytes) yield takePage(true);
  }
  yield takePage(false);
}

export function checkBrowsable(found: FoundQueue): void {
  if (isSafeToBrowse(found)) return;
  throw new SpanMqError(
    `${toDestinationKey(found.destination)} dead-letters a message after ${found.receiveLimit} ` +
      'receives, and reading it counts as one. With "spanmq browse" or "spanmq remove", --force ' +
      'accepts that. "spanmq dlq show" lists the messages that have failed.',
    { code: "BROWSE_UNSAFE" },
  );
}

export function isSafeToBrowse({ broker, queue, receiveLimit }: FoundQueue): boolean {
  if (receiveLimit === undefined) return true;
  const { config, addresses } = broker;
  // The subscriptions of one topic can differ.
  const counted = listSqsRedrives(config).map(
    (redrive) => addresses.queueOf(getRedriveSource(redrive)).arn,
  );
  return receiveLimit >= minReceiveLimit && !counted.includes(queue.arn);
}
