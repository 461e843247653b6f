import { describe, expect, test } from "vitest";
import { runBacklog } from "../../bench/busy/backlog.ts";
import { runFailure } from "../../bench/busy/failure.ts";
import { runFold } from "../../bench/busy/folds.ts";
import { runMixFolds, runMixPromotion } from "../../bench/busy/mix-scenarios.ts";
import { runFifoBacklog, runLateCopies, runQueue, runTopic } from "../../bench/busy/scenarios.ts";
import { runsReleaseTests } from "../support/release-only.ts";

const size = { perSecond: 5, minutes: 3 };

function failOnLog(line: string): never {
  throw new Error(line);
}

test("a promotion recovers the open messages of a generated history, and no consumed one", async () => {
  const { messages, lastMs } = await runQueue(size, failOnLog);
  // Two of each minute, and those of the last second.
  expect(messages).toBe(2 * size.minutes + size.perSecond);
  expect(Number.isFinite(lastMs)).toBe(true);
});

test("a promotion of the mix recovers every due and scheduled message, once and in order", async () => {
  const destinations = { queue: 2, fifo: 1, topic: 1 };
  const mix = { destinations, perSecond: 8, minutes: 60, renewals: 1 };
  const { due, endMs, scheduled } = await runMixPromotion(mix, { isWhole: true }, failOnLog);
  const lastMs = Math.max(...Object.values(due).map((kind) => kind.lastMs));
  expect([lastMs, endMs].map(Number.isFinite)).toEqual([true, true]);
  // The FIFO queue's consumer is ten seconds behind.
  expect(due.fifo.messages).toBe(20);
  expect(scheduled).toBeGreaterThan(200);
});

// CI runs one promotion for each of the two generators of a standby's objects.
describe.runIf(runsReleaseTests)("the other cases:", () => {
  test("a fold stores a late copy in a generated page", async () => {
    expect(Number.isFinite(await runLateCopies(size, 1, failOnLog))).toBe(true);
  });

  test("a fold leaves no segment of several queues' two minutes", async () => {
    const plain = {
      ...size,
      kind: "queue",
      queues: 5,
      behindMinutes: 2,
      bodyBytes: 20_000,
    } as const;
    expect(Number.isFinite((await runFold(plain, 60_000, failOnLog)).foldMs)).toBe(true);
  });

  test("folds leave no segment of a mix whose pages are large", async () => {
    const mix = { destinations: { queue: 1, topic: 1 }, perSecond: 24, minutes: 60, renewals: 1 };
    const folds = await runMixFolds(mix, 2, failOnLog);
    expect(folds.map(({ foldMs }) => foldMs < 60_000)).toEqual([true, true]);
  });

  test("a subscriber gets the last events of a generated topic, whose pages are then scanned", async () => {
    const { recentMs, pageMs } = await runTopic({ ...size, minutes: 20 }, 2, failOnLog);
    expect([recentMs, pageMs].map(Number.isFinite)).toEqual([true, true]);
  });

  test("a promotion recovers a generated FIFO backlog", async () => {
    const { readMs } = await runFifoBacklog({ perSecond: 1, minutes: 1 }, failOnLog);
    expect(Number.isFinite(readMs)).toBe(true);
  });

  test.for([true, false])(
    "shares recover a generated standard backlog (routed: %s)",
    async (isRouted) => {
      const backlog = { perSecond: 5, minutes: 1, writesPerSecond: 50, isRouted };
      const { messages, lagMs } = await runBacklog(backlog, failOnLog);
      expect([messages, Number.isFinite(lagMs)]).toEqual([300, true]);
    },
  );

  test("a case that cannot finish ends, and says what it waited for", async () => {
    const lines: string[] = [];
    await runFailure(
      { ...size, kind: "queue" },
      (line) => lines.push(line),
      async ({ waitUntil }) => void (await waitUntil("a miracle", () => false, 1_000)),
    );
    expect(lines).toEqual([expect.stringContaining("did not finish: a miracle")]);
  });
});
