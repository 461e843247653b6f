import type { ClaimKey } from "../../../delivery/claim.ts";
import { pairWithResults } from "../../../delivery/pair-results.ts";
import { hasTargetFailed } from "../../../delivery/rejection.ts";
import type { Message, WireMessage } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { Counters } from "../../../model/state-store.ts";
import type { MessageSender, SendResult } from "../../../ports/send.ts";
import { getLinkLane, type LinkLane } from "../../../routing/plan.ts";
import type { BrokerIdentity } from "../../identity.ts";
import { resendOversized } from "../../messages/oversized.ts";
import {
  encodeBatch,
  toOutgoingMessage,
  toSendRequest,
  wrapIfDeclared,
} from "../../messages/requests.ts";
import type { FanOutPart, MessageDelivery } from "../../messages/types.ts";
import { countSetAside, type SetAsideRedirect } from "../../set-aside/dispatch.ts";

/** Details that are collected while a batch is sent. */
export interface SendLog {
  readonly failedLinks: Map<string, LinkLane>;
  readonly fanOutParts: Map<MessageDelivery, readonly FanOutPart[]>;
  /** Recorded deliveries whose queue was missing. They stay unsettled, so a promotion sends them. */
  readonly missedKeys: Set<ClaimKey>;
}

export interface SendContext {
  readonly identity: BrokerIdentity;
  readonly targets: MessageSender;
  readonly broker: BrokerRecord;
  readonly setAside: SetAsideRedirect;
  readonly setAsideCounters: Counters | undefined;
  readonly log: SendLog;
}

/** Signs each message and sends it to its one target. Returns the results in input order. */
export async function encodeAndSend(
  { identity, targets, broker, setAsideCounters, log }: SendContext,
  deliveries: readonly MessageDelivery[],
): Promise<readonly SendResult[]> {
  const messages = deliveries.map((delivery) => toOutgoingMessage(delivery, identity));
  const encoded = encodeBatch(messages, identity);
  const requests = deliveries.map((delivery, index) => {
    const wire = encoded.get(messages[index] as Message) as WireMessage;
    return toSendRequest(
      delivery,
      wrapIfDeclared(delivery, wire, identity, broker),
      identity,
      broker,
    );
  });
  const lastResorts = deliveries.map(({ plan, record }) =>
    plan.action === "dead-letter" && !plan.to ? record : undefined,
  );
  const results = await resendOversized(targets, lastResorts, await targets.sendBatch(requests));
  for (const [key, lane] of findFailedLinks(deliveries, results)) log.failedLinks.set(key, lane);
  return setAsideCounters ? countSetAside(setAsideCounters, deliveries, results) : results;
}

/** A link's standard and FIFO lanes are judged separately. Each has its own circuit breaker. */
function findFailedLinks(
  deliveries: readonly MessageDelivery[],
  sendResults: readonly SendResult[],
): readonly (readonly [string, LinkLane])[] {
  if (deliveries.every((_, index) => sendResults[index]?.status === "accepted")) return [];
  const linkSends = pairWithResults(deliveries, sendResults).flatMap(([{ plan }, result]) =>
    plan.action === "send" && plan.target.to === "link"
      ? [{ lane: getLinkLane(plan.target.link, plan.destination), result }]
      : [],
  );
  return [...Map.groupBy(linkSends, ({ lane }) => JSON.stringify(lane))]
    .filter(([, sends]) => hasTargetFailed(sends.map(({ result }) => result)))
    .flatMap(([key, [first]]) => (first ? [[key, first.lane] as const] : []));
}
