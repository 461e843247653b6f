import type { Queue } from "aws-cdk-lib/aws-sqs";
import { Construct } from "constructs";
import type { NetworkConnector } from "../../core/config/broker-config.ts";
import type { Topology } from "../config/topology.ts";
import { createBrokerQueue, explainNoDeadLetters } from "../constructs/queue.ts";
import { getTopicSources } from "../iam/existing.ts";
import { allowTopics } from "../iam/policies.ts";

export interface LinkUndeliveredProps {
  readonly topology: Topology;
  /** A connector of this broker. */
  readonly connector: NetworkConnector;
}

/**
 * The sending end of a link to another broker: a queue that holds messages until the peer is
 * reachable. It is also the dead-letter queue of the link's SNS subscriptions, which SNS requires
 * to be in the topic's region.
 */
export class LinkUndelivered extends Construct {
  readonly queue: Queue;
  /** Holds undelivered FIFO messages, if the link permits any. SNS never sends to this queue. */
  readonly fifoQueue: Queue | undefined;

  constructor(
    scope: Construct,
    id: string,
    { topology: { local }, connector }: LinkUndeliveredProps,
  ) {
    super(scope, id);
    const queueName = local.undeliveredQueue(connector.name);
    this.queue = createBrokerQueue(this, "Queue", { queueName });
    this.queue.addToResourcePolicy(
      allowTopics(local.queueArn(queueName), getTopicSources(local), []),
    );
    explainNoDeadLetters(
      this.queue,
      "This is the dead-letter queue of SNS subscriptions that the broker creates at run time.",
    );
    if (!connector.fifo) return;
    this.fifoQueue = createBrokerQueue(this, "FifoQueue", {
      queueName: local.undeliveredQueue(connector.name, true),
    });
    explainNoDeadLetters(
      this.fifoQueue,
      "Messages wait here in order until the link recovers, however long that takes.",
    );
  }
}
