import { ArnFormat, Duration, Lazy, Stack, Stage } from "aws-cdk-lib";
import {
  Alarm,
  ComparisonOperator,
  MathExpression,
  Metric,
  Stats,
  TreatMissingData,
} from "aws-cdk-lib/aws-cloudwatch";
import type { CfnQueue, Queue } from "aws-cdk-lib/aws-sqs";
import { Construct } from "constructs";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { findVisibilitySeconds, sumRedeliveryDelaysMs } from "../../core/config/redelivery.ts";
import type { Addresses } from "../../core/destination/addresses.ts";
import { type DestinationKey, toDestination } from "../../core/destination/destination.ts";
import { areKnownToDiffer } from "../checks/grantee.ts";
import { omitFromFullStack } from "../constructs/optional-resources.ts";
import { notifyAlarmTopic } from "./consumer-alarm.ts";

export interface WatchedQueue {
  readonly label: string;
  readonly queueName: string;
  readonly queueArn: string;
  readonly destination: DestinationKey;
  readonly config: BrokerConfig;
  /** Absent for an existing queue, and for an imported broker's. */
  readonly resource?: Queue | undefined;
  /** The stack's option, which overrides the configuration. */
  readonly alarmAfterSeconds?: number | undefined;
}

const scopeId = "SpanMQProgress";
/** CloudWatch's limit for an alarm with periods of one minute. */
const maxMinutes = 1_440;
/** The ARNs of the queues that have the alarm, by stage. */
const watchedByStage = new WeakMap<object, Set<string>>();

/**
 * Gives a queue one alarm for a consumer that finishes nothing, if the broker has an `alarmTopic`.
 * The alarm is in the stack of the queue's first consumer.
 *
 * @param assumedVisibilitySeconds Applies if neither the app nor a policy sets the queue's own.
 */
export function watchProgress(
  consumer: Construct,
  local: Addresses,
  queue: WatchedQueue,
  assumedVisibilitySeconds: number,
): void {
  const topic = queue.config.deployment?.alarmTopic;
  if (!topic) return;
  const stack = Stack.of(consumer);
  const { account, resource: name } = stack.splitArn(queue.queueArn, ArnFormat.NO_RESOURCE_NAME);
  const stage = Stage.of(stack) ?? stack;
  const watched = watchedByStage.get(stage) ?? new Set();
  // An alarm sees only the metrics of its own account.
  if (watched.has(queue.queueArn) || areKnownToDiffer(account, stack.account)) return;
  watchedByStage.set(stage, watched.add(queue.queueArn));
  const scope = new Construct(getScope(stack), queue.queueName);
  const alarm = new Alarm(scope, "Stalled", {
    metric: getDeletesWhileBusy(name),
    threshold: 1,
    comparisonOperator: ComparisonOperator.LESS_THAN_THRESHOLD,
    // The visibility timeout can grow until synthesis.
    evaluationPeriods: Lazy.uncachedNumber({
      produce: () => getStallMinutes(queue, assumedVisibilitySeconds),
    }),
    // SQS stops publishing metrics for a queue that has been idle for six hours.
    treatMissingData: TreatMissingData.NOT_BREACHING,
    alarmDescription:
      `The consumers of ${queue.label} at broker ${local.location.id} receive messages, but ` +
      "finish none. `spanmq status` names the cause.",
  });
  notifyAlarmTopic(alarm, local, topic);
}

function getScope(stack: Stack): Construct {
  const existing = stack.node.tryFindChild(scopeId);
  if (existing) return existing;
  const scope = new Construct(stack, scopeId);
  omitFromFullStack({
    scope,
    warningId: "spanmq:stalled-alarms",
    describe: (names) => `these queues have no Stalled alarm: ${names.join(", ")}`,
    goFirst: true,
  });
  return scope;
}

/** `IF` reads missing deletes as 0. `FILL` would also invent a value for the latest minute. */
function getDeletesWhileBusy(QueueName: string): MathExpression {
  const getMetric = (metricName: string, statistic: string) =>
    new Metric({ namespace: "AWS/SQS", metricName, dimensionsMap: { QueueName }, statistic });
  return new MathExpression({
    expression: "IF(inFlight >= 2, deleted, 1)",
    usingMetrics: {
      inFlight: getMetric("ApproximateNumberOfMessagesNotVisible", Stats.MAXIMUM),
      deleted: getMetric("NumberOfMessagesDeleted", Stats.SUM),
    },
    period: Duration.minutes(1),
  });
}

function getStallMinutes(queue: WatchedQueue, assumedVisibilitySeconds: number): number {
  const { config, resource, alarmAfterSeconds = config.deployment?.alarmAfterSeconds ?? 0 } = queue;
  const destination = toDestination(queue.destination);
  const visibilitySeconds =
    (resource?.node.defaultChild as CfnQueue | undefined)?.visibilityTimeout ??
    findVisibilitySeconds(config, destination) ??
    assumedVisibilitySeconds;
  const retrySeconds = sumRedeliveryDelaysMs(config.destinationPolicies ?? [], destination) / 1_000;
  const seconds = Math.max(alarmAfterSeconds, visibilitySeconds, retrySeconds);
  return Math.min(Math.ceil(seconds / 60), maxMinutes);
}
