import { canForward } from "../../../config/connector-filter.ts";
import type { BrokerId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import { resolvePolicy } from "../../../policy/policy.ts";
import { evaluateAdmission } from "../../../routing/admission.ts";
import type { Stay } from "../../../standby/selection.ts";
import type { StandbyContext } from "../ports.ts";
import type { DeliveryState, OwnSubscription } from "./own-subscriptions.ts";
import { findInboundTarget, type SendReport, sendCopies, sendToSubscription } from "./send.ts";

/** The message is `undefined` if it could not be read. */
export type TopicCopy = readonly [Stay & { readonly state: DeliveryState }, Message | undefined];

/**
 * Sends copies of one topic to a subscription. The old primary may still forward an `expected`
 * message, and SNS would deliver it again. It therefore takes the link, whose audit drops a repeat.
 */
export async function sendPromoted(
  context: StandbyContext,
  primary: BrokerId,
  subscription: OwnSubscription,
  copies: readonly TopicCopy[],
): Promise<SendReport> {
  const direct: TopicCopy[] = [];
  const routed: [Stay, Message][] = [];
  for (const [stay, message] of copies) {
    if (!message) {
      direct.push([stay, message]);
      continue;
    }
    const promoted: Message = { ...message, recovery: "promoted" };
    const arrived = { ...promoted, brokerPath: [...message.brokerPath, primary] };
    if (stay.state === "expected" && canArrive(context, primary, arrived))
      routed.push([stay, promoted]);
    else direct.push([stay, arrived]);
  }
  const first = await sendToSubscription(context, subscription, direct);
  if (first.error || !routed[0]) return first;
  const target = findInboundTarget(context, primary, routed[0][1].destination);
  const second = await sendCopies(context, target, routed);
  return {
    ...second,
    sent: [...first.sent, ...second.sent],
    failures: [...first.failures, ...second.failures],
  };
}

/** Whether the primary's link carries the message, and dispatch would admit it. */
function canArrive(context: StandbyContext, primary: BrokerId, message: Message): boolean {
  const { broker: self, connectors, destinationPolicies = [] } = context.broker.config;
  const { link } = findInboundTarget(context, primary, message.destination);
  const refusal = evaluateAdmission(message, {
    self,
    connectors,
    inboundConnector: link,
    policy: resolvePolicy(destinationPolicies, message.destination),
    now: context.clock(),
  });
  return !refusal && canForward(link, message.destination);
}
