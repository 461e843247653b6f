import { SpanMqError } from "../../../client/index.ts";
import {
  type ConnectionContext,
  type ConsumerRegistry,
  isUnmatchedWildcard,
  waitUntil,
} from "../../../client/internal.ts";
import { isNameBlocked, maxNameBlockMs } from "../../../core/destination/blocked-name.ts";
import { splitComposite } from "../../../core/destination/composite.ts";
import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { isPlainQueue, isPlainQueueWildcard } from "./selection-mode.ts";

const timeoutMs = 60_000;
/** As on any network of brokers, a peer that is down must not keep local consumers from opening. */
const peerTimeoutMs = 30_000;
/** The routes of a busy reply queue keep changing, so they may never count as in effect. */
const queueWaitMs = 5_000;
const firstCheckMs = 50;
const steadyCheckMs = 500;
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
 *
 * A queue wildcard waits for no peer. It waits for its own broker if it has a match, because a short
 * `receive` must find the messages that are already there.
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
  const needsPeers = outranksOthers || !isPlainQueueWildcard(context.config, destination);
  if (!needsPeers && (await isUnmatchedWildcard(context, { parts: splitComposite(destination) })))
    return;
  let blockedMs = 0;
  waitingCount += 1;
  const pacedMs = Math.min(waitingCount * checkMsPerConsumer, maxCheckMs);
  await waitUntil(
    async (elapsedMs) => {
      const blockers = await registry.listBlockers();
      const waitsForPeers = blockers.every(isPeerBlocker);
      if (blockers.length === 0 || (waitsForPeers && !needsPeers)) return true;
      if (isPlain && !isFifo(destination) && elapsedMs >= queueWaitMs) {
        if (selector !== undefined) await registry.waitUntilProcessed(signal);
        return true;
      }
      // The wait for the queue name of a deleted subscription does not count towards a timeout.
      if (blockers.some(isNameBlocked)) blockedMs = Math.min(elapsedMs, maxNameBlockMs);
      if (elapsedMs - blockedMs < (waitsForPeers ? peerTimeoutMs : timeoutMs)) return false;
      const name = `a consumer of ${toDestinationKey(destination)}`;
      const text = `${name} is not ready, and is waiting for: ${blockers.join("; ")}`;
      const problem = new SpanMqError(text, { code: "TIMEOUT" });
      if (!waitsForPeers) throw problem;
      context.onProblem(problem);
      return true;
    },
    [signal],
    (elapsedMs) => Math.max(firstCheckMs, Math.min(elapsedMs / 4, steadyCheckMs), pacedMs),
  ).finally(() => {
    waitingCount -= 1;
  });
}

function isPeerBlocker(blocker: string): boolean {
  return blocker.includes(" to put the demand into effect ");
}
