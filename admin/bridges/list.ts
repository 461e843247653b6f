import { parseQueueArn } from "../../aws/addresses.ts";
import { createQueueInfo } from "../../aws/bridge/queues.ts";
import { createBridgeStore } from "../../aws/bridge/store.ts";
import { createDynamoClients } from "../../aws/clients/clients.ts";
import { SpanMqError } from "../../client/internal.ts";
import {
  type BridgeEnd,
  getBridgeInputQueue,
  isPolled,
  type JmsBridgeConfig,
} from "../../core/config/jms-bridge.ts";
import { getAmqpAddress } from "../../core/config/schema/amqp-url.ts";
import { listOwnBridges } from "../../core/config/watched-sources.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { getBridgeRoleName } from "../../core/destination/physical-name.ts";
import { describeFailure } from "../../core/error-text.ts";
import { type BridgeStatus, readStatus } from "../../core/jms-bridge/management/commands.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { isInDowntime } from "../brokers/downtime.ts";
import { type AdminNetwork, readBrokers, withTimeout } from "../brokers/network.ts";
import type { BridgeEndInfo, BridgeInfo } from "../types/status.ts";
import { type BridgeControl, createBridgeControl } from "./control.ts";

/** Reads the status of each bridge that the broker runs. */
export function readBridges(
  broker: AdminBroker,
  { timeoutMs }: AdminNetwork,
): Promise<readonly BridgeInfo[]> {
  const bridges = listOwnBridges(broker.config);
  return Promise.all(bridges.map((bridge) => readBridge(broker, bridge, timeoutMs)));
}

export async function readBridge(
  broker: AdminBroker,
  bridge: JmsBridgeConfig,
  timeoutMs: number,
): Promise<BridgeInfo> {
  const { name, owner, source, target } = bridge;
  const info = { name, broker: owner, source: describeEnd(source), target: describeEnd(target) };
  try {
    const reading = Promise.all([readBridgeStatus(broker, bridge), isInDowntime(broker)]);
    const [status, isDown] = await withTimeout(reading, timeoutMs, `bridge ${name}`);
    return { ...info, status, ...(isDown && status.state === "running" && { unconfirmed: true }) };
  } catch (error) {
    return { ...info, error: describeFailure(error) };
  }
}

export async function findBridge(network: AdminNetwork, name: string): Promise<BridgeControl> {
  const { items, unreachable } = await readBrokers(network, {}, async (broker) =>
    listOwnBridges(broker.config).map((bridge) => ({ broker, config: bridge, name: bridge.name })),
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

/**
 * Reads a bridge's status from its table and queues. Asking its function would need permission to
 * invoke it, which also allows stopping the bridge.
 */
async function readBridgeStatus(
  broker: AdminBroker,
  bridge: JmsBridgeConfig,
): Promise<BridgeStatus> {
  const {
    setup,
    sqs,
    addresses: { own },
  } = broker;
  const dynamo = createDynamoClients(setup)(setup.region);
  const undeliveredUrl = own.queueUrl(own.bridgeQueue(bridge.name, "undelivered"));
  try {
    const status = await readStatus({
      bridge,
      store: createBridgeStore({
        dynamo,
        table: own.auditTable,
        bridge: bridge.name,
        onCountsLost: () => {},
      }),
      queueInfo: createQueueInfo(sqs, findSourceUrl(broker, bridge), undeliveredUrl),
    });
    // AMQP cannot count the messages of a queue, and operators do not have a source's role.
    return isPolled(bridge.source) && !bridge.removed ? { ...status, waiting: null } : status;
  } catch (cause) {
    throw new SpanMqError(`could not read bridge ${bridge.name}: ${describeFailure(cause)}`, {
      code: "BRIDGE_COMMAND_FAILED",
      cause,
    });
  } finally {
    dynamo.destroy();
  }
}

/** A removed bridge keeps reading only a queue that is its own. */
function findSourceUrl(
  { addresses: { own } }: AdminBroker,
  bridge: JmsBridgeConfig,
): string | undefined {
  const { source, removed } = bridge;
  if (source.amqp || isPolled(source)) return undefined;
  const inputQueue = getBridgeInputQueue(bridge);
  if (inputQueue !== undefined) return own.queueUrl(own.clientQueue(inputQueue));
  return removed
    ? undefined
    : parseQueueArn(source.arn ?? own.destinationArn(source.destination)).url;
}
