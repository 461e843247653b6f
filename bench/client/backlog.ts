import { randomUUID } from "node:crypto";
import {
  DeleteMessageBatchCommand,
  type Message,
  SendMessageBatchCommand,
} from "@aws-sdk/client-sqs";
import { createVerifier } from "../../aws/crypto/keys.ts";
import { toQueueFields, toTransportRecord } from "../../aws/transport/codec.ts";
import { withEntryIds } from "../../client/transport/batcher.ts";
import { toBatches } from "../../core/batches.ts";
import { readBrokerRecord } from "../../core/broker/state/rows.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { isFifoName } from "../../core/destination/fifo.ts";
import { decodeConsumed } from "../../core/message/decode/decode.ts";
import { encodeMessages } from "../../core/message/encode/encode.ts";
import type { BrokerHandle } from "../harness/network.ts";
import { batch, createFifoFields, type QueueHandle, sendBatches } from "../harness/queues.ts";
import { receiveTen } from "../throughput/bare-loop.ts";

const capturedBatches = 150;
/** Fewer for a FIFO queue, because the broker routes one group slowly. */
const capturedFifoBatches = 10;

/** Copies keep their original's id, unless `areDistinct` is set. */
export type FillQueue = (
  queue: QueueHandle,
  messages: number,
  areDistinct?: boolean,
) => Promise<void>;

/**
 * Captures messages that the broker routed to one of its queues. Returns a function that fills any
 * queue with copies of them, in rotation. Each copy is re-signed with the current time, because a
 * consumer counts the delivery of a message that reaches its queue over a minute after its send.
 */
export async function captureBacklog(
  broker: BrokerHandle,
  name: string,
  send = (messages: number): Promise<unknown> =>
    sendBatches(broker.ingress, messages, `queue://${name}`),
): Promise<FillQueue> {
  const isFifo = isFifoName(name);
  const count = (isFifo ? capturedFifoBatches : capturedBatches) * batch;
  const captured: Message[] = [];
  await send(count);
  while (captured.length < count) captured.push(...(await takeTen(broker.queue(name))));
  const sender = await broker.loadSender();
  const context = {
    self: sender.broker,
    hash: sender.hash,
    verify: createVerifier((await readBrokerRecord(broker.stateStore))?.keys ?? []),
    destination: toDestination(`queue://${name}`),
  };
  const decoded = captured.map((message) => {
    const arrival = decodeConsumed(toTransportRecord(message), context);
    if (arrival.arrival !== "message") throw new Error(`${name} holds an unreadable message`);
    return arrival.message;
  });
  const batches = toBatches(decoded, { maxItems: batch });
  const sentBatches = new Map<string, number>();

  return async ({ sqs, url }, messages, areDistinct) => {
    const first = sentBatches.get(url) ?? 0;
    const end = first + messages / batch;
    sentBatches.set(url, end);
    for (let index = first; index < end; index += 1) {
      const originals = batches[index % batches.length] ?? [];
      const copies = originals.map((message) => ({
        ...message,
        id: areDistinct ? randomUUID() : message.id,
        timestamp: Date.now(),
      }));
      const Entries = withEntryIds(
        encodeMessages(copies, sender).map((wire) => ({
          ...toQueueFields(wire),
          ...(isFifo && { ...createFifoFields(), MessageGroupId: name }),
        })),
      );
      await sqs.send(new SendMessageBatchCommand({ QueueUrl: url, Entries }));
    }
  };
}

async function takeTen(queue: QueueHandle): Promise<readonly Message[]> {
  const messages = await receiveTen(queue);
  const Entries = withEntryIds(messages.map(({ ReceiptHandle }) => ({ ReceiptHandle })));
  if (Entries.length > 0)
    await queue.sqs.send(new DeleteMessageBatchCommand({ QueueUrl: queue.url, Entries }));
  return messages;
}
