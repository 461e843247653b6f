import { type Duration, Token } from "aws-cdk-lib";

/** Lambda allows larger batches only from a standard queue, and with a batching window. */
const maxUnbufferedBatchSize = 10;
const maxBatchSize = 10_000;
const maxWindowSeconds = 300;

export interface EventSourceOptions {
  /**
   * The maximum number of messages per invocation, from 1 to 10,000. More than 10 need a standard
   * queue and a `maxBatchingWindow`. Lambda also ends a batch at 6 MB. In a FIFO batch, the
   * messages behind a failing one use up their receives with it.
   * @default - 10, or 1 for a FIFO queue
   */
  readonly batchSize?: number;
  /**
   * How long Lambda collects a batch from a standard queue, in whole seconds up to five minutes.
   * On a quiet queue, Lambda can wait 20 seconds even if the window is shorter.
   * @default - no window
   */
  readonly maxBatchingWindow?: Duration;
  /**
   * The maximum number of concurrent invocations, at least 2.
   * @default - no limit
   */
  readonly maxConcurrency?: number;
  /**
   * Whether Lambda polls the queue. A disabled function does not count as a consumer. A durable
   * subscription, or a consumer that the network file declares, still collects messages.
   * @default true
   */
  readonly enabled?: boolean;
}

interface EventSourceSettings {
  readonly batchSize: number;
  readonly batchWindowSeconds: number;
  readonly maxConcurrency: number | undefined;
  /** Stays unset by default, so that a deployment does not undo a manual change. */
  readonly enabled: boolean | undefined;
}

/** Applies the defaults. Throws for options that Lambda would refuse during the deployment. */
export function resolveEventSource(
  label: string,
  isFifo: boolean,
  options: EventSourceOptions,
): EventSourceSettings {
  const { batchSize = isFifo ? 1 : maxUnbufferedBatchSize, maxConcurrency, enabled } = options;
  const settings = {
    batchSize,
    batchWindowSeconds: getWindowSeconds(options),
    maxConcurrency,
    enabled,
  };
  const problem = findProblem(settings, isFifo);
  if (problem) throw new Error(`${label}: ${problem}`);
  return settings;
}

/** Returns NaN unless the window is a `Duration` that is known at synthesis. */
export function getWindowSeconds({ maxBatchingWindow: window }: EventSourceOptions): number {
  if (!window) return 0;
  if (typeof window.toSeconds !== "function" || window.isUnresolved()) return Number.NaN;
  return window.toSeconds({ integral: false });
}

function findProblem(
  { batchSize, batchWindowSeconds, enabled = true }: EventSourceSettings,
  isFifo: boolean,
): string | undefined {
  if (typeof enabled !== "boolean") return "enabled must be true or false";
  if (!Number.isInteger(batchWindowSeconds) || batchWindowSeconds > maxWindowSeconds)
    return `maxBatchingWindow must be a fixed Duration of 0 to ${maxWindowSeconds} whole seconds`;
  if (isFifo && batchWindowSeconds > 0)
    return "Lambda has no batching window for a FIFO queue: remove maxBatchingWindow";
  if (Token.isUnresolved(batchSize)) return undefined;
  const limit = isFifo ? maxUnbufferedBatchSize : maxBatchSize;
  if (!Number.isInteger(batchSize) || batchSize < 1 || batchSize > limit)
    return `batchSize ${batchSize} must be a whole number from 1 to ${limit}`;
  if (batchSize > maxUnbufferedBatchSize && batchWindowSeconds === 0)
    return `batchSize ${batchSize} needs a maxBatchingWindow of at least one second`;
  return undefined;
}
