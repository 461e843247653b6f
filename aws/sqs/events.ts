import type { SQSClient } from "@aws-sdk/client-sqs";
import type { Addresses } from "../../core/destination/addresses.ts";
import { toXmlSafeJson } from "../../core/message/wire/text.ts";
import type { EventSender, OutgoingEvent } from "../../core/model/event-senders.ts";
import { toWireEvent } from "../../core/model/events.ts";
import { type AddressResolver, getQueueEndpoint } from "../addresses.ts";
import { type OutgoingMessage, sendToQueue } from "../transport/send.ts";

export interface EventSenderOptions {
  readonly addressResolver: () => Promise<AddressResolver>;
  readonly sqs: SQSClient;
  /** Returns the client for a peer's region, which makes one short attempt per call. */
  readonly peerSqs: (region: string) => SQSClient;
}

/** A duplicate event is harmless, whereas a failed one repeats all the work that produced it. */
const localEntryRetries = 2;

/**
 * Sends control events, such as a change of consumers, to the SQS queue of each broker's control
 * function. Events for this broker go first, so if they fail, the call throws before any peer is
 * notified. A failed event for a peer is only counted in `dropped`. That is safe because brokers
 * also read their peers' consumers and check their links every minute, so the peer only learns of
 * the change later.
 */
export function createEventSender(options: EventSenderOptions): EventSender {
  return {
    send: async (events) => {
      const { own, brokerOf } = await options.addressResolver();
      const eventsByBroker = Map.groupBy(events, ({ to }) => to);
      await sendToSelf(options, own, eventsByBroker.get(own.location.id) ?? []);

      const peers = [...eventsByBroker].filter(([broker]) => broker !== own.location.id);
      const droppedCounts = await Promise.all(
        peers.map(([broker, peerEvents]) => sendToPeer(options, brokerOf(broker), peerEvents)),
      );
      return { dropped: droppedCounts.reduce((sum, count) => sum + count, 0) };
    },
  };
}

async function sendToSelf(
  { sqs }: EventSenderOptions,
  own: Addresses,
  events: readonly OutgoingEvent[],
): Promise<void> {
  const url = own.queueUrl(own.controlQueue);
  const results = await sendToQueue(sqs, url, events.map(toEventMessage), {
    entryRetries: localEntryRetries,
  });
  const failure = results.find((result) => result.status !== "accepted");
  if (failure) {
    throw new Error(
      `could not send an event to control queue ${own.controlQueue} (${failure.why})`,
    );
  }
}

/** Returns the number of dropped events: all of them, if the peer is not configured. */
async function sendToPeer(
  { peerSqs }: EventSenderOptions,
  peer: Addresses | undefined,
  events: readonly OutgoingEvent[],
): Promise<number> {
  if (!peer) return events.length;
  const { url, region } = getQueueEndpoint(peer, peer.controlQueue);
  const results = await sendToQueue(peerSqs(region), url, events.map(toEventMessage));
  return results.filter(({ status }) => status !== "accepted").length;
}

/** Encodes a control event as an SQS message with a JSON body. */
export function toEventMessage({ event, delaySeconds }: OutgoingEvent): OutgoingMessage {
  return {
    wire: { body: toXmlSafeJson(toWireEvent(event)), attributes: {} },
    ...(delaySeconds !== undefined && { delaySeconds }),
  };
}
