// Checks for sources that AWS does not let send to an entry queue, whatever the queue's policy says.

import { isDeepStrictEqual } from "node:util";
import { Annotations, CfnResource, Resource, Stack, Token } from "aws-cdk-lib";
import type { CfnRule } from "aws-cdk-lib/aws-events";
import type { CfnSchedule } from "aws-cdk-lib/aws-scheduler";
import type { IQueue } from "aws-cdk-lib/aws-sqs";
import { areDifferent, type NamedSource } from "./named-source.ts";

/** Throws for such a bucket or topic. Its target names it in a statement for the queue's policy. */
export function checkDelivery(
  queue: IQueue,
  destination: string,
  { path, bucket }: NamedSource,
): void {
  const isStandardTopic =
    path.startsWith("sns:") && !path.endsWith(".fifo") && !Token.isUnresolved(path.split(":")[3]);
  if (queue.fifo && isStandardTopic)
    throw new Error(
      `a standard topic cannot send to the FIFO entry queue of ${destination}: use a FIFO topic`,
    );
  if (!bucket) return;
  if (queue.fifo)
    throw new Error(
      `${bucket.node.path}: S3 cannot send to the FIFO entry queue of ${destination}: send the ` +
        "bucket's events to EventBridge, and add a rule",
    );
  if (!areDifferent(bucket.env.region, queue.env.region)) return;
  const problem = describeRegions("bucket", bucket.env.region, queue, destination);
  // A bucket that is imported without a region gets that of its stack, and may be elsewhere.
  if (Resource.isOwnedResource(bucket) || bucket.env.region !== Stack.of(bucket).region)
    throw new Error(`${bucket.node.path}: ${problem}`);
  Annotations.of(bucket).addWarningV2("spanmq:entry-delivery", problem);
}

/** Checks the app's schedules and rules, whose settings the queue never sees. */
export function checkTargets(queue: IQueue, destination: string): void {
  function checkSchedule(schedule: CfnSchedule): string[] {
    const { region } = Stack.of(schedule);
    const { arn } = schedule.target as CfnSchedule.TargetProperty;
    if (arn !== queue.queueArn || !areDifferent(region, queue.env.region)) return [];
    return [`${schedule.node.path}: ${describeRegions("schedule", region, queue, destination)}`];
  }

  function lacksGroup(rule: CfnRule): boolean {
    const stack = Stack.of(rule);
    const targets: CfnRule.TargetProperty[] = [stack.resolve(rule.targets) ?? []].flat();
    const queueArn: unknown = stack.resolve(queue.queueArn);
    return targets.some(
      ({ arn, sqsParameters }) => !sqsParameters && isDeepStrictEqual(arn, queueArn),
    );
  }

  function validate(): string[] {
    const errors: string[] = [];
    for (const resource of queue.node.root.node.findAll().filter(CfnResource.isCfnResource)) {
      const type = resource.cfnResourceType;
      if (type === "AWS::Scheduler::Schedule")
        errors.push(...checkSchedule(resource as CfnSchedule));
      if (type === "AWS::Events::Rule" && queue.fifo && lacksGroup(resource as CfnRule))
        errors.push(
          `${resource.node.path} cannot send to the FIFO entry queue of ${destination}: give the ` +
            "rule's target a messageGroupId",
        );
    }
    return errors;
  }
  // Validation runs once the app has all its constructs.
  queue.node.addValidation({ validate });
}

function describeRegions(kind: string, region: string, queue: IQueue, destination: string): string {
  return (
    `a ${kind} in ${region} cannot send to the entry queue of ${destination} in ` +
    `${queue.env.region}: use the entry queue of a broker in the ${kind}'s region`
  );
}
