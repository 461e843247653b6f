import { isComplete } from "../../../delivery/deliver.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import { isFifo } from "../../../destination/fifo.ts";
import { findRules } from "../../../destination/virtual.ts";
import type { Message, TransportRecord } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { type PlanPorts, planRoutes } from "../plan/planner.ts";
import type {
  DeliveryOptions,
  MessageDeliveryResult,
  PlannedMessage,
  RoutableMessage,
} from "../shared/types.ts";
import { type DeliveryPorts, deliverMessages } from "./deliver.ts";
import { deliverPack } from "./pack.ts";

/*
 * A run is consecutive messages of one group of a FIFO destination that all go to the same target.
 * They are planned together, so the routing state is read once instead of once for each.
 */

/**
 * Plans the longest run at the start of `records`, with one message per record. It may be empty.
 *
 * @param messages The messages that were decoded from the records.
 */
export async function planRun(
  ports: PlanPorts,
  records: readonly TransportRecord[],
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
  now: number,
): Promise<readonly PlannedMessage[]> {
  const candidates = listRunCandidates(records, messages, broker);
  if (candidates.length === 0) return [];
  const planned = await planRoutes(ports, candidates, broker, now);
  const targets = planned.map(({ plan }) =>
    plan.action === "send" ? JSON.stringify(plan.target) : undefined,
  );
  return takeWhile(
    planned,
    (_, index) => targets[index] !== undefined && targets[index] === targets[0],
  );
}

/**
 * Returns the messages at the start of the batch that could form a run, without checking their
 * targets. The list ends before a message of another FIFO group, and before a record that was
 * decoded into no message or several. It is empty if fewer than two messages qualify.
 */
export function listRunCandidates(
  records: readonly TransportRecord[],
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
): readonly RoutableMessage[] {
  const [first] = messages;
  if (!first || !isPlainFifo(broker, first.message)) return [];
  const candidates = takeWhile(
    messages,
    ({ ref, message }, index) =>
      ref === records[index]?.ref &&
      // A composite destination has several messages for one record.
      ref !== messages[index + 1]?.ref &&
      isSameGroup(message, first.message),
  );
  return candidates.length < 2 ? [] : candidates;
}

/**
 * Delivers a run in order, in packs where possible. Returns the results of the messages that it
 * started. It stops after a message that did not reach its target, because the plans of the others
 * were made without knowing that they must wait behind it.
 */
export async function deliverRun(
  ports: DeliveryPorts,
  options: DeliveryOptions,
  run: readonly PlannedMessage[],
  now: number,
  hasTimeLeft: () => boolean,
): Promise<readonly MessageDeliveryResult[]> {
  const results: MessageDeliveryResult[] = [];
  const wentAsPlanned = (result: MessageDeliveryResult, index: number): boolean =>
    isComplete(result) && result.delivery.plan === run[index]?.plan;
  while (results.length < run.length) {
    const remaining = run.slice(results.length);
    const packed = await deliverPack(ports, options, remaining, now, hasTimeLeft);
    if (packed.length > 0) results.push(...packed);
    else results.push(...(await deliverMessages(ports, options, remaining.slice(0, 1), now)));
    if (!results.every(wentAsPlanned) || !hasTimeLeft()) break;
  }
  return results;
}

/** A virtual destination can turn one record into several messages. */
function isPlainFifo({ config }: BrokerRecord, { destination }: Message): boolean {
  return isFifo(destination) && findRules(config, destination).length === 0;
}

function isSameGroup(a: Message, b: Message): boolean {
  return (
    a.groupId === b.groupId && toDestinationKey(a.destination) === toDestinationKey(b.destination)
  );
}

export function takeWhile<T>(
  items: readonly T[],
  keep: (item: T, index: number) => boolean,
): readonly T[] {
  const end = items.findIndex((item, index) => !keep(item, index));
  return end === -1 ? items : items.slice(0, end);
}
