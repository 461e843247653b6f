import {
  DeleteMessageBatchCommand,
  type Message,
  SendMessageBatchCommand,
} from "@aws-sdk/client-sqs";
import { withEntryIds } from "../../client/transport/batcher.ts";
import { toBatches } from "../../core/batches.ts";
import { isFifoName } from "../../core/destination/fifo.ts";
import type { BrokerHandle } from "../harness/network.ts";
import { batch, createFifoFields, type QueueHandle, sendBatches } from "../harness/queues.ts";
import { receiveTen } from "../throughput/bare-loop.ts";

/** More batches than the client's cache of 100 signatures holds, so that it verifies every one. */
const capturedBatches = 150;
/** Fewer for a FIFO queue, because the broker routes one group slowly. */
const capturedFifoBatches = 10;

export type FillQueue = (queue: QueueHandle, messages: number) => Promise<void>;

/**
 * Captures signed messages that the broker routed to one of its queues. Returns a function that
 * fills any queue with copies of them, in rotation.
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
  const entries = captured.map(({ Body, MessageAttributes }) => ({
    MessageBody: Body,
    MessageAttributes,
  }));
  const batches = toBatches(entries, { maxItems: batch }).map(withEntryIds);
  const sentBatches = new Map<string, number>();

  return async ({ sqs, url }, messages) => {
    const first = sentBatches.get(url) ?? 0;
    const end = first + messages / batch;
    sentBatches.set(url, end);
    for (let index = first; index < end; index += 1) {
      const Entries = batches[index % batches.length]?.map((entry) =>
        isFifo ? { ...entry, ...createFifoFields(), MessageGroupId: name } : entry,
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
