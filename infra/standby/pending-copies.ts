import { ManagedPolicy, PolicyStatement } from "aws-cdk-lib/aws-iam";
import type { Queue } from "aws-cdk-lib/aws-sqs";
import { Construct } from "constructs";
import type { Topology } from "../config/topology.ts";
import { addQueueEventSource } from "../constructs/event-source.ts";
import type { BrokerFunction } from "../constructs/function.ts";
import {
  createBrokerQueue,
  explainNoDeadLetters,
  getVisibilitySeconds,
} from "../constructs/queue.ts";
import { getCopyPermissions } from "../iam/standby.ts";

/** Keeps a standby that hangs from using up the account's Lambda concurrency. */
const maxRetryConcurrency = 10;

export interface PendingCopiesProps {
  readonly topology: Topology;
  readonly dispatch: BrokerFunction;
  readonly timeoutSeconds: number;
}

/** Lets dispatch send copies to standbys, and holds those that a standby has not accepted yet. */
export class PendingCopies extends Construct {
  readonly queue: Queue;

  constructor(
    scope: Construct,
    id: string,
    { topology, dispatch, timeoutSeconds }: PendingCopiesProps,
  ) {
    super(scope, id);
    this.queue = createBrokerQueue(this, "Queue", {
      queueName: topology.local.pendingCopiesQueue,
      visibilitySeconds: getVisibilitySeconds(timeoutSeconds),
    });
    explainNoDeadLetters(this.queue, "Copies must wait here until their standby accepts them.");
    // CloudFormation deletes a separate policy only after dispatch has its new configuration. A
    // change to the role's own policy would come first, and deny the copies in between.
    const policy = new ManagedPolicy(this, "Policy", {
      roles: [dispatch.role],
      statements: getCopyPermissions(topology).map(
        ({ actions, resources, conditions = {} }) =>
          new PolicyStatement({ actions: [...actions], resources: [...resources], conditions }),
      ),
    });
    addQueueEventSource(this, "Batches", {
      queueArn: this.queue.queueArn,
      consumer: dispatch.function,
      maxConcurrency: Math.min(
        maxRetryConcurrency,
        topology.config.deployment?.maxConcurrency ?? Infinity,
      ),
    }).node.addDependency(policy);
  }
}
