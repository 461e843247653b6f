// Finds what sends straight to a declared queue. The broker never sees such a message, so it makes
// no standby copy.
//
// A sender that also has a route through the broker gets only a warning. It may be moving to that
// route, and would lose messages if one deployment had to both add that route and close the old one.

import { Annotations, CfnResource, type Stack, Stage } from "aws-cdk-lib";
import { ManagedPolicy, Policy, type PolicyDocument } from "aws-cdk-lib/aws-iam";
import type { CfnSchedule } from "aws-cdk-lib/aws-scheduler";
import { type IQueue, Queue, type QueuePolicy } from "aws-cdk-lib/aws-sqs";
import { findEntry } from "../../core/config/entry-queues.ts";
import { findStandby } from "../../core/config/standby.ts";
import type { Topology } from "../config/topology.ts";
import { hasServiceSource } from "./entry-queue.ts";

interface DeclaredResources {
  readonly resource: IQueue;
  readonly entry: IQueue;
}

interface CheckedQueue {
  readonly name: string;
  readonly resource: IQueue;
  readonly entry: IQueue | undefined;
  readonly isProtected: boolean;
}

interface Statement {
  readonly Effect: string;
  readonly Action?: string | readonly string[];
  readonly Resource?: string | readonly string[];
  readonly Principal?: { readonly Service?: unknown };
}

const sendAction = "sqs:SendMessage";
const exemption = 'To accept the loss instead, set "standby": false in its destination policy';

/** Refuses the direct senders of a protected queue, and warns of the services that send to others. */
export function checkDirectSenders(
  stack: Stack,
  { config, local }: Topology,
  queues: ReadonlyMap<string, DeclaredResources>,
): void {
  function validate(): string[] {
    const scheduledArns = listScheduleTargets(stack);
    return [...queues].flatMap(([name, declared]) => {
      const destination = { kind: "queue", name } as const;
      const queue: CheckedQueue = {
        name,
        resource: declared.resource,
        entry: findEntry(config, destination) && declared.entry,
        isProtected: findStandby(config, config.broker, destination) !== undefined,
      };
      return [...checkServices(queue, scheduledArns), ...checkProducers(queue, local)];
    });
  }
  // Validation runs once the app has all its constructs.
  stack.node.addValidation({ validate });
}

function checkServices(queue: CheckedQueue, scheduledArns: readonly string[]): string[] {
  const { name, resource, entry, isProtected } = queue;
  if (!scheduledArns.includes(resource.queueArn) && !admitsService(resource)) return [];
  const fifoRisk = resource.fifo
    ? " Without content-based deduplication, it also rejects EventBridge."
    : "";
  const problem =
    `an AWS service sends straight to queue ${name}, so its messages can wait ten minutes for a ` +
    `remote consumer, and get no standby copy.${fifoRisk} Target the queue's .entry` +
    `${describeDeclaration(queue)}, and remove the target on its .resource, in the same or a ` +
    "later deployment";
  if (isProtected && !(entry && hasServiceSource(entry))) return [`${problem}. ${exemption}`];
  Annotations.of(resource).addWarningV2("spanmq:use-entry", problem);
  return [];
}

/** SpanMQ's own grants name the queue by its computed ARN, so they do not match. */
function checkProducers(queue: CheckedQueue, local: Topology["local"]): string[] {
  const { name, resource, entry, isProtected } = queue;
  if (!isProtected || !(resource instanceof Queue)) return [];
  const brokerArns = [
    local.queueArn(resource.fifo ? local.ingressFifoQueue : local.ingressQueue),
    ...(entry ? [entry.queueArn, local.queueArn(entry.queueName)] : []),
  ];
  const errors: string[] = [];
  for (const policy of resource.node.root.node.findAll()) {
    if (!(policy instanceof Policy || policy instanceof ManagedPolicy)) continue;
    const allowed = listAllowed(policy.document);
    const allowsSend = allows(allowed, sendAction, [resource.queueArn]);
    if (!allowsSend && !allows(allowed, "sqs:*", [resource.queueArn])) continue;
    const problem =
      `${policy.node.path} lets a producer send straight to queue ${name}, where its messages get ` +
      "no standby copy. Give it the grant and the URL of the queue's .entry" +
      `${describeDeclaration(queue)}, or use addProducer if it calls SpanMQ's send. Remove the ` +
      "old grant once no running producer uses it";
    // An operator's role may have `sqs:*`, or need the action for a redrive, and never produce.
    const isProducer = allowsSend && !allows(allowed, "sqs:StartMessageMoveTask");
    if (isProducer && !allows(allowed, sendAction, brokerArns))
      errors.push(`${problem}. ${exemption}`);
    else Annotations.of(policy).addWarningV2("spanmq:plain-producer", problem);
  }
  return errors;
}

function describeDeclaration({ name, entry }: CheckedQueue): string {
  if (entry) return "";
  return `, after you declare ${JSON.stringify({ name, entry: true })} in the network configuration`;
}

/** A schedule sends with a role, so the queue's policy does not show it. */
function listScheduleTargets(stack: Stack): string[] {
  return (Stage.of(stack) ?? stack).node
    .findAll()
    .filter(CfnResource.isCfnResource)
    .filter(({ cfnResourceType }) => cfnResourceType === "AWS::Scheduler::Schedule")
    .map((schedule) => ((schedule as CfnSchedule).target as CfnSchedule.TargetProperty)?.arn);
}

function admitsService(queue: IQueue): boolean {
  const policy = queue.node.tryFindChild("Policy") as QueuePolicy | undefined;
  const statements = listAllowed(policy?.document).filter(({ Principal }) => Principal?.Service);
  return allows(statements, sendAction) || allows(statements, "sqs:*");
}

function listAllowed(document: PolicyDocument | undefined): Statement[] {
  const statements: Statement[] = document?.toJSON()?.Statement ?? [];
  return statements.filter(({ Effect }) => Effect === "Allow");
}

/** Whether a statement names the action, and one of `arns` if they are given. */
function allows(
  statements: readonly Statement[],
  action: string,
  arns?: readonly string[],
): boolean {
  return statements.some(
    ({ Action = [], Resource = [] }) =>
      [Action].flat().includes(action) &&
      (!arns || [Resource].flat().some((arn) => arns.includes(arn))),
  );
}
