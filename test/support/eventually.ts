import { setTimeout as sleep } from "node:timers/promises";
import { expect, vi } from "vitest";

/** Polling options, in milliseconds, that allow for a heavily loaded machine. */
export const longWait = { timeout: 130_000, interval: 20 };

/**
 * Polls `read` until the chained assertion passes. Concurrent tests must use `vi.waitUntil`
 * instead, because `expect.poll` depends on the current test.
 */
export function eventually<T>(read: () => T) {
  return expect.poll(pace(read), longWait);
}

/**
 * Makes each attempt of a poll first pause for four times as long as the previous one took, up to
 * a second. A poll that calls an emulator would otherwise use a whole core while it waits.
 */
export function pace<T>(read: () => T | Promise<T>): () => Promise<T> {
  let pauseMs = 0;
  return async () => {
    if (pauseMs > 1 && !vi.isFakeTimers()) await sleep(pauseMs);
    const startedAt = performance.now();
    try {
      return await read();
    } finally {
      pauseMs = Math.min(4 * (performance.now() - startedAt), 1_000);
    }
  };
}

/** Waits for the condition, and returns false on timeout. */
export function becomesTrue(
  condition: () => boolean | Promise<boolean>,
  seconds: number,
): Promise<boolean> {
  return vi.waitUntil(condition, { timeout: seconds * 1_000, interval: 100 }).catch(() => false);
}
