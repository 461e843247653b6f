import { Annotations } from "aws-cdk-lib";
import type { IFunction } from "aws-cdk-lib/aws-lambda";
import type { Queue } from "aws-cdk-lib/aws-sqs";
import { RegionInfo } from "aws-cdk-lib/region-info";
import { Construct } from "constructs";
import type { NetworkConnector } from "../../core/config/broker-config.ts";
import { listPrimariesOf } from "../../core/config/standby.ts";
import type { Topology } from "../config/topology.ts";
import { addQueueEventSource } from "../constructs/event-source.ts";
import {
  createBrokerQueue,
  createCrashRedrivePolicy,
  getFifoVisibilitySeconds,
  getVisibilitySeconds,
} from "../constructs/queue.ts";
import { getTopicSources } from "../iam/existing.ts";
import { allowRoles, allowTopics, denyOthers } from "../iam/policies.ts";

export interface LinkInboundProps {
  readonly topology: Topology;
  /** A peer's connector to this broker. */
  readonly connector: NetworkConnector;
  readonly dispatch: IFunction;
  readonly timeoutSeconds: number;
  readonly deadLetters: Queue;
  /** Set if the connector permits a FIFO destination. The link then also gets a FIFO queue. */
  readonly fifoDeadLetters?: Queue | undefined;
  /**
   * The maximum number of concurrent dispatch invocations per inbound queue, at least 2.
   * @default - no limit
   */
  readonly maxConcurrency?: number | undefined;
  /**
   * The ARN of an extra role that may send to the queue, for example to redrive messages.
   * @default - only the two brokers may send
   */
  readonly operatorsRoleArn?: string | undefined;
}

/**
 * The receiving end of a link. The peer sends to an inbound queue, and this broker's dispatch
 * function consumes it. The queue's age shows the link's lag, and disabling its event source
 * mapping pauses the link.
 */
export class LinkInbound extends Construct {
  readonly queue: Queue;
  /** Set if the link permits a FIFO destination. */
  readonly fifoQueue: Queue | undefined;
  readonly #props: LinkInboundProps;

  constructor(scope: Construct, id: string, props: LinkInboundProps) {
    super(scope, id);
    this.#props = props;
    const { topology, connector, timeoutSeconds, deadLetters, fifoDeadLetters } = props;
    const { local, getAddresses } = topology;
    const peer = getAddresses(connector.from);
    // The standard queue's construct ids have no prefix. Those of the FIFO queue start with "Fifo".
    this.queue = this.#createQueue("", false, getVisibilitySeconds(timeoutSeconds), deadLetters);
    if (fifoDeadLetters)
      this.fifoQueue = this.#createQueue(
        "Fifo",
        true,
        getFifoVisibilitySeconds(timeoutSeconds),
        fifoDeadLetters,
      );
    this.warnIfBothRegionsOptIn(peer.location.region, local.location.region);
  }

  #createQueue(
    idPrefix: string,
    fifo: boolean,
    visibilitySeconds: number,
    deadLetters: Queue,
  ): Queue {
    const { topology, connector, dispatch, maxConcurrency, operatorsRoleArn } = this.#props;
    const { local, getAddresses } = topology;
    // The name is fixed because the peer computes it.
    const queueName = local.inboundQueue(connector.from, connector.name, fifo);
    const queue = createBrokerQueue(this, `${idPrefix}Queue`, {
      queueName,
      visibilitySeconds,
      deadLetterQueue: createCrashRedrivePolicy(deadLetters),
    });
    const peer = getAddresses(connector.from);
    const peerRoles = [peer.roleArn(peer.dispatchRole), peer.roleArn(peer.controlRole)];
    const roleArns = [
      ...peerRoles,
      local.roleArn(local.controlRole),
      // A promotion recovers the primary's messages as if they had crossed the link.
      ...(listPrimariesOf(topology.config, connector.to).includes(connector.from)
        ? [local.roleArn(local.standbyRole)]
        : []),
      ...(operatorsRoleArn ? [operatorsRoleArn] : []),
    ];
    const resource = local.queueArn(queueName);
    queue.addToResourcePolicy(allowRoles({ actions: ["sqs:SendMessage"], resource, roleArns }));
    // FIFO topics never deliver here directly. The peer's dispatch function forwards for them.
    if (!fifo)
      queue.addToResourcePolicy(
        allowTopics(resource, getTopicSources(peer), [peer.location.region, local.location.region]),
      );
    queue.addToResourcePolicy(
      denyOthers("sqs:SendMessage", resource, {
        roleArns,
        ...(!fifo && { topics: getTopicSources(peer) }),
      }),
    );
    addQueueEventSource(this, `${idPrefix}Batches`, {
      queueArn: queue.queueArn,
      consumer: dispatch,
      maxConcurrency,
    });
    return queue;
  }

  private warnIfBothRegionsOptIn(from: string, to: string): void {
    if (from === to || ![from, to].every((region) => RegionInfo.get(region).isOptInRegion)) return;
    const text =
      `SNS delivers nothing from ${from} to ${to}: both are opt-in regions. ` +
      "Only queue messages will cross this link. For topics, connect the brokers " +
      "through a region that is enabled by default.";
    Annotations.of(this).addWarningV2("spanmq:two-opt-in-regions", text);
  }
}
