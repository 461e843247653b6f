import type { Addresses } from "../destination/addresses.ts";
import { getBridgeRoleName } from "../destination/physical-name.ts";
import type { BrokerConfig } from "./broker-config.ts";
import { getBridgeInputQueue, isPolled, type JmsBridgeConfig } from "./jms-bridge.ts";

/** Something that one of the broker's functions reads. */
export interface WatchedSource {
  /** The name of the queue, or of the function that polls a source outside SQS. */
  readonly name: string;
  /** Absent for a polled source, which always has work. */
  readonly queueArn?: string;
  readonly functionName: string;
  /** Set for a bridge's source. A backlog there holds up no other destination. */
  readonly bridge?: string;
  /** How long a batch or a poll takes by design. */
  readonly waitMs: number;
}

export function listOwnBridges({ broker, jmsBridges = [] }: BrokerConfig): JmsBridgeConfig[] {
  return jmsBridges.filter(({ owner }) => owner === broker);
}

/** Returns undefined if the bridge is being removed, or reads a queue of another account. */
export function findBridgeSource(
  config: BrokerConfig,
  own: Addresses,
  bridge: JmsBridgeConfig,
): WatchedSource | undefined {
  const { source, polling, batchWindow, removed } = bridge;
  if (removed) return undefined;
  const functionName = getBridgeRoleName(config.network, config.broker, bridge.name);
  const common = { functionName, bridge: bridge.name };
  if (source.amqp || isPolled(source))
    return { ...common, name: functionName, waitMs: 1_000 * (polling?.pollSeconds ?? 60) };
  const inputQueue = getBridgeInputQueue(bridge);
  const queueArn =
    inputQueue === undefined
      ? (source.arn ?? own.destinationArn(source.destination))
      : own.queueArn(own.clientQueue(inputQueue));
  const [, , , , account, name = ""] = queueArn.split(":");
  if (account !== own.location.account) return undefined;
  return { ...common, name, queueArn, waitMs: 1_000 * batchWindow };
}
