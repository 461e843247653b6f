import { SpanMqError } from "../../client/internal.ts";
import { getAmqpAddress } from "../../core/config/amqp/url.ts";
import type { BridgeEnd, JmsBridgeConfig } from "../../core/config/jms-bridge.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { getBridgeRoleName } from "../../core/destination/physical-name.ts";
import { describeFailure } from "../../core/error-text.ts";
import type { AdminBroker } from "../shared/broker.ts";
import { type AdminNetwork, readBrokers, withTimeout } from "../shared/network.ts";
import type { BridgeEndInfo, BridgeInfo } from "../types/status.ts";
import { type BridgeControl, createBridgeControl } from "./control.ts";
import { readBridgeStatus } from "./status.ts";

/** Reads the status of each bridge that the broker runs. */
export function readBridges(
  broker: AdminBroker,
  { timeoutMs }: AdminNetwork,
): Promise<readonly BridgeInfo[]> {
  const bridges = listOwnBridges(broker).map(async (bridge) => {
    const { name, owner, source, target } = bridge;
    const info = { name, broker: owner, source: describeEnd(source), target: describeEnd(target) };
    try {
      return {
        ...info,
        status: await withTimeout(readBridgeStatus(broker, bridge), timeoutMs, `bridge ${name}`),
      };
    } catch (error) {
      return { ...info, error: describeFailure(error) };
    }
  });
  return Promise.all(bridges);
}

export async function findBridge(network: AdminNetwork, name: string): Promise<BridgeControl> {
  const { items, unreachable } = await readBrokers(network, {}, async (broker) =>
    listOwnBridges(broker).map((bridge) => ({ broker, config: bridge, name: bridge.name })),
  );
  const found = items.find((bridge) => bridge.name === name);
  if (found) return openBridge(found.broker, found.config);
  const hints = [
    `found ${items.map((bridge) => bridge.name).join(", ") || "none"}`,
    ...unreachable.map(({ broker, error }) => `broker ${broker} is unreachable (${error})`),
  ];
  throw new SpanMqError(`no bridge ${name}: ${hints.join("; ")}`, {
    code: unreachable.length > 0 ? "BROKER_UNAVAILABLE" : "BRIDGE_NOT_FOUND",
  });
}

export function listOwnBridges({ config }: AdminBroker): readonly JmsBridgeConfig[] {
  return (config.jmsBridges ?? []).filter(({ owner }) => owner === config.broker);
}

/** A bridge's function has the same name as its role. */
function openBridge(broker: AdminBroker, bridge: JmsBridgeConfig): BridgeControl {
  const functionName = getBridgeRoleName(broker.config.network, bridge.owner, bridge.name);
  return {
    ...createBridgeControl(broker.setup, functionName),
    status: () => readBridgeStatus(broker, bridge),
  };
}

function describeEnd(end: BridgeEnd): BridgeEndInfo {
  if (end.amqp) return { address: getAmqpAddress(end.amqp) };
  return end.arn === undefined
    ? { broker: end.broker, address: toDestinationKey(end.destination) }
    : { address: end.arn };
}
