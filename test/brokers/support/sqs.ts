import { SQS } from "@aws-sdk/client-sqs";
import { startEmulators } from "../../../local/emulators.ts";

export interface Queue {
  /** The options of `sqsSource` and `sqsTarget`. */
  readonly options: { readonly arn: string; readonly endpoint: string };
  send(bodies: readonly string[]): Promise<void>;
  /** Receives and deletes messages until the queue is empty, and returns their bodies. */
  drain(): Promise<string[]>;
  /** Counts the messages, those in flight included. */
  depth(): Promise<number>;
}

export type SqsEmulator = Awaited<ReturnType<typeof startSqs>>;

export async function startSqs() {
  const emulators = await startEmulators();
  const endpoint = emulators.sqs;
  const credentials = { accessKeyId: "test", secretAccessKey: "test" };
  const sqs = new SQS({ endpoint, region: "us-east-1", credentials, useQueueUrlAsEndpoint: false });
  return {
    env: {
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_ENDPOINT_URL: endpoint,
    },
    createQueue: (name: string) => createQueue(sqs, endpoint, name),
    stop() {
      sqs.destroy();
      return emulators.stop();
    },
  };
}

async function createQueue(sqs: SQS, endpoint: string, name: string): Promise<Queue> {
  const { QueueUrl } = await sqs.createQueue({
    QueueName: name,
    Attributes: { VisibilityTimeout: "15", ...(name.endsWith(".fifo") && { FifoQueue: "true" }) },
  });
  async function readAttributes() {
    return (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ["All"] })).Attributes ?? {};
  }
  return {
    options: { arn: (await readAttributes()).QueueArn ?? "", endpoint },
    async send(bodies) {
      for (let start = 0; start < bodies.length; start += 10) {
        const batch = bodies.slice(start, start + 10);
        const Entries = batch.map((MessageBody, index) => ({ Id: `${index}`, MessageBody }));
        await sqs.sendMessageBatch({ QueueUrl, Entries });
      }
    },
    async drain() {
      const bodies: string[] = [];
      for (;;) {
        const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10 });
        if (Messages.length === 0) return bodies;
        bodies.push(...Messages.map(({ Body = "" }) => Body));
        const Entries = Messages.map(({ ReceiptHandle }, index) => ({
          Id: `${index}`,
          ReceiptHandle,
        }));
        await sqs.deleteMessageBatch({ QueueUrl, Entries });
      }
    },
    async depth() {
      const attributes = await readAttributes();
      const visible = Number(attributes.ApproximateNumberOfMessages);
      return visible + Number(attributes.ApproximateNumberOfMessagesNotVisible);
    },
  };
}
