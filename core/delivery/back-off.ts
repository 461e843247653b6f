/** The largest `DelaySeconds` that SQS accepts. */
export const maxSqsDelaySeconds = 900;

const maxBackOffSeconds = 1_800;

/** Returns the redelivery delay: 2 seconds, doubling with each receive, up to 30 minutes. */
export function getBackOffSeconds(receiveCount: number): number {
  return Math.min(maxBackOffSeconds, 2 ** Math.max(receiveCount, 1));
}

/**
 * Like `getBackOffSeconds`, but at most a minute for the first 100 receives. A FIFO message may
 * have used those up while it waited for a handover, and a long delay would block its whole group.
 */
export function getFifoBackOffSeconds(receiveCount: number): number {
  const seconds = getBackOffSeconds(receiveCount);
  return receiveCount > 100 ? seconds : Math.min(seconds, 60);
}
