import type { SqsQueue, SqsStore } from "../../node_modules/fauxqs/dist/sqs/sqsStore.js";

const countNames = [
  "ApproximateNumberOfMessages",
  "ApproximateNumberOfMessagesNotVisible",
  "ApproximateNumberOfMessagesDelayed",
];
const sampleIntervalMs = 100;

interface Sample {
  readonly at: number;
  readonly counts: Readonly<Record<string, string>>;
}

/**
 * Makes the SQS emulator (fauxqs) report each queue's message counts as they were `lagMs` ago.
 * Returns a function that stops the sampling.
 */
export function delayQueueCounts(store: SqsStore, lagMs: number): () => void {
  const samplers = new WeakMap<SqsQueue, () => void>();
  const createQueue = store.createQueue.bind(store);
  store.createQueue = (...definition) => {
    const queue = createQueue(...definition);
    samplers.set(queue, reportOldCounts(queue, lagMs));
    return queue;
  };
  const timer = setInterval(() => {
    for (const queue of store.allQueues()) samplers.get(queue)?.();
  }, sampleIntervalMs).unref();
  return () => clearInterval(timer);
}

/** Returns the function that takes a sample of the queue's counts. */
function reportOldCounts(queue: SqsQueue, lagMs: number): () => void {
  const readAttributes = queue.getAllAttributes.bind(queue);
  const samples: Sample[] = [];
  const takeSample = (): void => {
    const at = Date.now();
    samples.push({ at, counts: readAttributes(countNames) });
    while ((samples[0]?.at ?? at) < at - lagMs) samples.shift();
  };
  queue.getAllAttributes = (requested) => {
    const oldest = samples.find(({ at }) => at >= Date.now() - lagMs);
    const attributes = Object.entries(readAttributes(requested));
    return Object.fromEntries(
      attributes.map(([name, value]) => [name, oldest?.counts[name] ?? value]),
    );
  };
  takeSample();
  return takeSample;
}
