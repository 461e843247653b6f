import { expect } from "vitest";
import { type BatchOptions, runBatch } from "./batch.ts";
import { generateProgram } from "./generate.ts";
import { generateWorkerProgram } from "./workers/generate.ts";
import { generateListenerProgram } from "./workers/generate-listeners.ts";
import { generatePublisherProgram } from "./workers/generate-publishers.ts";

/** A seed repeats the program but not its timing, so each of the first three faults has two seeds. */
const sampleSeeds = [
  // A send vanished when its transaction also browsed.
  ...[103, 495],
  // A connection's close failed the messages that an idle consumer had prefetched.
  ...[141, 255],
  // Each prefetch at the other gateway counted as a delivery.
  ...[67, 95],
  // Qpid JMS, cuts, FIFO queues, topics and durable subscriptions.
  ...[5, 13, 24, 31, 32, 34],
];

/** These have no kill and no long outage, which would wait for a visibility timeout. */
const workerSeeds = [
  // FIFO outputs overtook a commit whose send had failed.
  41,
  // A received message vanished when it was sent on with its `_AMQ_DUPL_ID`.
  46,
  // A commit of more than 99 inputs was refused.
  845,
];

const listenerSeeds = [
  // Throttled sends closed the connection, and the listener stopped.
  23,
  // A job with too many sends blocked its queue.
  14,
];

const publisherSeeds = [
  // This seed found duplicates after the retry of a publish whose response was lost.
  4,
  // A crashed client kept its client id while its sends waited.
  6,
];

const programs = [
  ...sampleSeeds.map(generateProgram),
  ...workerSeeds.map(generateWorkerProgram),
  ...listenerSeeds.map(generateListenerProgram),
  ...publisherSeeds.map(generatePublisherProgram),
];

export const sampleTimeoutMs = 600_000;

/** Runs all programs of the sample at once. Each must get a message, and none may break a rule. */
export async function checkSample(target: BatchOptions["target"]): Promise<void> {
  const results = await runBatch({ target, programs, concurrency: programs.length });

  const broken = results.filter(({ violations }) => violations.length > 0);
  expect(broken.map(({ trace }) => trace).join("\n\n")).toBe("");
  expect(results.filter(({ deliveryCount }) => deliveryCount === 0)).toEqual([]);
}
