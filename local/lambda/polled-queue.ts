import { Agent, type IncomingMessage, request } from "node:http";
import { json } from "node:stream/consumers";
import { buildQueueUrl } from "../../core/destination/location.ts";

/** A message in the SQS JSON protocol. Binary values are base64, as in Lambda events. */
export interface PolledMessage {
  readonly MessageId: string;
  readonly ReceiptHandle: string;
  readonly Body: string;
  readonly MD5OfBody: string;
  readonly Attributes?: Readonly<Record<string, string>>;
  readonly MD5OfMessageAttributes?: string;
  readonly MessageAttributes?: Readonly<Record<string, PolledAttribute>>;
}
export interface PolledAttribute {
  readonly DataType: string;
  readonly StringValue?: string;
  readonly BinaryValue?: string;
}

/**
 * The SQS calls that the emulated Lambda poller makes. They use plain HTTP, so that benchmarks do
 * not count polling as part of a function's SDK cost.
 */
export interface PolledQueue {
  /** Long-polls for messages. Rejects as soon as `signal` aborts. */
  receive(
    maxMessages: number,
    waitSeconds: number,
    signal: AbortSignal,
  ): Promise<readonly PolledMessage[]>;
  /** Deletes up to ten messages. */
  remove(messages: readonly PolledMessage[]): Promise<void>;
  /** Makes up to ten messages visible again. */
  release(messages: readonly PolledMessage[]): Promise<void>;
  /** Restarts the visibility timeout of up to ten messages. */
  renew(messages: readonly PolledMessage[]): Promise<void>;
  /** Closes idle sockets. */
  close(): void;
}

/** @param endpoint The URL of the SQS emulator, which serves every region. */
export function createPolledQueue(endpoint: string, queueArn: string): PolledQueue {
  const [, , , region = "", account = "", name = ""] = queueArn.split(":");
  const QueueUrl = buildQueueUrl({ region, account }, name);
  const { hostname, port } = new URL(endpoint);
  const connection = { hostname, port, method: "POST", agent: new Agent({ keepAlive: true }) };
  const headers = {
    "content-type": "application/x-amz-json-1.0",
    "user-agent": `${pollerPrefix}${name}`,
    // The emulator reads the region from this header and does not check the signature.
    authorization:
      `AWS4-HMAC-SHA256 Credential=test/20260101/${region}/sqs/aws4_request, ` +
      "SignedHeaders=host, Signature=0",
  };

  const callOnce = async (
    action: string,
    input: object,
    signal?: AbortSignal,
  ): Promise<SqsOutput> => {
    const body = JSON.stringify({ QueueUrl, ...input });
    const actionHeaders = {
      "x-amz-target": `AmazonSQS.${action}`,
      "content-length": Buffer.byteLength(body),
    };
    const { promise: responded, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    request(
      { ...connection, headers: { ...headers, ...actionHeaders }, ...(signal && { signal }) },
      resolve,
    )
      .on("error", reject)
      .end(body);
    const response = await responded;
    const output = (await json(response)) as SqsOutput;
    if (response.statusCode === 200) return output;
    const [, errorName = "SqsFault"] = output.__type?.split("#") ?? [];
    throw Object.assign(new Error(`${action} of ${name}: ${output.message}`), { name: errorName });
  };

  /** Retries once, because the server may just have closed a kept-alive socket. */
  const call: typeof callOnce = (...input) => callOnce(...input).catch(() => callOnce(...input));

  const allAttributes = { MessageSystemAttributeNames: ["All"], MessageAttributeNames: ["All"] };
  return {
    receive: async (maxMessages, waitSeconds, signal) => {
      const input = {
        MaxNumberOfMessages: Math.min(10, maxMessages),
        WaitTimeSeconds: waitSeconds,
        ...allAttributes,
      };
      const { Messages = [] } = await call("ReceiveMessage", input, signal);
      return Messages;
    },
    remove: async (messages) => {
      await call("DeleteMessageBatch", { Entries: toEntries(messages) });
    },
    release: async (messages) => {
      const entries = toEntries(messages).map((entry) => ({ ...entry, VisibilityTimeout: 0 }));
      await call("ChangeMessageVisibilityBatch", { Entries: entries });
    },
    renew: async (messages) => {
      const { Attributes } = await call("GetQueueAttributes", {
        AttributeNames: ["VisibilityTimeout"],
      });
      const VisibilityTimeout = Number(Attributes?.VisibilityTimeout);
      const entries = toEntries(messages).map((entry) => ({ ...entry, VisibilityTimeout }));
      await call("ChangeMessageVisibilityBatch", { Entries: entries });
    },
    close: () => connection.agent.destroy(),
  };
}

function toEntries(messages: readonly PolledMessage[]): object[] {
  return messages.map(({ ReceiptHandle }, index) => ({ Id: String(index), ReceiptHandle }));
}

/** Starts the poller's user agent, so that a proxy can recognise its requests. */
export const pollerPrefix = "event source of ";

interface SqsOutput {
  readonly Attributes?: Readonly<Record<string, string>>;
  readonly Messages?: readonly PolledMessage[];
  /** The error type, such as `com.amazonaws.sqs#QueueDoesNotExist`. */
  readonly __type?: string;
  readonly message?: string;
}
