import { randomUUID } from "node:crypto";
import {
  GetQueueAttributesCommand,
  PurgeQueueCommand,
  SendMessageBatchCommand,
  type SQSClient,
} from "@aws-sdk/client-sqs";

/** A queue URL and the client for its region. */
export interface QueueHandle {
  readonly sqs: SQSClient;
  readonly url: string;
}

export const batch = 10;
/** The body of every benchmark message. */
export const body = JSON.stringify({
  order: 4711,
  lines: Array.from({ length: 6 }, (_, sku) => ({ sku, pieces: 2, price: "19.90" })),
});

/** Entry ids of a full SQS or SNS batch. */
export const tenIds = Array.from({ length: batch }, (_, index) => ({ Id: String(index) }));

/** The attribute that names the destination of a message sent to the ingress queue. */
export function addressedTo(destination: string) {
  return {
    MessageAttributes: { destination: { DataType: "String", StringValue: destination } },
  };
}

/** Sends messages in full batches, one call at a time. */
export async function sendBatches(
  { sqs, url }: QueueHandle,
  messages: number,
  destination?: string,
): Promise<void> {
  const entries = tenIds.map(({ Id }) => ({
    Id,
    MessageBody: body,
    ...(destination && addressedTo(destination)),
  }));
  for (let sent = 0; sent < messages; sent += batch)
    await sqs.send(new SendMessageBatchCommand({ QueueUrl: url, Entries: entries }));
}

/** Sends full FIFO batches. Each message has its own group, so a receive gets ten groups. */
export async function sendFifoBatches(
  { sqs, url }: QueueHandle,
  messages: number,
  destination: string,
): Promise<void> {
  for (let sent = 0; sent < messages; sent += batch) {
    const entries = tenIds.map(({ Id }) => ({
      Id,
      MessageBody: body,
      ...createFifoFields(),
      ...addressedTo(destination),
    }));
    await sqs.send(new SendMessageBatchCommand({ QueueUrl: url, Entries: entries }));
  }
}

export function createFifoFields() {
  return { MessageGroupId: randomUUID(), MessageDeduplicationId: randomUUID() };
}

/** Messages in a queue, in flight ones included. */
export async function readDepth({ sqs, url }: QueueHandle): Promise<number> {
  const { Attributes = {} } = await sqs.send(
    new GetQueueAttributesCommand({
      QueueUrl: url,
      AttributeNames: ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"],
    }),
  );
  return Object.values(Attributes).reduce((sum, text) => sum + Number(text), 0);
}

export async function sumOfDepths(queues: readonly QueueHandle[]): Promise<number> {
  return (await Promise.all(queues.map(readDepth))).reduce((sum, depth) => sum + depth, 0);
}

export async function purge(queues: readonly QueueHandle[]): Promise<void> {
  for (const { sqs, url } of queues) await sqs.send(new PurgeQueueCommand({ QueueUrl: url }));
}
