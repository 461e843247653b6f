import { Duration } from "aws-cdk-lib";
import { EventSourceMapping, type IFunction } from "aws-cdk-lib/aws-lambda";
import type { Construct } from "constructs";

export interface QueueEventSourceProps {
  readonly queueArn: string;
  readonly consumer: IFunction;
  /** @default 10 */
  readonly batchSize?: number;
  /** How long Lambda collects a batch. @default 0 */
  readonly batchWindowSeconds?: number;
  /** @default - no limit */
  readonly maxConcurrency?: number | undefined;
  /** @default true */
  readonly enabled?: boolean | undefined;
}

/** Invokes a function with batches of messages. SQS redelivers only those that fail. */
export function addQueueEventSource(
  scope: Construct,
  id: string,
  {
    queueArn,
    consumer,
    batchSize = 10,
    batchWindowSeconds,
    maxConcurrency,
    enabled,
  }: QueueEventSourceProps,
): EventSourceMapping {
  return new EventSourceMapping(scope, id, {
    target: consumer,
    eventSourceArn: queueArn,
    batchSize,
    ...(batchWindowSeconds && { maxBatchingWindow: Duration.seconds(batchWindowSeconds) }),
    ...(enabled !== undefined && { enabled }),
    reportBatchItemFailures: true,
    ...(maxConcurrency !== undefined && { maxConcurrency }),
  });
}
