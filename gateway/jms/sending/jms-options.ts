import { omitUndefined } from "../../../bridge/omit-undefined.ts";
import { type GatewaySendOptions, gatewayFields } from "../../../client/internal.ts";
import type { Message } from "../../../core/message/message.ts";
import { isScheduleProperty } from "../../../core/message/schedule-properties.ts";

/** Returns the JMS fields that a producer sets through send options of the same name. */
export function pickJmsOptions(message: Message): GatewaySendOptions {
  return omitUndefined({
    properties: message.properties,
    correlationId: message.correlationId,
    replyTo: message.replyTo,
    type: message.type,
    priority: message.priority,
    deliveryMode: message.deliveryMode,
    groupId: message.groupId,
    groupSequence: message.groupSequence,
    userId: message.userId,
  });
}

/** Records the client's connection, and not the gateway's, as the publisher, for `noLocal`. */
export function withPublisher(options: GatewaySendOptions, connection: string): GatewaySendOptions {
  return { ...options, [gatewayFields]: { ...options[gatewayFields], connection } };
}

export function hasSchedule(options: GatewaySendOptions): boolean {
  if (options.delayMs || options.deliverAt) return true;
  const values = { ...options.properties, ...options[gatewayFields]?.native };
  return Object.keys(values).some(isScheduleProperty);
}
