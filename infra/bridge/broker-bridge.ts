import { Topic } from "aws-cdk-lib/aws-sns";
import { Construct } from "constructs";
import { type BridgeEnd, type JmsBridgeConfig, readsTopic } from "../../core/config/jms-bridge.ts";
import { getBridgeRoleName } from "../../core/config/validation/bridges.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { type ExistingResource, findExisting } from "../../core/destination/existing.ts";
import type { BrokerResources } from "../broker/resources.ts";
import type { Topology } from "../config/topology.ts";
import type { Permission } from "../constructs/function.ts";
import { getKeyPermission } from "../iam/existing.ts";
import { consumeActions } from "../iam/grants.ts";
import { rowReadActions } from "../iam/scopes.ts";
import { BridgeTransfer, type BridgeTransferProps } from "./bridge-transfer.ts";
import { TopicSource } from "./topic-source.ts";

export interface BrokerBridgeProps {
  readonly topology: Topology;
  readonly resources: BrokerResources;
  readonly bridge: JmsBridgeConfig;
  readonly timeoutSeconds: number;
}

/**
 * One entry of `jmsBridges` in the network configuration, deployed with the broker in the source's
 * region. The broker stacks create any source or target that is not given as an ARN.
 */
export class BrokerBridge extends Construct {
  /** The function and queues that run the bridge. */
  readonly transfer: BridgeTransfer;

  constructor(scope: Construct, id: string, props: BrokerBridgeProps) {
    super(scope, id);
    const { topology, resources, bridge, timeoutSeconds } = props;
    const { local, config } = topology;
    const source = this.#createSource(props);
    const target = resolveBridgeTarget(topology, bridge.target);
    this.transfer = new BridgeTransfer(this, "Bridge", {
      ...bridge,
      source,
      target,
      timeoutSeconds,
      audit: resources.audit,
      deadLetters: resources.deadLetters,
      // The function and its role have the same name.
      functionName: getBridgeRoleName(config.network, config.broker, bridge.name),
      queueNames: {
        undelivered: local.bridgeQueue(bridge.name, "undelivered"),
        // "orders" is the deployed name of the queue of retry requests.
        retry: local.bridgeQueue(bridge.name, "orders"),
      },
      broker: { id: config.broker, brainTable: local.stateTable, keyParameter: local.keyParameter },
      permissions: [
        { actions: consumeActions, resources: [source.queueArn] },
        getSendPermission(target.arn),
        getKeyPermission(
          [bridge.source, bridge.target].map((end) => findExistingEnd(topology, end)),
        ),
        { actions: rowReadActions, resources: [local.tableArn(local.stateTable)] },
        { actions: ["ssm:GetParameter"], resources: [local.parameterArn(local.keyParameter)] },
      ],
    });
  }

  /** Returns the queue to poll. For a topic, creates a queue and subscribes it. */
  #createSource({
    topology: { local },
    resources,
    bridge,
    timeoutSeconds,
  }: BrokerBridgeProps): BridgeTransferProps["source"] {
    const { source } = bridge;
    const arn = source.arn ?? local.destinationArn(source.destination);
    const destination =
      source.arn === undefined
        ? toDestinationKey(source.destination)
        : arnToDestination(source.arn);
    if (!readsTopic(bridge)) return { queueArn: arn, destination };
    const topic = Topic.fromTopicArn(this, "Source", arn);
    const queueName = local.clientQueue(bridge.subscription);
    const { batchWindow } = bridge;
    new TopicSource(this, "Subscription", {
      topic,
      queueName,
      timeoutSeconds,
      batchWindow,
      deadLetters: resources.deadLetters,
    });
    return { queueArn: local.queueArn(queueName), destination, topicArn: arn };
  }
}

/**
 * Returns where a bridge sends. Messages for a broker's queue go to that broker's ingress queue, so
 * that the broker can route them to consumers anywhere in the network.
 */
export function resolveBridgeTarget(
  { getAddresses }: Topology,
  end: BridgeEnd,
): BridgeTransferProps["target"] {
  if (end.arn !== undefined)
    return { arn: end.arn, destination: arnToDestination(end.arn), ingress: false };
  const targetBroker = getAddresses(end.broker);
  const isTopic = end.destination.kind === "topic";
  const arn = isTopic
    ? targetBroker.destinationArn(end.destination)
    : targetBroker.queueArn(targetBroker.ingressQueue);
  return { arn, destination: toDestinationKey(end.destination), ingress: !isTopic };
}

/** Converts `arn:aws:sqs:…:orders` to `queue://orders`, and likewise for a topic. */
function arnToDestination(arn: string): string {
  return `${arn.split(":")[2] === "sns" ? "topic" : "queue"}://${arn.split(":").at(-1)}`;
}

/** Returns permission to send to a queue or topic and to check that it is available. */
export function getSendPermission(arn: string): Permission {
  return {
    actions:
      arn.split(":")[2] === "sns"
        ? ["sns:Publish", "sns:GetTopicAttributes"]
        : ["sqs:SendMessage", "sqs:GetQueueAttributes"],
    resources: [arn],
  };
}

function findExistingEnd({ getAddresses }: Topology, end: BridgeEnd): ExistingResource | undefined {
  return end.broker && findExisting(getAddresses(end.broker).location, end.destination);
}
