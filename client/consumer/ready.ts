import { sha256 } from "../../aws/crypto/keys.ts";
import { findReadinessBlockers } from "../../core/broker/destinations/readiness.ts";
import { connectionRows } from "../../core/broker/state/rows.ts";
import { isNameBlocked, maxNameBlockMs } from "../../core/destination/blocked-name.ts";
import type { ReadyOptions } from "../api/options.ts";
import { waitUntil } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { SpanMqError } from "../errors/errors.ts";
import type { Announcer } from "./announcer.ts";

const minTimeoutMs = 60_000;
/** Control takes about half as long for a consumer that needs its own queue and subscription. */
const timeoutMsPerConsumer = 100;

/** Waits until `listBlockers` returns nothing. A timeout names the remaining blockers. */
export async function waitUntilReady(
  listBlockers: () => Promise<readonly string[]>,
  options: ReadyOptions,
  consumerCount = 0,
): Promise<void> {
  const defaultTimeoutMs = Math.max(minTimeoutMs, consumerCount * timeoutMsPerConsumer);
  let timeoutMs = options.timeout ?? defaultTimeoutMs;
  await waitUntil(
    async (elapsedMs) => {
      const blockers = await listBlockers();
      if (blockers.length === 0) return true;
      if (options.timeout === undefined && blockers.some(isNameBlocked))
        timeoutMs = defaultTimeoutMs + maxNameBlockMs;
      if (elapsedMs < timeoutMs) return false;
      throw new SpanMqError(
        `not ready after ${timeoutMs / 1_000} s; waiting for:\n  ${blockers.join("\n  ")}`,
        { code: "TIMEOUT" },
      );
    },
    [options.signal],
  );
}

/** Waits until control has applied the announcements. Routing may not be in effect yet. */
export function waitUntilProcessed(
  context: ConnectionContext,
  announcer: Announcer,
  signal: AbortSignal,
): Promise<void> {
  const listBlockers = async (): Promise<string[]> => {
    if ((await readProcessedNumber(context)) >= announcer.lastSent) return [];
    announcer.repeatIfOverdue();
    return [`broker ${context.config.broker} to process the consumers of connection ${context.id}`];
  };
  return waitUntilReady(listBlockers, { signal });
}

/** Returns the number of the announcement that control has applied, or -1 while it applies one. */
export async function readProcessedNumber({ id, stateStore }: ConnectionContext): Promise<number> {
  const { counter = 0, unjudged = [] } = (await connectionRows(stateStore).read(id))?.value ?? {};
  return unjudged.length === 0 ? counter : -1;
}

/** Whether control is waiting for SQS to release the name of a subscription's queue. Never rejects. */
export async function waitsForQueueName(context: ConnectionContext): Promise<boolean> {
  const blockers = await readBlockers(context, 0).catch(() => []);
  return blockers.some(isNameBlocked);
}

/**
 * Describes what the consumers of the numbered announcement are still waiting for.
 *
 * @param onUnprocessed Called if control has not finished with that announcement.
 */
export async function readBlockers(
  { id, stateStore }: ConnectionContext,
  sequenceNumber: number,
  onUnprocessed?: () => void,
): Promise<string[]> {
  const blockers = await findReadinessBlockers(stateStore, sha256, id, sequenceNumber, Date.now());
  const denial = blockers.find(({ isDenied }) => isDenied);
  if (denial) throw new SpanMqError(denial.for, { code: "ACCESS_DENIED" });
  if (blockers.some(({ destination }) => destination === "")) onUnprocessed?.();
  return blockers.map((blocker) => `${blocker.destination} ${blocker.for}`.trim());
}
