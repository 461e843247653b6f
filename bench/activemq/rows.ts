import { batch } from "../harness/queues.ts";
import { assumptions } from "../model/assumptions.ts";

/** One kind of work for `test/brokers/java/JmsBenchmark.java`. */
export interface Row {
  readonly action:
    | "send"
    | "sendUnpooled"
    | "consume"
    | "sendAndConsume"
    | "request"
    | "commitBatch";
  readonly queue: "orders" | "orders.fifo" | "quotes" | "direct";
  /** The messages of one round, which takes the gateway about a second. */
  readonly messages: { readonly gateway: number; readonly activemq: number };
  /** The lower bound of the time per message, from the AWS calls that must run in sequence. */
  readonly limitMs: number;
  readonly sessions?: number;
  /** Makes the sessions transacted. */
  readonly commitEvery?: number;
  readonly isAsync?: boolean;
  readonly defersDeletes?: boolean;
}

const { sqs, dynamodb } = assumptions.callMs;
/** The client library has up to 32 calls in flight for one queue. */
const pipelinedMs = sqs / (32 * batch);
/**
 * Dispatch sends a group's messages singly. It receives, claims, settles and deletes ten at once.
 */
const fifoDispatchMs = sqs + (sqs + 2 * dynamodb) / batch;

const slow = { gateway: 60, activemq: 500 };
const medium = { gateway: 500, activemq: 500 };
const fast = { gateway: 5_000, activemq: 5_000 };
const send = { action: "send", queue: "orders", messages: slow, limitMs: sqs } as const;
const consume = { ...send, action: "consume" } as const;
const commit = { ...consume, commitEvery: 1 } as const;
/** SQS returns a group's next ten messages once the previous ten are deleted. */
const fifoRuns = { queue: "orders.fifo", messages: medium, limitMs: sqs / batch } as const;
const request = { action: "request", messages: { gateway: 60, activemq: 200 } } as const;

/** One atomic commit of this many inputs, and as many outputs. It stores, sends and then deletes. */
function toBatchRow(count: number): Row {
  const limitMs = (dynamodb + 2 * Math.max(sqs, count * pipelinedMs)) / count;
  const messages = { gateway: count, activemq: count };
  return { action: "commitBatch", queue: "orders", messages, limitMs };
}

/**
 * Rows run in this order. The listeners warm the gateway up for the requests. The batch and send
 * rows come last, because they stop the broker's routing.
 */
export const rows = {
  "auto-acknowledge": { ...consume, messages: fast, limitMs: pipelinedMs },
  commit,
  "commit-10-listeners": { ...commit, sessions: 10, messages: medium, limitMs: sqs / 10 },
  "commit-deferred": {
    ...commit,
    defersDeletes: true,
    messages: { gateway: 2_500, activemq: 500 },
    limitMs: pipelinedMs,
  },
  "fifo-auto-acknowledge": {
    ...consume,
    ...fifoRuns,
    messages: { gateway: medium.gateway, activemq: fast.activemq },
  },
  "fifo-commit": { ...commit, queue: "orders.fifo" },
  "fifo-commit-deferred": { ...commit, ...fifoRuns, defersDeletes: true },
  // The request enters and leaves two SQS queues, in half a round trip each. The reply passes in
  // memory.
  request: { ...request, queue: "quotes", limitMs: 2 * sqs + dynamodb },
  "request-direct": { ...request, queue: "direct", limitMs: sqs },
  "fifo-end-to-end": {
    action: "sendAndConsume",
    queue: "orders.fifo",
    messages: { gateway: 150, activemq: 500 },
    limitMs: fifoDispatchMs,
  },
  "batch-10": toBatchRow(10),
  "batch-1000": toBatchRow(1_000),
  "batch-5000": toBatchRow(5_000),
  send,
  "send-10-sessions": { ...send, sessions: 10, messages: medium, limitMs: sqs / 10 },
  "send-async": { ...send, isAsync: true, messages: fast, limitMs: pipelinedMs },
  "send-transacted": { ...send, commitEvery: 100, messages: fast, limitMs: sqs / 100 },
  "send-unpooled": { ...send, action: "sendUnpooled", messages: { gateway: 50, activemq: 100 } },
  "fifo-send": { ...send, queue: "orders.fifo" },
} as const satisfies Record<string, Row>;

export type RowName = keyof typeof rows;
export const rowNames = Object.keys(rows) as RowName[];
