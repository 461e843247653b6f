import { SpanMqError } from "../../client/shared/errors.ts";
import { getAmqpAddress } from "../../core/config/amqp/url.ts";
import type { BridgeEnd, JmsBridgeConfig } from "../../core/config/jms-bridge.ts";
import { getBridgeRoleName } from "../../core/config/validation/bridges.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import type { AdminBroker } from "../shared/broker.ts";
import { type AdminNetwork, getErrorText, readBrokers, withTimeout } from "../shared/network.ts";
import type { BridgeEndInfo, BridgeInfo } from "../types/status.ts";
import { type BridgeControl, createBridgeControl } from "./control.ts";

/** Asks each bridge that the broker runs for its status. */
export function readBridges(
  broker: AdminBroker,
  { timeoutMs }: AdminNetwork,
): Promise<readonly BridgeInfo[]> {
  const bridges = listOwnBridges(broker).map(async ({ name, owner, source, target }) => {
    const info = { name, broker: owner, source: describeEnd(source), target: describeEnd(target) };
    try {
      // Twice the timeout allows for a cold start.
      return {
        ...info,
        status: await withTimeout(
          openBridge(broker, name).status(),
          timeoutMs * 2,
          `bridge ${name}`,
        ),
      };
    } catch (error) {
      return { ...info, error: getErrorText(error) };
    }
  });
  return Promise.all(bridges);
}

export async function findBridge(network: AdminNetwork, name: string): Promise<BridgeControl> {
  const { items, unreachable } = await readBrokers(network, {}, async (broker) =>
    listOwnBridges(broker).map((bridge) => ({ broker, name: bridge.name })),
  );
  const found = items.find((bridge) => bridge.name === name);
  if (found) return openBridge(found.broker, name);
  const hints = [
    `found ${items.map((bridge) => bridge.name).join(", ") || "none"}`,
    ...unreachable.map(({ broker, error }) => `broker ${broker} is unreachable (${error})`),
  ];
  throw new SpanMqError(`no bridge ${name}: ${hints.join("; ")}`, {
    code: unreachable.length > 0 ? "BROKER_UNAVAILABLE" : "BRIDGE_NOT_FOUND",
  });
}

function listOwnBridges({ config }: AdminBroker): readonly JmsBridgeConfig[] {
  return (config.jmsBridges ?? []).filter(({ owner }) => owner === config.broker);
}

/** A bridge's function has the same name as its role. */
function openBridge({ setup, config }: AdminBroker, name: string): BridgeControl {
  return createBridgeControl(setup, getBridgeRoleName(config.network, config.broker, name));
}

function describeEnd(end: BridgeEnd): BridgeEndInfo {
  if (end.amqp) return { address: getAmqpAddress(end.amqp) };
  return end.arn === undefined
    ? { broker: end.broker, address: toDestinationKey(end.destination) }
    : { address: end.arn };
}
