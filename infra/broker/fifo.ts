import type { Queue } from "aws-cdk-lib/aws-sqs";
import { Construct } from "constructs";
import type { Addresses } from "../../core/destination/addresses.ts";
import { addQueueEventSource } from "../constructs/event-source.ts";
import type { BrokerFunction } from "../constructs/function.ts";
import {
  createBrokerQueue,
  createCrashRedrivePolicy,
  getFifoVisibilitySeconds,
  maxIngressBytes,
} from "../constructs/queue.ts";
import { receiveActions } from "../iam/roles.ts";
import { restrictFeedAccess } from "./feed.ts";

export interface FifoResourcesProps {
  readonly local: Addresses;
  readonly dispatch: BrokerFunction;
  readonly timeoutSeconds: number;
  readonly operatorsRoleArn?: string | undefined;
}

/**
 * The FIFO versions of a broker's system queues. They exist only if the broker declares a FIFO
 * destination or one of its links permits one.
 */
export class FifoResources extends Construct {
  /** Receives producers' messages for FIFO queues. The dispatch function routes them. */
  readonly ingress: Queue;
  /** Holds messages that repeatedly crash a handler. SQS redrives FIFO queues only to FIFO. */
  readonly deadLetters: Queue;
  /** Passes messages from this broker's FIFO topics to dispatch, which forwards them to peers. */
  feed: Queue | undefined;
  readonly #props: FifoResourcesProps;

  constructor(scope: Construct, id: string, props: FifoResourcesProps) {
    super(scope, id);
    this.#props = props;
    const { local } = props;
    this.deadLetters = createBrokerQueue(this, "DeadLetters", {
      queueName: local.deadLettersFifoQueue,
    });
    this.ingress = this.#createDispatchQueue("Ingress", local.ingressFifoQueue, maxIngressBytes);
  }

  /** Creates the FIFO feed queue unless it exists. */
  addFeed(): void {
    if (this.feed) return;
    const { local, operatorsRoleArn } = this.#props;
    const name = local.feedQueue(true);
    this.feed = this.#createDispatchQueue("Feed", name);
    restrictFeedAccess(local, {
      feed: this.feed,
      name,
      deadLetters: this.deadLetters,
      deadLettersName: local.deadLettersFifoQueue,
      operatorsRoleArn,
    });
  }

  /** Creates a FIFO queue that the dispatch function consumes. */
  #createDispatchQueue(id: string, queueName: string, maxMessageSizeBytes?: number): Queue {
    const { local, dispatch, timeoutSeconds } = this.#props;
    const queue = createBrokerQueue(this, id, {
      queueName,
      visibilitySeconds: getFifoVisibilitySeconds(timeoutSeconds),
      deadLetterQueue: createCrashRedrivePolicy(this.deadLetters),
      ...(maxMessageSizeBytes !== undefined && { maxMessageSizeBytes }),
    });
    dispatch.allow({ actions: receiveActions, resources: [local.queueArn(queueName)] });
    addQueueEventSource(this, `${id}Batches`, {
      queueArn: queue.queueArn,
      consumer: dispatch.function,
    });
    return queue;
  }
}
