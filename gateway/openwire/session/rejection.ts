import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { Message } from "../../../core/message/message.ts";
import { getRedeliveryDelayMs } from "../../../core/policy/redelivery.ts";
import type { Rejection } from "../../jms/consuming/outcomes.ts";
import { findRetryPolicy } from "../../jms/consuming/verdicts.ts";
import { ackTypes, type CommandOf } from "../codec/commands.ts";

/**
 * The Java client lists every setting of its policy, which would leave no room for the exception.
 */
const policySettings = /(?<=RedeliveryPolicy) \{[^}]{0,1000}\}/;
/** The clients for Java, .NET and C++ each word this cause differently. */
const redeliveryLimit = /exceed(s|ed) redelivery ?policy( max redelivery)? limit/i;

/** Reads why a client has given a message up. */
export function readRejection({ ackType, poisonCause }: CommandOf<"MessageAck">): Rejection {
  if (ackType === ackTypes.expired)
    return { message: "the message has expired by the consumer's clock" };
  if (!poisonCause?.message) return { message: "the consumer rejected the message" };
  const { className: name, message: text } = poisonCause;
  const message = text.slice(0, 2_000).replace(policySettings, "");
  if (!redeliveryLimit.test(message)) return { name, message };
  const isUnseen = /^(listener )?dispatch/i.test(message);
  const [, redeliveries] = /(?:maximumRedeliveries = |limit: ?)(\d{1,9})/.exec(text) ?? [];
  const maxDeliveryCount = redeliveries ? Number(redeliveries) + 1 : undefined;
  return { name, message, limit: isUnseen ? "on-arrival" : "after-failure", maxDeliveryCount };
}

/**
 * Under `retryRejected`, gives a redelivery the property `redeliveryDelay`, as ActiveMQ's plugin
 * does. Without it, a transacted session refuses a count above its own limit unseen.
 */
export function markRetry(config: BrokerConfig, message: Message, deliveryCount: number): Message {
  const policy = deliveryCount > 1 && findRetryPolicy(config, message);
  if (!policy) return message;
  const withoutVariation = 0.5;
  const value = String(getRedeliveryDelayMs(policy, deliveryCount - 1, withoutVariation));
  const redeliveryDelay = { type: "long", value } as const;
  return { ...message, properties: { redeliveryDelay, ...message.properties } };
}
