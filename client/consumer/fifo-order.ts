import { countQueueMessages } from "../../aws/sqs/depths.ts";
import { needsPrivateQueue } from "../../core/broker/handover/private-queue.ts";
import type { DestinationKey } from "../../core/destination/destination.ts";
import { buildClientPresence } from "../../core/presence/consumers.ts";
import { type ConsumerSpec, defaultPrefetchSize } from "../../core/presence/presence.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { adviseIfDenied } from "../errors/denial.ts";
import { SpanMqError } from "../errors/errors.ts";

/**
 * Gives a FIFO queue's new consumer a private queue if it could otherwise read the backlog ahead of
 * earlier messages. The broker creates one for a consumer with a `prefetchSize`.
 *
 * Never rejects. After a failed read the consumer gets a private queue, which keeps the order.
 */
export async function protectFifoOrder(
  context: ConnectionContext,
  spec: ConsumerSpec,
): Promise<ConsumerSpec> {
  const checks = buildClientPresence({ connection: context.id, consumers: [spec] }, 0)
    .filter(({ ownQueue }) => ownQueue === undefined)
    .map(({ destination }) => isSharingUnsafe(context, destination));
  const isUnsafe = (await Promise.all(checks)).includes(true);
  return isUnsafe ? { ...spec, prefetchSize: defaultPrefetchSize } : spec;
}

async function isSharingUnsafe(
  { config, stateStore, addresses, sqs, onProblem }: ConnectionContext,
  key: DestinationKey,
): Promise<boolean> {
  try {
    return await needsPrivateQueue(
      {
        stateStore,
        countMessages: (queue) => countQueueMessages(sqs, addresses.queueOf(queue).url),
      },
      config,
      key,
    );
  } catch (cause) {
    const text =
      `could not check where the earlier messages of ${key} are, so its consumer gets a private queue: ` +
      adviseIfDenied(
        cause,
        "check that the client may read the state table and the queue (grantConsume allows it)",
      );
    onProblem(new SpanMqError(text, { code: "STORE_UNAVAILABLE", cause }));
    return true;
  }
}
