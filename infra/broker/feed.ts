import type { Queue } from "aws-cdk-lib/aws-sqs";
import { Construct } from "constructs";
import type { Addresses } from "../../core/destination/addresses.ts";
import { addQueueEventSource } from "../constructs/event-source.ts";
import type { BrokerFunction } from "../constructs/function.ts";
import {
  createBrokerQueue,
  createCrashRedrivePolicy,
  getVisibilitySeconds,
} from "../constructs/queue.ts";
import { getTopicSources } from "../iam/existing.ts";
import { allowRoles, allowTopics, denyOthers } from "../iam/policies.ts";
import { receiveActions } from "../iam/roles.ts";

export interface FeedProps {
  readonly local: Addresses;
  readonly dispatch: BrokerFunction;
  readonly timeoutSeconds: number;
  readonly deadLetters: Queue;
  readonly operatorsRoleArn?: string | undefined;
}

/**
 * The feed queue, which passes messages from this broker's topics to its dispatch function. It is
 * used when a direct SNS subscription is not enough: for rate limits, and for selectors that no
 * filter policy can express.
 */
export class Feed extends Construct {
  readonly queue: Queue;

  constructor(
    scope: Construct,
    id: string,
    { local, dispatch, timeoutSeconds, deadLetters, operatorsRoleArn }: FeedProps,
  ) {
    super(scope, id);
    const queueName = local.feedQueue();
    this.queue = createBrokerQueue(this, "Queue", {
      queueName,
      visibilitySeconds: getVisibilitySeconds(timeoutSeconds),
      deadLetterQueue: createCrashRedrivePolicy(deadLetters),
    });
    restrictFeedAccess(local, queueName, this.queue, operatorsRoleArn);
    allowFailedDeliveries(local, local.deadLettersQueue, deadLetters);
    dispatch.allow({ actions: receiveActions, resources: [local.queueArn(queueName)] });
    addQueueEventSource(this, "Batches", {
      queueArn: this.queue.queueArn,
      consumer: dispatch.function,
    });
  }
}

/** Lets only this broker's topics send to a feed, and operators who redrive its dead letters. */
export function restrictFeedAccess(
  local: Addresses,
  name: string,
  feed: Queue,
  operatorsRoleArn: string | undefined,
): void {
  const resource = local.queueArn(name);
  const topics = getTopicSources(local);
  feed.addToResourcePolicy(allowTopics(resource, topics, []));
  const roleArns = operatorsRoleArn ? [operatorsRoleArn] : undefined;
  if (roleArns)
    feed.addToResourcePolicy(allowRoles({ actions: ["sqs:SendMessage"], resource, roleArns }));
  feed.addToResourcePolicy(
    denyOthers("sqs:SendMessage", resource, { topics, ...(roleArns && { roleArns }) }),
  );
}

/** Lets SNS dead-letter the messages that it cannot deliver to a feed. */
export function allowFailedDeliveries(local: Addresses, name: string, deadLetters: Queue): void {
  deadLetters.addToResourcePolicy(allowTopics(local.queueArn(name), getTopicSources(local), []));
}
