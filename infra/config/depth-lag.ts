import type { Construct } from "constructs";
import { awsDepthLagMs } from "../../core/config/timing.ts";

const contextKey = "spanmq:depthLagSeconds";
const awsLagSeconds = awsDepthLagMs / 1_000;
/** The deployment handler must fit several such waits into its 14-minute timeout. */
const maxLagSeconds = 120;

/**
 * Returns how long SQS's approximate message counts may be out of date. A broker's functions
 * wait this long before they trust that a queue is empty. On an emulator, shorten the wait with
 * `cdk deploy -c spanmq:depthLagSeconds=1`.
 */
export function getDepthLagSeconds({ node }: Construct): number {
  const value: unknown = node.tryGetContext(contextKey);
  const seconds = Number(value ?? awsLagSeconds);
  if (value === "" || !(seconds >= 0 && seconds <= maxLagSeconds))
    throw new Error(
      `context ${contextKey} is ${JSON.stringify(value)}: ` +
        `use a number of seconds from 0 to ${maxLagSeconds}; ` +
        `AWS needs ${awsLagSeconds}`,
    );
  return seconds;
}
