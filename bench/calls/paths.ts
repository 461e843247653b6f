import { PublishBatchCommand } from "@aws-sdk/client-sns";
import { isFifoName } from "../../core/destination/fifo.ts";
import type { BenchNetwork, BrokerHandle } from "../harness/network.ts";
import {
  body,
  createFifoFields,
  type QueueHandle,
  sendBatches,
  sendFifoBatches,
  tenIds,
} from "../harness/queues.ts";
import { addLimits, type Limit, limits } from "../limits.ts";

/** A route through one broker whose AWS calls the benchmark counts. */
export interface Path {
  readonly path: string;
  readonly from: string;
  readonly to: string;
  readonly broker: "a" | "b";
  /** The queue that dispatch reads the messages from. */
  begins(world: BenchNetwork): QueueHandle;
  /** A backlog drain receives the messages, instead of an event source. */
  readonly isDrain?: true;
  /** The destination is FIFO, so its routing view is never cached. */
  readonly isFifo?: true;
  /** SNS, not dispatch, moves the message between regions. */
  readonly carriedBySns?: true;
  /** Limits on SQS calls and DynamoDB writes per message. */
  readonly atMost?: { readonly sqs: Limit; readonly writes: Limit };
  send(world: BenchNetwork, messages: number): Promise<void>;
  ends(world: BenchNetwork): readonly QueueHandle[];
  /** Copies of each message that arrive. @default 1 */
  readonly copies?: number;
}

const queueHop = { sqs: limits.sqsOfQueueHop, writes: limits.auditWrites };
const linkHop = { ...queueHop, writes: limits.linkWrites };

/** Dispatch claims each of a composite's two destinations, and settles them together. */
const composite = {
  sqs: addLimits(limits.sqsOfQueueHop, limits.sqsOfFurtherTarget),
  writes: limits.compositeWrites,
};

function ingress({ a }: BenchNetwork): QueueHandle {
  return a.ingress;
}

function inbound({ b }: BenchNetwork): QueueHandle {
  return b.inbound;
}

export const paths: readonly Path[] = [
  {
    path: "queue, local consumers",
    from: "ingress",
    to: "queue",
    broker: "a",
    begins: ingress,
    atMost: queueHop,
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://near"),
    ends: ({ a }) => [a.queue("near")],
  },
  {
    path: "queue hop, one candidate: sender",
    from: "ingress",
    to: "inbound",
    broker: "a",
    begins: ingress,
    atMost: { ...queueHop, writes: limits.linkSendWrites },
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://far"),
    ends: ({ b }) => [b.queue("far")],
  },
  {
    path: "queue hop, one candidate: receiver",
    from: "inbound",
    to: "queue",
    broker: "b",
    begins: inbound,
    atMost: linkHop,
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://far"),
    ends: ({ b }) => [b.queue("far")],
  },
  {
    path: "queue, two candidates",
    from: "ingress",
    to: "queue or inbound",
    broker: "a",
    begins: ingress,
    atMost: {
      sqs: addLimits(limits.sqsOfQueueHop, limits.sqsOfFurtherTarget),
      writes: addLimits(limits.auditWrites, limits.shareWrites),
    },
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://shared"),
    ends: ({ a, b }) => [a.queue("shared"), b.queue("shared")],
  },
  {
    path: "queue, no consumer",
    from: "ingress",
    to: "queue",
    broker: "a",
    begins: ingress,
    atMost: { ...queueHop, writes: addLimits(limits.auditWrites, limits.backlogWrites) },
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://idle"),
    ends: ({ a }) => [a.queue("idle")],
  },
  {
    path: "composite, two local queues",
    from: "ingress",
    to: "both queues",
    broker: "a",
    begins: ingress,
    atMost: composite,
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://near,second"),
    ends: ({ a }) => [a.queue("near"), a.queue("second")],
    copies: 2,
  },
  {
    path: "composite, local and remote queue",
    from: "ingress",
    to: "queue and inbound",
    broker: "a",
    begins: ingress,
    atMost: composite,
    send: ({ a }, messages) => sendBatches(a.ingress, messages, "queue://near,far"),
    ends: ({ a, b }) => [a.queue("near"), b.queue("far")],
    copies: 2,
  },
  {
    path: "queue hop, FIFO: sender",
    from: "ingress.fifo",
    to: "inbound.fifo",
    broker: "a",
    begins: ({ a }) => a.ingressFifo,
    isFifo: true,
    atMost: queueHop,
    send: ({ a }, messages) => sendFifoBatches(a.ingressFifo, messages, "queue://far.fifo"),
    ends: ({ b }) => [b.queue("far.fifo")],
  },
  {
    path: "queue hop, FIFO: receiver",
    from: "inbound.fifo",
    to: "queue",
    broker: "b",
    begins: ({ b }) => b.inboundFifo,
    isFifo: true,
    atMost: linkHop,
    send: ({ a }, messages) => sendFifoBatches(a.ingressFifo, messages, "queue://far.fifo"),
    ends: ({ b }) => [b.queue("far.fifo")],
  },
  {
    path: "topic hop: receiver",
    from: "inbound",
    to: "topic",
    broker: "b",
    begins: inbound,
    carriedBySns: true,
    atMost: { sqs: limits.sqsOfTopicHop, writes: limits.linkWrites },
    send: ({ a }, messages) => publishBatches(a, "prices", messages),
    ends: ({ subscriber }) => [subscriber],
  },
  {
    path: "topic hop, direct: receiver",
    from: "inbound",
    to: "a client's queue",
    broker: "b",
    begins: inbound,
    carriedBySns: true,
    // On this path, dispatch sends to the subscriber's queue itself.
    atMost: {
      sqs: addLimits(limits.sqsOfTopicHop, limits.sqsOfFurtherTarget),
      writes: limits.linkWrites,
    },
    send: ({ a }, messages) => publishBatches(a, "quotes", messages),
    ends: ({ clientQueue }) => [clientQueue],
  },
  {
    path: "topic hop, FIFO: sender",
    from: "feed.fifo",
    to: "inbound.fifo",
    broker: "a",
    begins: ({ a }) => a.feedFifo,
    isFifo: true,
    atMost: linkHop,
    send: ({ a }, messages) => publishBatches(a, "prices.fifo", messages),
    ends: ({ fifoSubscriber }) => [fifoSubscriber],
  },
  {
    path: "topic hop, FIFO: receiver",
    from: "inbound.fifo",
    to: "topic",
    broker: "b",
    begins: ({ b }) => b.inboundFifo,
    isFifo: true,
    atMost: { sqs: limits.sqsOfTopicHop, writes: limits.linkWrites },
    send: ({ a }, messages) => publishBatches(a, "prices.fifo", messages),
    ends: ({ fifoSubscriber }) => [fifoSubscriber],
  },
  {
    path: "sent straight to the queue: drain pass",
    from: "queue",
    to: "inbound",
    broker: "a",
    begins: ({ a }) => a.queue("far"),
    isDrain: true,
    send: ({ a }, messages) => sendBatches(a.queue("far"), messages),
    ends: ({ b }) => [b.queue("far")],
  },
];

async function publishBatches(
  { at, clients }: BrokerHandle,
  topic: string,
  messages: number,
): Promise<void> {
  const TopicArn = at.topicArn(at.topic(topic));
  for (let sent = 0; sent < messages; sent += tenIds.length) {
    const entries = tenIds.map(({ Id }) => ({
      Id,
      Message: body,
      ...(isFifoName(topic) && createFifoFields()),
    }));
    await clients.sns.send(
      new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries: entries }),
    );
  }
}
