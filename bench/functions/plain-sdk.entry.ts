// A function that moves a queue's messages with the AWS SDK alone. Dispatch is compared with it.
import { SQS } from "@aws-sdk/client-sqs";

const sqs = new SQS({ useQueueUrlAsEndpoint: false, md5: false, cacheMiddleware: true });

export interface PlainMove {
  /** The URLs of two queues. */
  readonly from: string;
  readonly to: string;
  readonly batchSize: number;
  readonly loops: number;
}

export async function handler(move: PlainMove): Promise<void> {
  await Promise.all(Array.from({ length: move.loops }, () => moveBatches(move)));
}

async function moveBatches({ from, to, batchSize }: PlainMove): Promise<void> {
  while (true) {
    const { Messages } = await sqs.receiveMessage({
      QueueUrl: from,
      MaxNumberOfMessages: batchSize,
    });
    if (!Messages?.length) return;
    await sqs.sendMessageBatch({
      QueueUrl: to,
      Entries: Messages.map(({ MessageId, Body }) => ({ Id: MessageId, MessageBody: Body })),
    });
    await sqs.deleteMessageBatch({
      QueueUrl: from,
      Entries: Messages.map(({ MessageId, ReceiptHandle }) => ({ Id: MessageId, ReceiptHandle })),
    });
  }
}
