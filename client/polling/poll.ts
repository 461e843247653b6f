import type { Message, SQSClient } from "@aws-sdk/client-sqs";
import pLimit from "p-limit";
import { maxBatchEntries } from "../../aws/transport/batches.ts";
import type { TransportRecord } from "../../core/message/message.ts";
import { TaskSet } from "../async/tasks.ts";
import { onAbort } from "../async/waiting.ts";
import type { Outcome } from "../handling/outcome.ts";
import { startLinger } from "../transport/linger.ts";
import type { PauseGate } from "../watch/queue-pauses.ts";
import type { WorkerControl } from "../worker/control.ts";
import type { Capacity } from "./flow-control.ts";
import { InFlightMessage, type InFlightOptions } from "./in-flight.ts";
import { toMessageKey } from "./known-messages.ts";
import { createReceiver, type ReceiverOptions } from "./receiver.ts";
import { createSourceQueue } from "./source-queue.ts";

/** Bounds the messages that a consumer holds beyond the capacity of its flow control. */
const maxUncountedFollowers = 100;
const deferredDeleteLingerMs = 50;

/** The part of p-limit that is used here. It is bundled, so published types cannot import it. */
type LimitFunction = <T>(task: () => Promise<T>) => Promise<T>;

export interface PollOptions extends ReceiverOptions, Omit<InFlightOptions, "visibilitySeconds"> {
  /** Overrides the queue's visibility timeout. Called for each receive. */
  readonly getVisibilitySeconds?: () => number | undefined;
  readonly sqs: SQSClient;
  /** The number of handler slots for this queue. */
  readonly concurrency: number;
  /** Also bounds the concurrent handlers of several queues together. */
  readonly sharedLimit?: LimitFunction | undefined;
  readonly prefetchSize?: number | undefined;
  /** Takes the place of `prefetchSize`. */
  readonly flow?: Capacity | undefined;
  /** Applies pauses, the rate limit and the memory bound of batches. */
  readonly control?: WorkerControl | undefined;
  /** Applies an operator's pause. */
  readonly pauseGate?: PauseGate | undefined;
  /** Starts a group's next handler without waiting for SQS to delete the previous message. */
  readonly overlapsDeletes?: boolean;
  /**
   * Like `overlapsDeletes` for one acknowledged message, whose delete may also wait for a batch.
   */
  readonly defersDelete?: (record: TransportRecord) => boolean;
  readonly confirmsDelete?: (record: TransportRecord) => boolean;
  /** Never rejects. */
  readonly handle: (record: TransportRecord, inFlight: InFlightMessage) => Promise<Outcome>;
  /** Awaited before each receive, so it can suspend polling. Never rejects. */
  readonly beforeReceive?: (() => Promise<void>) | undefined;
  /** Runs before a message returns to its queue without having been handled. */
  readonly onUnhandled?: ((record: TransportRecord) => void) | undefined;
  readonly onDeleted?: (record: TransportRecord) => void;
  /** Runs if SQS does not delete an acknowledged message. Never rejects. */
  readonly onDeleteFailed?: (record: TransportRecord) => Promise<void>;
}

const maxConcurrentReceives = 32;

/** What a consumer holds from one queue, and what it has asked for. */
export interface QueueLoad {
  /** Handler slots in use or waited for: one per standard message, or per FIFO group and receive. */
  slots: number;
  /** Slots whose standard message has been handled and is being deleted. */
  deletingSlots: number;
  /** Messages that are not yet acknowledged or returned. */
  messages: number;
  /** Receives in flight, and the messages that they can return. */
  receives: number;
  requestedMessages: number;
  /** How many receives in a row were full and may overlap, which indicates a backlog. */
  fullReceives: number;
}

/**
 * Consumes one queue until the signal aborts, then waits for the receives and running handlers.
 *
 * A handler slot serves either a single message of a standard queue, or the messages of one FIFO
 * group from one receive. The loop polls whenever a slot is free.
 *
 * Crash window: a slot stays taken until its message is deleted, even if the next one has already
 * been received. A crash therefore repeats at most one handler per slot. With
 * `overlapsDeletes` or `defersDelete`, it can repeat all the messages of a slot.
 */
export async function pollQueue(options: PollOptions): Promise<void> {
  const { concurrency, signal, flow, control, monitor } = options;
  const queue = createSourceQueue(options.sqs, options.url, options.onProblem);
  const receive = createReceiver(options, () => flow !== undefined && load.messages > 0);
  const tasks = new TaskSet();
  const polls = control?.polls ?? tasks;
  const takeSlot = pLimit(concurrency);
  const load: QueueLoad = {
    slots: 0,
    deletingSlots: 0,
    messages: 0,
    receives: 0,
    requestedMessages: 0,
    fullReceives: 0,
  };
  let maxSize = maxBatchEntries;
  let onLoadChanged: (() => void) | undefined;

  async function receiveBatch(size: number): Promise<void> {
    load.receives += 1;
    load.requestedMessages += size;
    if (options.beforeReceive) await options.beforeReceive();
    maxSize = await queue.getMaxReceiveSize();
    // After a pause, `size` is out of date, so the loop chooses it again.
    const wasPaused = await options.pauseGate?.waitWhilePaused(signal);
    const isStopped = signal.aborted || wasPaused || control?.isPaused;
    const visibilitySeconds = options.getVisibilitySeconds?.();
    const wanted = { maxMessages: Math.min(size, maxSize), visibilitySeconds };
    const received = isStopped ? [] : await polls.run(() => receive(wanted));
    load.receives -= 1;
    load.requestedMessages -= size;
    const messages = admit(received, visibilitySeconds);
    // FIFO batches never overlap, because responses could arrive out of order. Single messages
    // may, because SQS returns no other message of a group while one is in flight.
    const isFull = messages.length === maxSize && (maxSize === 1 || messages.every(isStandard));
    load.fullReceives = isFull ? load.fullReceives + 1 : 0;
    // `record.group` is the FIFO MessageGroupId. A standard message forms a group by itself.
    const groups = Map.groupBy(messages, ({ record }, index) => record.group ?? index);
    control?.noteReceived(groups.size);
    for (const group of groups.values()) void runGroup(group);
    onLoadChanged?.();
  }

  /** Returns the messages to handle. One that is still held only gets its new receipt handle. */
  function admit(received: Message[], visibilitySeconds: number | undefined): InFlightMessage[] {
    const { url, maxExtensionMs, known, onProblem } = options;
    const inFlightOptions = { visibilitySeconds, maxExtensionMs, known, onProblem };
    const admitted: InFlightMessage[] = [];
    const heldGroups = new Set<string | undefined>();
    for (const raw of received) {
      if (known?.held.get(toMessageKey(url, raw.MessageId))?.renew(raw.ReceiptHandle ?? "")) {
        heldGroups.add(raw.Attributes?.MessageGroupId);
        continue;
      }
      const message = new InFlightMessage(raw, queue, inFlightOptions);
      // It would overtake the held message of its FIFO group if that one failed.
      if (!isStandard(message) && heldGroups.has(message.record.group))
        void tasks.run(() => returnUnhandled(message, options));
      else admitted.push(message);
    }
    return admitted;
  }

  async function runGroup(group: readonly InFlightMessage[]): Promise<void> {
    load.slots += 1;
    load.messages += group.length;
    let isDeleting = false;

    function onDeleting(): void {
      if (!group.every(isStandard)) return;
      isDeleting = true;
      load.deletingSlots += 1;
      onLoadChanged?.();
    }

    await tasks.run(
      () => takeSlot(() => processGroup(group, options, onDeleting)),
      group[0]?.record.group,
    );
    if (isDeleting) load.deletingSlots -= 1;
    load.slots -= 1;
    load.messages -= group.length;
    onLoadChanged?.();
  }

  const wake = (): void => onLoadChanged?.();
  flow?.onCapacityChanged(wake);
  const detach = control?.attach({ onRoom: wake, getFault: () => monitor?.fault });
  // Without capacity, there may be no receive or handler whose end would wake the loop.
  onAbort(signal, wake);
  while (!signal.aborted) {
    const prefetchSize = flow ? getFlowPrefetchSize(flow, load) : options.prefetchSize;
    const room = (control?.getRoom() ?? Infinity) + load.messages;
    const size = chooseReceiveSize(
      load,
      concurrency,
      Math.min(prefetchSize ?? room, room),
      maxSize,
    );
    if (size > 0) {
      void tasks.run(() => receiveBatch(size));
      continue;
    }
    await new Promise<void>((resolve) => {
      onLoadChanged = resolve;
    });
  }
  detach?.();
  await tasks.drain();
}

/**
 * A FIFO group hands its owner one message at a time, so the rest of its batch must not use up the
 * capacity. Otherwise one slow group would keep the other groups from being received.
 *
 * An owner that acknowledges whole batches faster than SQS deletes them gets that many ahead, up to
 * its capacity. This hides its round trip. A slow owner gets none, so it starves no other consumer.
 */
function getFlowPrefetchSize(flow: Capacity, load: Readonly<QueueLoad>): number {
  const followerCount = Math.min(load.messages - load.slots, maxUncountedFollowers);
  const capacity = flow.getCapacity();
  const recentCount = Math.min(load.deletingSlots, capacity);
  const readAheadCount = recentCount - (recentCount % maxBatchEntries);
  return capacity + load.deletingSlots + followerCount + readAheadCount;
}

function isStandard({ record }: InFlightMessage): boolean {
  return record.group === undefined;
}

/**
 * Handles messages in order. After one that is not deleted, the rest return to the queue. A delete
 * that fails after the next handler has started only repeats a message that was handled.
 */
async function processGroup(
  group: readonly InFlightMessage[],
  options: PollOptions,
  onDeleting: () => void,
): Promise<void> {
  const waiting = [...group];
  const deletes: Promise<void>[] = [];
  let hasFailedDelete = false;
  while (!hasFailedDelete) {
    const message = waiting.shift();
    if (!message) break;
    const isAcknowledged = await handleMessage(message, options);
    if (waiting.length === 0) options.control?.noteFinished();
    if (!isAcknowledged) break;
    const isDeferred = options.defersDelete?.(message.record) ?? false;
    // The last delete of a FIFO batch is not deferred. SQS returns no more messages of a group
    // until the received ones are deleted.
    const lingers = isDeferred && (waiting.length > 0 || isStandard(message));
    const deleted = deleteMessage(message, options, lingers).then((isDeleted) => {
      hasFailedDelete ||= !isDeleted;
    });
    onDeleting();
    if (options.overlapsDeletes || isDeferred) deletes.push(deleted);
    else await deleted;
    // This costs no redelivery: a FIFO queue that limits receives is read one message at a time.
    if (options.control?.isPaused) break;
    if (waiting.length > 0 && (await options.pauseGate?.isPaused())) break;
  }
  if (waiting.length > 0) options.control?.noteFinished();
  if (deletes.length === 0 && waiting.length === 0) return;
  await Promise.all([...deletes, ...waiting.map((next) => returnUnhandled(next, options))]);
}

/** Returns whether the handler acknowledged the message. Otherwise it returns to the queue. */
async function handleMessage(message: InFlightMessage, options: PollOptions): Promise<boolean> {
  const { sharedLimit, signal, handle } = options;
  // While the message waited for a slot, the consumer may have closed, or the visibility timeout
  // may have ended and let another consumer receive it.
  const run = (): Promise<Outcome | "unhandled"> =>
    signal.aborted || !message.isHidden
      ? Promise.resolve("unhandled")
      : handle(message.record, message);
  const outcome = await (sharedLimit ? sharedLimit(run) : run());
  if (outcome === "acknowledge") return true;
  if (outcome === "unhandled") await returnUnhandled(message, options);
  else if (outcome === "retry") message.abandon();
  else await message.release(outcome.later);
  return false;
}

/** Returns whether SQS deleted the message. */
async function deleteMessage(
  message: InFlightMessage,
  options: PollOptions,
  lingers: boolean,
): Promise<boolean> {
  const linger = lingers
    ? startLinger(deferredDeleteLingerMs, undefined, options.signal)
    : undefined;
  const isDeleted = await message.acknowledge(linger, options.confirmsDelete?.(message.record));
  if (isDeleted) options.onDeleted?.(message.record);
  else await options.onDeleteFailed?.(message.record);
  return isDeleted;
}

async function returnUnhandled(message: InFlightMessage, options: PollOptions): Promise<void> {
  options.onUnhandled?.(message.record);
  if (message.isHidden) await message.release(0);
  else message.abandon();
}

/**
 * Returns how many messages to request now, or 0 to wait until the load changes.
 *
 * Normally, one receive at a time asks for the free slots. During a backlog, receives also overlap
 * deletes and each other. Such a receive asks for a full batch, so it adds no call per message.
 * Each full response allows one more parallel receive, so a short burst causes few empty ones.
 */
export function chooseReceiveSize(
  load: Readonly<QueueLoad>,
  concurrency: number,
  prefetchSize = Number.POSITIVE_INFINITY,
  maxSize = maxBatchEntries,
): number {
  const freeSlots = concurrency - load.slots - load.requestedMessages;
  const freePrefetch = prefetchSize - load.messages - load.requestedMessages;
  const mayOverlap =
    load.fullReceives > 0 && load.receives < Math.min(load.fullReceives + 1, maxConcurrentReceives);
  if (mayOverlap && Math.min(freeSlots + load.deletingSlots, freePrefetch) >= maxSize)
    return maxSize;
  if (load.receives > 0) return 0;
  return Math.max(0, Math.min(freeSlots, freePrefetch, maxSize));
}
