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
import { allowTopics, denyOthers } from "../iam/policies.ts";
import { receiveActions } from "../iam/roles.ts";

export interface FeedProps {
  readonly local: Addresses;
  readonly dispatch: BrokerFunction;
  readonly timeoutSeconds: number;
  readonly deadLetters: Queue;
}

/**
 * The feed queue, which passes messages from this broker's topics to its dispatch function (the
 * Lambda function that routes messages). It is used when a direct SNS subscription is not enough:
 * for rate limits, and for selectors that no filter policy can express.
 */
export class Feed extends Construct {
  readonly queue: Queue;

  constructor(
    scope: Construct,
    id: string,
    { local, dispatch, timeoutSeconds, deadLetters }: FeedProps,
  ) {
    super(scope, id);
    const queueName = local.feedQueue();
    this.queue = createBrokerQueue(this, "Queue", {
      queueName,
      visibilitySeconds: getVisibilitySeconds(timeoutSeconds),
      deadLetterQueue: createCrashRedrivePolicy(deadLetters),
    });
    restrictFeedAccess(local, {
      feed: this.queue,
      name: queueName,
      deadLetters,
      deadLettersName: local.deadLettersQueue,
    });
    dispatch.allow({ actions: receiveActions, resources: [local.queueArn(queueName)] });
    addQueueEventSource(this, "Batches", {
      queueArn: this.queue.queueArn,
      consumer: dispatch.function,
    });
  }
}

interface FeedQueues {
  readonly feed: Queue;
  readonly name: string;
  readonly deadLetters: Queue;
  readonly deadLettersName: string;
}

/** Lets only this broker's topics send to a feed, and lets SNS dead-letter failed deliveries. */
export function restrictFeedAccess(
  local: Addresses,
  { feed, name, deadLetters, deadLettersName }: FeedQueues,
): void {
  const resource = local.queueArn(name);
  const topics = getTopicSources(local);
  feed.addToResourcePolicy(allowTopics(resource, topics, []));
  feed.addToResourcePolicy(denyOthers("sqs:SendMessage", resource, { topics }));
  deadLetters.addToResourcePolicy(allowTopics(local.queueArn(deadLettersName), topics, []));
}
