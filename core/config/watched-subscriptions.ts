// The SNS subscriptions that CloudFormation owns. Control restores only those that it created.

import type { Addresses } from "../destination/addresses.ts";
import { toDestination } from "../destination/destination.ts";
import type { BrokerConfig } from "./broker-config.ts";
import { getBridgeInputQueue, readsTopic } from "./jms-bridge.ts";
import { listOwnBridges } from "./watched-sources.ts";

export interface BridgeSubscription {
  readonly topicArn: string;
  readonly bridge: string;
  readonly queueArn: string;
}

/** A function's ARN is unknown to the broker's stack, so the check can only count these. */
interface FunctionSubscriptions {
  readonly topicArn: string;
  readonly functionPaths: readonly string[];
}

export type WatchedSubscription = BridgeSubscription | FunctionSubscriptions;

export function listWatchedSubscriptions(
  config: BrokerConfig,
  own: Addresses,
): WatchedSubscription[] {
  return [...listBridgeSubscriptions(config, own), ...listFunctionSubscriptions(config, own)];
}

export function listBridgeSubscriptions(
  config: BrokerConfig,
  own: Addresses,
): BridgeSubscription[] {
  return listOwnBridges(config).flatMap((bridge) => {
    const { name, source, removed } = bridge;
    const inputQueue = getBridgeInputQueue(bridge);
    if (removed || source.amqp || inputQueue === undefined || !readsTopic(bridge)) return [];
    const topicArn = source.arn ?? own.destinationArn(source.destination);
    return { topicArn, bridge: name, queueArn: own.queueArn(own.clientQueue(inputQueue)) };
  });
}

/** Whether the topic is in another account, whose owner must allow listing its subscriptions. */
export function isInOtherAccount({ topicArn, queueArn }: BridgeSubscription): boolean {
  return topicArn.split(":")[4] !== queueArn.split(":")[4];
}

function listFunctionSubscriptions(
  { consumers }: BrokerConfig,
  own: Addresses,
): FunctionSubscriptions[] {
  const pathsByTopic = new Map<string, string[]>();
  for (const { destination, functionPath } of consumers) {
    if (functionPath === undefined) continue;
    const topicArn = own.destinationArn(toDestination(destination));
    pathsByTopic.set(topicArn, [...(pathsByTopic.get(topicArn) ?? []), functionPath]);
  }
  return [...pathsByTopic].map(([topicArn, functionPaths]) => ({ topicArn, functionPaths }));
}
