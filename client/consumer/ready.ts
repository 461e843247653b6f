import { sha256 } from "../../aws/crypto/keys.ts";
import { findReadinessBlockers } from "../../core/broker/destinations/readiness.ts";
import { isNameBlocked, maxNameBlockMs } from "../../core/destination/blocked-name.ts";
import type { ReadyOptions } from "../api/options.ts";
import { waitUntil } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { SpanMqError } from "../errors/errors.ts";

const defaultTimeoutMs = 60_000;

/** Waits until `listBlockers` returns nothing. A timeout names the remaining blockers. */
export async function waitUntilReady(
  listBlockers: () => Promise<readonly string[]>,
  options: ReadyOptions,
): Promise<void> {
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
