import type { StackProps } from "aws-cdk-lib";
import { maxHandlerTimeoutSeconds } from "../../core/config/timing.ts";

/** Deployment settings of a broker that are not part of the network configuration. */
export interface BrokerStackOptions extends Omit<StackProps, "env" | "stackName"> {
  /**
   * The timeout of the dispatch, control and bridge functions, from 1 to 60 seconds. Their queues
   * get six times this as visibility timeout (FIFO queues at most 240 seconds). Below 27, calls to
   * other regions get less than their usual 3 seconds.
   * @default 60
   */
  readonly timeoutSeconds?: number;
  /**
   * The maximum number of concurrent dispatch invocations per inbound queue, at least 2.
   * @default - no limit
   */
  readonly linkConcurrency?: number;
  /**
   * The ARN of an extra role that may send to inbound and feed queues, to redrive messages.
   * @default - only the linked brokers may send
   */
  readonly operatorsRoleArn?: string;
  /**
   * Adds a CloudWatch alarm to each inbound, undelivered and declared queue. It fires when the
   * oldest message reaches this age. Add your own actions through `BrokerStack.alarms`.
   * @default - no alarms, because each one is billed
   */
  readonly alarmAfterSeconds?: number;
}

/**
 * Rejects a timeout above `maxHandlerTimeoutSeconds`. The broker assumes that every invocation has
 * ended after that time, so no function may run longer.
 */
export function validateTimeout(broker: string, timeoutSeconds: number): void {
  if (
    Number.isInteger(timeoutSeconds) &&
    timeoutSeconds >= 1 &&
    timeoutSeconds <= maxHandlerTimeoutSeconds
  )
    return;
  throw new Error(
    `broker ${broker}: timeoutSeconds ${timeoutSeconds} must be whole ` +
      `seconds from 1 to ${maxHandlerTimeoutSeconds}`,
  );
}
