import { GetQueueAttributesCommand, type SQSClient } from "@aws-sdk/client-sqs";
import { parseQueueArn } from "../../../aws/addresses.ts";
import { fitDeadLetter } from "../../../aws/bridge/sender.ts";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { maxBatchEntries } from "../../../aws/transport/batches.ts";
import { sendToQueue } from "../../../aws/transport/send.ts";
import {
  createReceiver,
  createSharedController,
  createSourceQueue,
  InFlightMessage,
  type SourceQueue,
} from "../../../client/internal.ts";
import { getDeduplicationId } from "../../../core/delivery/claim-keys.ts";
import { describeFailure } from "../../../core/error-text.ts";
import type {
  DeadLetterCause,
  SourceConnection,
  SourceContext,
  SourceDelivery,
} from "../../../core/jms-bridge/runner/provider.ts";
import { type ConsumedContext, decodeConsumed } from "../../../core/message/decode/decode.ts";
import { isRedriven, withDeadLetterReason } from "../../../core/message/formats/dead-letter.ts";
import { readPointer } from "../../../core/message/formats/pointer.ts";
import type { Message, TransportRecord } from "../../../core/message/message.ts";
import { toBridgeMessage } from "./convert.ts";

export interface ReaderOptions {
  readonly context: SourceContext;
  readonly sqs: SQSClient;
  /** Its request timeout must exceed a long poll. */
  readonly receiveSqs: SQSClient;
  readonly queues: readonly {
    readonly url: string;
    readonly decoding: ConsumedContext;
    readonly isTagged?: boolean | undefined;
  }[];
  /** From the redrive policy, if there is one. */
  readonly maxReceiveCount?: number | undefined;
  matches(message: Message): boolean;
  /** Downloads a large message's body from S3. Set only if the source is a SpanMQ broker. */
  downloadBody?(message: Message): Promise<Message>;
  /** Runs once, after the unacknowledged messages have returned to their queues. */
  onClosed(): Promise<void>;
}

interface PolledQueue {
  readonly calls: SourceQueue;
  readonly decoding: ConsumedContext;
  readonly poll: ReturnType<typeof createReceiver>;
  readonly polls: Set<Promise<void>>;
  hasBacklog: boolean;
  /** How many messages one poll may request. */
  maxReceiveSize: number;
}

interface DecodedDelivery extends SourceDelivery {
  /** Set until the body of a large message has been read. */
  readonly large?: Message;
}

interface QueueDelivery extends DecodedDelivery {
  readonly url: string;
  readonly inFlight: InFlightMessage;
}

const maxConcurrentPolls = 8;

/** Reads SQS queues for a bridge, and keeps the messages hidden for as long as it holds them. */
export class QueueReader implements SourceConnection<QueueDelivery> {
  readonly blocksUntilAcknowledged: boolean;
  readonly #options: ReaderOptions;
  readonly #queues: readonly PolledQueue[];
  readonly #stopping = createSharedController();
  readonly #disconnected = createSharedController();
  readonly #buffer: QueueDelivery[] = [];
  /** Maps each message to its queue's URL. */
  readonly #unacknowledged = new Map<InFlightMessage, string>();
  #hasFailed = false;
  #pollEnded = Promise.withResolvers<void>();
  #lastProblem: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: ReaderOptions) {
    const { sqs, receiveSqs, queues } = options;
    this.#options = options;
    this.blocksUntilAcknowledged = queues.some(({ url }) => url.endsWith(".fifo"));
    this.#queues = queues.map(({ url, decoding, isTagged }) => ({
      decoding,
      // If the visibility timeout cannot be read, the last known value applies.
      calls: createSourceQueue(sqs, url, () => {}),
      poll: createReceiver(
        {
          receiveSqs,
          url,
          isTagged,
          signal: this.#stopping.signal,
          disconnected: this.#disconnected.signal,
          onProblem: (problem) => this.#reportFailure(problem.cause ?? problem),
          onMissing: () => this.#reportFailure(`the queue ${url} does not exist`),
        },
        () => [...this.#unacknowledged.values()].includes(url),
      ),
      polls: new Set(),
      hasBacklog: false,
      maxReceiveSize: maxBatchEntries,
    }));
  }

  async receive(
    maxMessages: number,
    maxBytes = Number.POSITIVE_INFINITY,
  ): Promise<readonly QueueDelivery[]> {
    const { signal } = this.#stopping;
    if (this.#buffer.length === 0 && !signal.aborted) {
      this.#pollEnded = Promise.withResolvers();
      for (const queue of this.#queues) this.#startPolls(queue, maxMessages);
      await this.#pollEnded.promise;
    }
    const deliveries: QueueDelivery[] = [];
    let largeBytes = 0;
    while (deliveries.length < maxMessages && !signal.aborted) {
      const next = this.#buffer[0];
      if (!next) break;
      deliveries.push(next.large ? await this.#readBody(next, next.large) : next);
      this.#buffer.shift();
      largeBytes += (next.large && readPointer(next.large)?.bytes) || 0;
      if (next.large && largeBytes >= maxBytes) break;
    }
    return signal.aborted ? [] : deliveries;
  }

  /** Throws during an outage of S3. A body that cannot be read makes its message undecodable. */
  async #readBody(
    { large: _, ...delivery }: QueueDelivery,
    large: Message,
  ): Promise<QueueDelivery> {
    const refuse = (why: string) => ({
      ...delivery,
      ...toUndecodable(delivery.inFlight.record, why),
    });
    const { downloadBody } = this.#options;
    if (!downloadBody)
      return refuse("its body is in a broker's S3 bucket, which only a spanmq source can read");
    try {
      return { ...delivery, message: toBridgeMessage(await downloadBody(large)) };
    } catch (error) {
      if ((error as { code?: unknown }).code !== "STORE_UNAVAILABLE")
        return refuse(describeFailure(error));
      this.#hasFailed = true;
      throw error;
    }
  }

  async acknowledge(deliveries: readonly QueueDelivery[]): Promise<void> {
    const deletions = deliveries.map(async ({ inFlight }) => {
      if (!(await inFlight.acknowledge())) {
        this.#hasFailed = true;
        throw new Error(`could not delete a message: ${describeFailure(this.#lastProblem?.cause)}`);
      }
      this.#unacknowledged.delete(inFlight);
    });
    await Promise.all(deletions);
  }

  /** Uses the queue in the redrive policy. Returns false if there is none, or if it refuses. */
  async deadLetter(delivery: QueueDelivery, { reason, detail }: DeadLetterCause): Promise<boolean> {
    const { sqs, context } = this.#options;
    const url = await findDeadLetterQueue(sqs, delivery.url);
    if (url === undefined) return false;
    const { record } = delivery.inFlight;
    const destination = `bridge ${context.bridgeName}`;
    const wire = fitDeadLetter(withDeadLetterReason(record, { reason, why: detail, destination }));
    const order = record.group && { group: record.group, deduplicationId: sha256(record.id) };
    const [result] = await sendToQueue(sqs, url, [{ wire, ...(order && { order }) }]);
    if (result?.status === "unknown") throw new Error(`could not send to ${url}: ${result.why}`);
    if (result?.status !== "accepted") return false;
    await this.acknowledge([delivery]);
    return true;
  }

  close(): Promise<void> {
    this.#closing ??= this.#shutDown();
    return this.#closing;
  }

  async #shutDown(): Promise<void> {
    this.#stopping.abort();
    // After a failure, the bridge reconnects and reads the same queues again.
    if (!this.#hasFailed) this.#disconnected.abort();
    await Promise.all(this.#queues.flatMap(({ polls }) => [...polls]));
    await Promise.all([...this.#unacknowledged.keys()].map((message) => message.release(0)));
    await this.#options.onClosed();
  }

  #reportFailure(error: unknown): void {
    this.#hasFailed = true;
    this.#options.context.reportFailure(error);
  }

  /** A backlog gets several polls at once, because one poll returns at most ten messages. */
  #startPolls(queue: PolledQueue, maxMessages: number): void {
    const wanted = queue.hasBacklog ? Math.ceil(maxMessages / queue.maxReceiveSize) : 1;
    while (queue.polls.size < Math.min(wanted, maxConcurrentPolls)) {
      const polling = this.#poll(queue, maxMessages)
        .catch((error: unknown) => this.#reportFailure(error))
        .then(() => {
          queue.polls.delete(polling);
          this.#pollEnded.resolve();
        });
      queue.polls.add(polling);
    }
  }

  async #poll(queue: PolledQueue, maxMessages: number): Promise<void> {
    queue.maxReceiveSize = await queue.calls.getMaxReceiveSize();
    if (this.#stopping.signal.aborted) return;
    const messages = await queue.poll({ maxMessages: Math.min(maxMessages, queue.maxReceiveSize) });
    queue.hasBacklog = messages.length === queue.maxReceiveSize;
    for (const message of messages) {
      const inFlight = new InFlightMessage(message, queue.calls, {
        onProblem: (problem) => {
          this.#lastProblem = problem;
        },
      });
      this.#unacknowledged.set(inFlight, queue.calls.url);
      const delivery = this.#decode(inFlight.record, queue.decoding);
      const { maxReceiveCount: max } = this.#options;
      const limit = max !== undefined && {
        deliveryLimit: { count: inFlight.record.receiveCount, max, discards: false },
      };
      this.#buffer.push({ ...delivery, ...limit, url: queue.calls.url, inFlight });
    }
  }

  #decode(record: TransportRecord, decoding: ConsumedContext): DecodedDelivery {
    const decoded = decodeConsumed(record, decoding);
    if (decoded.arrival !== "message")
      return toUndecodable(record, "why" in decoded ? decoded.why : decoded.arrival);
    // Moving a dead letter back is deliberate, so it does not count as a loop.
    const { bridgeTrail: _trail, ...withoutTrail } = decoded.message;
    const message = isRedriven(record) ? withoutTrail : decoded.message;
    return {
      message: toBridgeMessage(message),
      ...(readPointer(message) && { large: message }),
      // A composite destination's derived messages share an id, and a wildcard source gets several.
      deduplicationId: `${getDeduplicationId(message)}|${message.destination.name}`,
      unmatched: !this.#options.matches(message),
    };
  }
}

function toUndecodable(record: TransportRecord, undecodable: string): SourceDelivery {
  const message = toBridgeMessage({
    id: record.id,
    destination: { kind: "queue", name: "" },
    body: { type: "text", text: record.body },
    timestamp: record.sentAt,
    expiration: 0,
    priority: 4,
    deliveryMode: "PERSISTENT",
    brokerPath: [],
    copies: 0,
    properties: {},
    native: record.attributes,
  });
  return { message, undecodable };
}

async function findDeadLetterQueue(sqs: SQSClient, url: string): Promise<string | undefined> {
  const { Attributes } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl: url, AttributeNames: ["RedrivePolicy"] }),
  );
  const policy: { deadLetterTargetArn?: string } = JSON.parse(Attributes?.RedrivePolicy || "{}");
  return policy.deadLetterTargetArn ? parseQueueArn(policy.deadLetterTargetArn).url : undefined;
}
