import { sha256 } from "../../aws/crypto/keys.ts";
import { SpanMqError, waitUntil } from "../../client/internal.ts";
import { getDeduplicationId, getRecordedKey } from "../../core/delivery/claim-keys.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { isFifoName } from "../../core/destination/fifo.ts";
import { readHeaderDestination } from "../../core/message/decode/decode.ts";
import type { Message } from "../../core/message/message.ts";
import { getSubscriptionQueue } from "../../core/presence/durable.ts";
import { toPosition } from "../../core/standby/position.ts";
import { getSubscriptionTag } from "../../core/standby/subscriptions.ts";
import { countMessages } from "../brokers/queues.ts";
import { moveBody } from "../messages/bodies.ts";
import { decodeMessage } from "../messages/decode.ts";
import { maxScanLoops, maxSkipped, QueueScan, type ScannedRecord } from "../messages/scan.ts";
import type { MoveDurableRequest } from "../types/durables.ts";
import type { Companions } from "./companions.ts";
import type { SubscriptionCopies } from "./copies.ts";
import { type DeliveryProblem, deliverToSubscription } from "./deliver.ts";
import { type End, requireUnchanged } from "./sides.ts";

interface Target extends End {
  readonly hasHad: ((message: Message, heldAt: number) => Promise<boolean>) | undefined;
  readonly copies: SubscriptionCopies;
}

/** How long hidden messages may delay the end of a move. A killed move hides some for a minute. */
const hiddenTimeoutMs = 90_000;

/** A scan of a standard queue adds a loop with each batch after this many messages. */
const maxReadAlone = 100;

/** Returns how many messages it moved, once the source is empty and nothing more can arrive. */
export async function drain(
  source: End,
  target: Target,
  { settleMs, signal, onProgress }: MoveDurableRequest & { readonly settleMs: number },
  companions: Companions,
): Promise<number> {
  let moved = 0;
  let hiddenSince: number | undefined;
  let hasScanned = false;
  await waitUntil(
    async (elapsedMs) => {
      // The target may still be receiving the source's last messages over the link, so those wait.
      // The others go at once, because a side that reopens would repeat the ones that both have had.
      const isEarly = target.hasHad !== undefined && elapsedMs < settleMs;
      if (isEarly && hasScanned) return false;
      hasScanned = true;
      const scan = new QueueScan(source.broker.sqs, source.queue.url);
      await companions.inTurn(async () => {
        const sentBefore = isEarly ? Date.now() - settleMs : Infinity;
        await visitBatches(source, scan, signal, async (records) => {
          const count = await moveBatch(source, target, scan, records, sentBefore);
          moved += count;
          hiddenSince = undefined;
          onProgress?.({ moved });
          companions.onDrain();
        });
      });
      if (elapsedMs < settleMs || !scan.reachedEnd) return false;
      await requireUnchanged(source, target);
      const remaining = await countMessages(source.broker, [source.queue]);
      if (remaining === 0) return true;
      hiddenSince ??= Date.now();
      if (Date.now() - hiddenSince < hiddenTimeoutMs) return false;
      throw await createUnfinishedMoveError(source, {
        why: `${remaining} messages are hidden until their redelivery is due`,
      });
    },
    [signal],
  );
  return moved;
}

/** Runs a scan to its end or first error. One loop keeps a FIFO queue's order. */
async function visitBatches(
  { queue }: End,
  scan: QueueScan,
  signal: AbortSignal | undefined,
  visit: (records: readonly ScannedRecord[]) => Promise<void>,
): Promise<void> {
  const maxLoops = isFifoName(queue.arn) ? 1 : maxScanLoops;
  const errors: unknown[] = [];
  let read = 0;

  async function runLoop(): Promise<void> {
    try {
      for await (const records of scan.hideBatches(maxSkipped, signal)) {
        if (errors.length > 0) return;
        read += records.length;
        if (read > maxReadAlone && loops.length < maxLoops) loops.push(runLoop());
        await visit(records);
      }
    } catch (error) {
      errors.push(error);
    }
  }

  const loops = [runLoop()];
  for (const loop of loops) await loop;
  // A running loop would receive the released messages again.
  await scan.release();
  if (errors.length > 0) throw errors[0];
}

/** Deletes the messages that the target has, and sends it those from before `sentBefore`. */
async function moveBatch(
  source: End,
  target: Target,
  scan: QueueScan,
  records: readonly ScannedRecord[],
  sentBefore: number,
): Promise<number> {
  const sent: ScannedRecord[] = [];
  const originals: Message[] = [];
  const events: Message[] = [];
  const skipped: ScannedRecord[] = [];
  const problems: DeliveryProblem[] = [];
  const groups = Map.groupBy(records, ({ group, id }) => group ?? id);
  await Promise.all(
    [...groups.values()].map(async (group) => {
      for (const record of group) {
        const message = decodeRecord(source, record);
        if (message && (await target.hasHad?.(message, record.sentAt))) {
          skipped.push(record);
          continue;
        }
        if (record.sentAt >= sentBefore) return;
        const result = message
          ? await sendToTarget(source, target, message)
          : { why: "it cannot be decoded" };
        if ("event" in result) {
          sent.push(record);
          originals.push(message as Message);
          events.push(withPosition(source, result.event, record));
          continue;
        }
        problems.push({
          ...result,
          why: `message ${record.id} was not moved, because ${result.why}`,
        });
        return;
      }
    }),
  );
  await target.copies.send(getSubscriptionQueue(target.subscription.consumer), events);
  await Promise.all([recordDeliveries(target, originals), requireUnchanged(source, target)]);
  if ((await scan.delete([...sent, ...skipped])).length > 0)
    problems.push({ why: "moved messages were not deleted, so they will be moved again" });
  const problem = problems.find(({ isOutage }) => isOutage) ?? problems[0];
  if (problem) throw await createUnfinishedMoveError(source, problem);
  return sent.length;
}

/**
 * The source's standby keeps its copies of moved events. If that is the target, these records stop
 * its promotion from sending them again. A failed write only risks that repeat.
 */
async function recordDeliveries(
  { broker, subscription: { consumer, madeAt }, hasHad }: Target,
  messages: readonly Message[],
): Promise<void> {
  if (!hasHad) return;
  const side = { queue: getSubscriptionQueue(consumer), madeAt };
  await broker.settleClaims(messages.map((message) => getRecordedKey(side, message, sha256)));
}

/**
 * Orders a FIFO event by its place in the source's queue, unless it has a position. SNS and an
 * earlier move deliver it without one, and timestamps cannot order a group.
 */
function withPosition(source: End, event: Message, { sequenceNumber }: ScannedRecord): Message {
  if (event.position !== undefined || sequenceNumber === undefined) return event;
  const { broker } = source.broker.config;
  const tag = getSubscriptionTag(getSubscriptionQueue(source.subscription.consumer), sha256);
  return { ...event, position: toPosition(broker, `subscription.${tag}`, sequenceNumber) };
}

function decodeRecord({ broker, subscription }: End, record: ScannedRecord): Message | undefined {
  const topic = readHeaderDestination(record) ?? toDestination(subscription.consumer.destination);
  return decodeMessage(broker, record, topic);
}

async function sendToTarget(
  source: End,
  target: End,
  decoded: Message,
): Promise<DeliveryProblem | { readonly event: Message }> {
  const message = await moveBody(source.broker, target.broker, decoded);
  if (typeof message === "string") return { why: message };
  // The target may have received the message too. With the same id, `once` skips the duplicate.
  const event = { ...message, id: getDeduplicationId(message) };
  return (await deliverToSubscription(target.broker, target.queue, event)) ?? { event };
}

/** Callers can tell an outage: the target's gives `TIMEOUT`, and the source's rejects with the SDK's error. */
async function createUnfinishedMoveError(
  source: End,
  { why, isOutage }: DeliveryProblem,
): Promise<SpanMqError> {
  const remaining = await countMessages(source.broker, [source.queue]);
  return new SpanMqError(
    `${source.label} has stopped collecting, and keeps about ${remaining} messages: ${why}. ` +
      "Run the move again",
    { code: isOutage ? "TIMEOUT" : "MOVE_FAILED" },
  );
}
