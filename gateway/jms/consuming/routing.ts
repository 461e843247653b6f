import { SpanMqError } from "../../../client/index.ts";
import {
  type ConnectionContext,
  type ConsumerRegistry,
  waitUntil,
} from "../../../client/internal.ts";
import { isNameBlocked, maxNameBlockMs } from "../../../core/destination/blocked-name.ts";
import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { isPlainQueue } from "./selection-mode.ts";

const timeoutMs = 60_000;
/** As on any network of brokers, a peer that is down must not keep local consumers from opening. */
const peerTimeoutMs = 30_000;
/** The routes of a busy reply queue keep changing, so they may never count as in effect. */
const queueWaitMs = 5_000;
const minCheckMs = 500;
const maxCheckMs = 3_000;
/** Each consumer reads several rows for a check, so many that open together check less often. */
const checkMsPerConsumer = 3;
let waitingCount = 0;

interface RoutedConsumer {
  readonly destination: Destination;
  readonly selector: string | undefined;
  /** Whether the consumer is exclusive, or has a higher priority than the default. */
  readonly outranksOthers?: boolean;
}

/**
 * Waits until the broker routes to a new consumer. JMS promises a subscriber every message that is
 * published after it was created, and a virtual topic's queue stands for a subscriber. Any other
 * queue keeps its messages, so a consumer that shares it waits only if it outranks others.
 */
export async function waitForRouting(
  context: ConnectionContext,
  registry: ConsumerRegistry,
  consumer: RoutedConsumer,
  signal: AbortSignal,
): Promise<void> {
  const { destination, selector, outranksOthers } = consumer;
  registry.checkGrants();
  const isPlain = isPlainQueue(context.config, destination);
  // The exclusive consumer of a FIFO queue can stand by for any length of time.
  const waitsForRank = outranksOthers && !isFifo(destination);
  if (isPlain && selector === undefined && !waitsForRank) return;
  let blockedMs = 0;
  waitingCount += 1;
  await waitUntil(
    async (elapsedMs) => {
      const blockers = await registry.listBlockers();
      if (blockers.length === 0) return true;
      if (isPlain && !isFifo(destination) && elapsedMs >= queueWaitMs) {
        if (selector !== undefined) await registry.waitUntilProcessed(signal);
        return true;
      }
      // The wait for the queue name of a deleted subscription does not count towards a timeout.
      if (blockers.some(isNameBlocked)) blockedMs = Math.min(elapsedMs, maxNameBlockMs);
      const waitsForPeers = blockers.every(isPeerBlocker);
      if (elapsedMs - blockedMs < (waitsForPeers ? peerTimeoutMs : timeoutMs)) return false;
      const name = `a consumer of ${toDestinationKey(destination)}`;
      const text = `${name} is not ready, and is waiting for: ${blockers.join("; ")}`;
      const problem = new SpanMqError(text, { code: "TIMEOUT" });
      if (!waitsForPeers) throw problem;
      context.onProblem(problem);
      return true;
    },
    [signal],
    Math.min(Math.max(minCheckMs, waitingCount * checkMsPerConsumer), maxCheckMs),
  ).finally(() => {
    waitingCount -= 1;
  });
}

function isPeerBlocker(blocker: string): boolean {
  return blocker.includes(" to put the demand into effect ");
}
