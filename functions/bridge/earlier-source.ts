// A deployment can give a bridge a polled source, while work from the queue that Lambda read for it
// still remains.

import type { SQSEvent, SQSRecord } from "aws-lambda";
import type { BridgeSender, RetryRequest } from "../../core/jms-bridge/batch/ports.ts";
import type { BridgeEnvironment } from "../environment/bridge.ts";
import type { TransferPorts } from "../handlers/transfer.ts";
import type { Sinks } from "../telemetry/broker.ts";
import { type CommonPorts, createTransferPorts } from "./wiring.ts";

/** The only request that a polled bridge sends to itself. It starts a poll at once. */
export const pollRequest: RetryRequest = { attempt: "poll" };

/**
 * Returns a batch's requests to deliver the messages that the bridge parked before it polled.
 * Throws if the bridge cannot handle the batch, because Lambda deletes one that succeeds.
 */
export async function selectParkedRetries(
  { broker }: BridgeEnvironment,
  { retryQueueArn, queueInfo }: CommonPorts,
  { Records }: SQSEvent,
): Promise<readonly SQSRecord[]> {
  const earlier = Records.find(({ eventSourceARN }) => eventSourceARN !== retryQueueArn);
  if (earlier)
    throw new Error(`the bridge polls its source, and no longer reads ${earlier.eventSourceARN}`);
  // A poll request must never take the breaker, because it would not return to release it.
  if (!broker) return Records.filter(({ body }) => body !== JSON.stringify(pollRequest));
  // A broker's bridge can park large messages, whose bodies it can no longer copy. The broker
  // therefore rolls the deployment back, and the parked messages then need this request.
  if (await queueInfo.countParked())
    throw new Error(
      "a bridge with a polled source cannot deliver its parked messages: deploy it with its " +
        "earlier source until none is parked",
    );
  return [];
}

/** Creates the adapters with which the transfer handler delivers only the parked messages. */
export async function createParkedPorts(
  environment: BridgeEnvironment,
  sinks: Sinks,
  externalTarget?: BridgeSender,
): Promise<TransferPorts> {
  const source = { ...environment.source, queueArn: environment.undeliveredArn };
  const settings = { ...environment, source, detached: true };
  const { store, ...ports } = await createTransferPorts(settings, sinks, externalTarget);
  // The polls keep the bridge's state. A second writer would spend its retries and end its back-off.
  return { ...ports, store: { ...store, update: () => store.read() } };
}
