import {
  Duration,
  type aws_ecs as ecs,
  type aws_elasticloadbalancingv2 as elb,
  aws_logs as logs,
  Names,
} from "aws-cdk-lib";
import {
  Alarm,
  type AlarmProps,
  ComparisonOperator,
  type Metric,
  Stats,
  TreatMissingData,
} from "aws-cdk-lib/aws-cloudwatch";
import { Construct } from "constructs";

interface Watched {
  readonly service: ecs.FargateService;
  readonly targets: elb.NetworkTargetGroup;
  readonly logGroup: logs.ILogGroup;
  readonly desiredCount: number;
  readonly cpu: number;
}

/** Each of these warnings means that messages were lost or are stuck. Some are logged only once. */
export const errorCodes = [
  "SENDS_DROPPED",
  "INPUT_LOST",
  "MESSAGE_DISCARDED",
  "DRAIN_OVERDUE",
  "DISK_FAILED",
  "CONSUMER_CLOSED",
  "COMMIT_ABANDONED",
  "OUTPUTS_PENDING",
  "ACCESS_DENIED",
  "BROKER_UNAVAILABLE",
  "RESTART_NEEDED",
  "SUBSCRIPTION_SPLIT",
];

const period = Duration.minutes(1);
const busyPercent = 85;
const cpuUnitsPerCore = 1_024;

/** Creates the alarms on a gateway's tasks and on its log. */
export function createAlarms(parent: Construct, watched: Watched): Alarm[] {
  const { service, targets, logGroup, desiredCount, cpu } = watched;
  const scope = new Construct(parent, "Alarms");

  function addAlarm(id: string, problem: string, props: AlarmProps): Alarm {
    return new Alarm(scope, id, {
      treatMissingData: TreatMissingData.NOT_BREACHING,
      alarmDescription: `Gateway ${parent.node.path} ${problem}. Its log is ${logGroup.logGroupName}.`,
      ...props,
    });
  }

  function countLines(id: string, filterPattern: logs.IFilterPattern): Metric {
    const metricName = `${Names.uniqueResourceName(parent, { maxLength: 200 })}-${id}`;
    const filter = { logGroup, filterPattern, metricNamespace: "SpanMQ/Gateway", metricName };
    return new logs.MetricFilter(scope, `${id}Filter`, filter).metric({
      statistic: Stats.SUM,
      period,
    });
  }

  const { FilterPattern } = logs;
  const isError = errorCodes.map((code) => FilterPattern.stringValue("$.code", "=", code));
  const busiestTask = { statistic: Stats.MAXIMUM, period };
  const healthyTasks = addAlarm(
    "HealthyTasks",
    `has had fewer than ${desiredCount} healthy tasks for 5 minutes`,
    {
      metric: targets.metrics.healthyHostCount({ statistic: Stats.MINIMUM, period }),
      comparisonOperator: ComparisonOperator.LESS_THAN_THRESHOLD,
      threshold: desiredCount,
      evaluationPeriods: 5,
      // A target group without targets publishes nothing.
      treatMissingData: TreatMissingData.BREACHING,
    },
  );
  // Otherwise the first deployment would report that no task is healthy.
  healthyTasks.node.addDependency(service);
  return [
    healthyTasks,
    addAlarm("Memory", "is short of memory: raise memoryLimitMiB", {
      metric: service.metricMemoryUtilization(busiestTask),
      threshold: busyPercent,
      evaluationPeriods: 3,
    }),
    addAlarm("Cpu", "has a task that is short of CPU: raise cpu or desiredCount", {
      metric: service.metricCpuUtilization(busiestTask),
      threshold: cpu > cpuUnitsPerCore ? (busyPercent * cpuUnitsPerCore) / cpu : busyPercent,
      evaluationPeriods: 15,
    }),
    addAlarm(
      "Errors",
      "has lost messages, or cannot move them, for example because it keeps abandoning a commit",
      {
        metric: countLines("Errors", FilterPattern.any(...isError)),
        threshold: 1,
        evaluationPeriods: 1,
      },
    ),
    addAlarm("Warnings", "has logged warnings in 5 of the last 10 minutes", {
      metric: countLines("Warnings", FilterPattern.stringValue("$.event", "=", "warning")),
      threshold: 1,
      evaluationPeriods: 10,
      datapointsToAlarm: 5,
    }),
  ];
}
