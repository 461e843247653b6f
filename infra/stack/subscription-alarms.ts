import type { Stack } from "aws-cdk-lib";
import type { Alarm } from "aws-cdk-lib/aws-cloudwatch";
import { Construct } from "constructs";
import type { BacklogAlarms } from "../constructs/alarms.ts";
import { omitFromFullStack } from "../constructs/optional-resources.ts";
import type { DurableSubscription } from "../destinations/durable-subscription.ts";

/** Gives each declared subscription a `Waiting` alarm, as far as the stack has room. */
export function watchSubscriptions(
  stack: Stack,
  alarms: BacklogAlarms,
  subscriptions: readonly DurableSubscription[],
): Alarm[] {
  if (subscriptions.length === 0) return [];
  const scope = new Construct(stack, "SpanMQSubscriptions");
  omitFromFullStack({
    scope,
    warningId: "spanmq:subscription-alarms",
    describe: (names) => `these subscription queues have no Waiting alarm: ${names.join(", ")}`,
  });
  return subscriptions.flatMap(
    ({ node, queue }) => alarms.watchIn(new Construct(scope, node.id), queue) ?? [],
  );
}
