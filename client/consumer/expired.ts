import { SendMessageCommand, type SQSClient } from "@aws-sdk/client-sqs";
import { type AddressResolver, getQueueEndpoint } from "../../aws/shared/addresses.ts";
import { toQueueFields } from "../../aws/shared/codec.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { formatSubscriptionName } from "../../core/destination/durable-queue.ts";
import type { Message, TransportRecord, WireMessage } from "../../core/message/message.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import { encodeConsumerReport, encodeExpiryReport } from "../../core/routing/expiry.ts";

interface ExpiryContext {
  readonly config: BrokerConfig;
  readonly addresses: AddressResolver;
  readonly sqs: SQSClient;
}

/**
 * Sends an expired message to the broker's ingress queue, so that the broker dead-letters it. Does
 * nothing if the destination's policy discards it and no declared advisory topic reports that.
 *
 * Crash window: if the consumer dies before it deletes the original, SQS redelivers it and the
 * message is dead-lettered twice.
 */
export async function reportExpired(
  { config, addresses, sqs }: ExpiryContext,
  { durable }: ConsumerSpec,
  record: TransportRecord,
  message: Message,
): Promise<void> {
  const wire = encodeExpiryReport(
    record,
    message,
    config,
    durable && formatSubscriptionName(durable),
  );
  if (wire) await sendToIngress({ addresses, sqs }, wire);
}

/** Like `reportExpired`, for a message that has used up its deliveries. */
export async function reportExhausted(
  context: ExpiryContext,
  { durable }: ConsumerSpec,
  record: TransportRecord,
  message: Message,
  failure: string,
): Promise<void> {
  const subscription = durable && formatSubscriptionName(durable);
  const report = { reason: "redelivery-limit", subscription, failure };
  await sendToIngress(context, encodeConsumerReport(record, message, report));
}

async function sendToIngress(
  { addresses, sqs }: Omit<ExpiryContext, "config">,
  wire: WireMessage,
): Promise<void> {
  const { url } = getQueueEndpoint(addresses.own, addresses.own.ingressQueue);
  await sqs.send(new SendMessageCommand({ QueueUrl: url, ...toQueueFields(wire) }));
}
