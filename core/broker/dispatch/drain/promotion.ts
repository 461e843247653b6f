import { findOutgoingConnector } from "../../../config/outgoing-connectors.ts";
import { getArrivalKey } from "../../../delivery/claim-keys.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import type { BrokerId, LinkId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { BacklogRecord } from "../../../ports/queues.ts";
import type { UndeliveredQueue } from "../../../routing/plan.ts";
import { findDemotion } from "../../../standby/promotion/demotion.ts";
import { isForced, type Promotion } from "../../../standby/promotion/promotion.ts";
import { rejectedRetryMs } from "../../backlog/check-events.ts";
import { encodeBatch, requiresSend } from "../../messages/requests.ts";
import { createDecoder } from "../../messages/source.ts";
import type { DeliveryOptions } from "../../messages/types.ts";
import { keepBehindSetAside } from "../../set-aside/routing.ts";
import { checkParkedReceipts, toForwarded } from "../../standby/dispatch.ts";
import { awaitsRecovery, markIfLate } from "../../standby/routing.ts";
import type { IntakePorts } from "../intake/intake.ts";
import { planRoutes } from "../plan/planner.ts";
import { deliverMessages } from "../send/deliver.ts";
import { sendMessageAdvisories } from "../send/reports.ts";
import { resendToLink } from "./resend.ts";
import { type RerouteResult, toRerouteResult } from "./result.ts";

interface ParkedMessage {
  readonly record: BacklogRecord;
  readonly message: Message;
}

/**
 * Handles the parked records that a forced promotion takes away from their link, and returns the
 * results of those records only.
 */
export async function recoverParked(
  ports: IntakePorts,
  broker: BrokerRecord,
  queue: UndeliveredQueue,
  records: readonly BacklogRecord[],
  now: number,
): Promise<readonly RerouteResult[]> {
  const peer = findOutgoingConnector(broker.config, queue.link)?.to;
  if (!peer || !broker.promotions?.some(isForced)) return [];
  const { self } = ports.identity;
  const decode = createDecoder({ kind: "backlog", queue }, ports.identity, broker);
  const waiting: RerouteResult[] = [];
  const toRelease: ParkedMessage[] = [];
  const toForward: ParkedMessage[] = [];
  for (const record of records) {
    const arrival = decode(record);
    if (arrival.arrival !== "message") continue;
    const { message } = arrival;
    const demotion = findDemotion(broker, self, message.destination);
    const promotion = findDemotion(broker, peer, message.destination);
    if (demotion && isForced(demotion)) toForward.push({ record, message });
    else if (!promotion || !isForced(promotion)) continue;
    else if (
      promotion.progress?.stage === "routing" ||
      (queue.fifo && precedesRelease(broker, message, promotion, now))
    )
      waiting.push({ record, status: "stays", retryAt: now + rejectedRetryMs });
    else toRelease.push({ record, message });
  }
  const results = [
    ...waiting,
    ...(await releaseUnconsumed(ports, broker, peer, toRelease, now)),
    ...(await forwardToStandby(ports, broker, queue, toForward, now)),
  ];
  // The peer's standby has a copy of each parked message, which a later promotion would repeat.
  for (const { record, message } of [...toRelease, ...toForward]) {
    const hasLeft = results.some((result) => result.record === record && result.status === "moved");
    if (hasLeft && findDemotion(broker, self, message.destination)?.to !== peer)
      ports.copies.closeAt(peer, toForwarded(message, self));
  }
  return results;
}

function precedesRelease(
  broker: BrokerRecord,
  message: Message,
  promotion: Promotion,
  now: number,
): boolean {
  return (
    promotion.progress?.stage === "clearing" || awaitsRecovery(broker, message, promotion, now)
  );
}

/** Drops the messages that the primary got and has finished with, and releases the others. */
async function releaseUnconsumed(
  ports: IntakePorts,
  broker: BrokerRecord,
  primary: BrokerId,
  parked: readonly ParkedMessage[],
  now: number,
): Promise<readonly RerouteResult[]> {
  const { self, hash } = ports.identity;
  const stays = parked.map(({ message }) => toForwarded(message, self));
  const hasReceipt = await checkParkedReceipts(ports.stateStore, primary, stays, hash);
  const finished = parked.filter((_, index) => hasReceipt[index]);
  const unfinished = parked.filter((_, index) => !hasReceipt[index]);
  for (const { message } of finished) ports.copies.close(message);
  return [
    ...finished.map(({ record }) => ({ record, status: "moved" }) as const),
    ...(await release(ports, broker, primary, unfinished, now)),
  ];
}

/**
 * Routes messages at the standby as if they had been to the primary and back. The primary may have
 * accepted one, and its copy then has the same path and claim key, so the audit drops one of them.
 * The primary may also have delivered one, so they are marked like recovered messages.
 */
async function release(
  ports: IntakePorts,
  broker: BrokerRecord,
  primary: BrokerId,
  parked: readonly ParkedMessage[],
  now: number,
): Promise<readonly RerouteResult[]> {
  if (parked.length === 0) return [];
  const { copies, identity } = ports;
  const messages = parked.map(({ record: { ref }, message }) => ({
    ref,
    message: {
      ...message,
      brokerPath: [...message.brokerPath, identity.self, primary],
      recovery: message.recovery ?? "promoted",
    },
  }));
  const routed = await planRoutes(ports, messages, broker, now);
  const planned = await keepBehindSetAside(ports, routed, broker, now);
  const options: DeliveryOptions = {
    getClaimKey: ({ message }) => getArrivalKey(message, "inbound", message.destination),
    onRejection: "hold",
    setAsideCounters: ports.counters,
    broker,
  };
  const delivered = await deliverMessages(ports, options, planned.filter(requiresSend), now);
  await sendMessageAdvisories(ports, broker, planned, delivered, now);
  return planned.map((entry, index) => {
    const { record, message } = parked[index] as ParkedMessage;
    if (entry.plan.action === "retry")
      return { record, status: "failed", retryAt: now + rejectedRetryMs };
    const result = delivered.find(({ delivery }) => delivery.ref === record.ref);
    const rerouted = toRerouteResult(record, entry, result, now);
    if (rerouted.status !== "moved") return rerouted;
    // A message that stays parked may yet go to the primary, and nothing would end this new stay.
    if (entry.plan.action !== "drop") copies.copy(identity.self, entry.message);
    copies.close(message, [entry.message]);
    return rerouted;
  });
}

/** Sends a demoted broker's messages with their path unchanged, to match the recovered ones. */
async function forwardToStandby(
  ports: IntakePorts,
  broker: BrokerRecord,
  queue: UndeliveredQueue,
  parked: readonly ParkedMessage[],
  now: number,
): Promise<readonly RerouteResult[]> {
  if (parked.length === 0) return [];
  const getKey = ({ message }: ParkedMessage) => toDestinationKey(message.destination);
  const views = await ports.views.read([...new Set(parked.map(getKey))]);
  const findLink = (entry: ParkedMessage): LinkId | undefined => {
    const [candidate] = views.get(getKey(entry))?.candidates ?? [];
    return candidate?.to === "link" && candidate.isPromoted ? candidate.link : undefined;
  };
  const results: RerouteResult[] = [];
  for (const [link, entries] of Map.groupBy(parked, findLink)) {
    const records = entries.map(({ record }) => record);
    if (!link) {
      results.push(...records.map((record) => ({ record, status: "failed" }) as const));
      continue;
    }
    const late = entries.map(({ record, message }) => markIfLate(broker, message, record.sentAt));
    const wires = [...encodeBatch(late, ports.identity).values()];
    results.push(...(await resendToLink(ports, broker, { ...queue, link }, records, now, wires)));
  }
  return results;
}
