import { createQueueInfo } from "../../aws/bridge/queues.ts";
import { createBridgeStore } from "../../aws/bridge/store.ts";
import { parseQueueArn } from "../../aws/shared/addresses.ts";
import { createDynamoClients } from "../../aws/shared/clients.ts";
import { SpanMqError } from "../../client/internal.ts";
import {
  getBridgeInputQueue,
  isPolled,
  type JmsBridgeConfig,
} from "../../core/config/jms-bridge.ts";
import { describeFailure } from "../../core/error-text.ts";
import { type BridgeStatus, readStatus } from "../../core/jms-bridge/management/commands.ts";
import type { AdminBroker } from "../shared/broker.ts";

/**
 * Reads a bridge's status from its table and queues. Asking its function would need permission to
 * invoke it, which also allows stopping the bridge.
 */
export async function readBridgeStatus(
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
