import { toBatches } from "../../../batches.ts";
import { missingResult } from "../../../delivery/pair-results.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import { encodeBridged, encodeMessages } from "../../../message/encode/encode.ts";
import { getMessageGroup, getSharedQueueGroup } from "../../../message/formats/group.ts";
import { countPackable, encodePack } from "../../../message/formats/pack.ts";
import { readPointer, withPointer } from "../../../message/formats/pointer.ts";
import type { Message, WireMessage } from "../../../message/message.ts";
import { toNotification } from "../../../message/notification.ts";
import type { Stay } from "../../../standby/selection.ts";
import { getStayName } from "../../../standby/stay.ts";
import { getLocalAddresses } from "../../local-addresses.ts";
import type { QueueSend, StandbyContext, StandbyPorts } from "../journal/ports.ts";
import { copyRecovered } from "./copy-recovered.ts";
import type { OwnSubscription } from "./own-subscriptions.ts";

/** Dispatch routes a group one message at a time, and should finish a pack in one invocation. */
const maxPackMessages = 100;
/** A signature grows with the number of messages that are signed together. */
const maxSigningBatch = 10;

export interface SendTarget {
  readonly kind: "inbound" | "ingress" | "subscription";
  readonly queue: string;
  /** Converts a signed message for the queue's reader. */
  wrap?(wire: WireMessage, message: Message): WireMessage;
}

export interface SendReport {
  readonly sent: Stay[];
  /** Why each message that can never be sent has failed. */
  readonly failures: string[];
  /** Set if the queue did not accept a message that can be sent again. */
  error?: Error;
  /** Says why a subscription's messages can get no copy at this broker's standby. */
  warning?: string;
}

interface Outgoing {
  readonly stay: Stay;
  readonly message: Message;
  readonly wire: WireMessage;
}

/**
 * Signs copies and sends them to one of this broker's queues. A FIFO group has one send under way at
 * a time, and stops at the first that is not accepted.
 *
 * @param copies Each stay with its message, which is `undefined` if it could not be read.
 */
export async function sendCopies(
  ports: StandbyPorts,
  target: SendTarget,
  copies: readonly (readonly [Stay, Message | undefined])[],
): Promise<SendReport> {
  const report: SendReport = { sent: [], failures: [] };
  const readable = copies.flatMap(([stay, message]) => {
    if (!message)
      report.failures.push(`object ${stay.object} is missing from the journal's bucket`);
    return message ? [{ stay, message }] : [];
  });
  const outgoing = sign(ports, target, readable);
  const { hash } = ports.identity;
  let groups = isFifoName(target.queue)
    ? [...Map.groupBy(outgoing, ({ message }) => getSharedQueueGroup(message, hash)).values()]
    : outgoing.map((entry) => [entry]);
  while (groups.length > 0) {
    const runs = groups.map((group) => group.splice(0, getNextPackSize(target, group)));
    const requests = runs.map((run) => toRequest(ports, target, run));
    const results = await ports.queues.send(target.queue, requests);
    groups = groups.filter((group, index) => {
      const result = results[index] ?? missingResult;
      const run = runs[index] ?? [];
      if (result.status === "accepted") report.sent.push(...run.map(({ stay }) => stay));
      else if (result.status === "rejected" && result.cause === "too-large")
        report.failures.push(...run.map(({ message }) => `message ${message.id}: ${result.why}`));
      else {
        report.error = new Error(`could not send to queue ${target.queue} (${result.why})`);
        return false;
      }
      return group.length > 0;
    });
  }
  return report;
}

/**
 * Sends copies straight to the queue of a durable subscription, so no other subscriber gets them.
 * They are first copied for this broker's standby, unless a move is about to take them away. If that
 * fails, it throws before it has sent any, so that a retry repeats none.
 */
export async function sendToSubscription(
  context: StandbyContext,
  { queue, isDeclared, isEnding }: OwnSubscription,
  copies: readonly (readonly [Stay, Message | undefined])[],
): Promise<SendReport> {
  const { config } = context.broker;
  const own = getLocalAddresses(config, context.identity.hash);
  // The primary has copied a large message's body to this broker's bucket.
  const localize = (message: Message): Message => {
    const pointer = readPointer(message);
    return pointer ? withPointer(message, { ...pointer, bucket: own.bodyBucket.name }) : message;
  };
  const wrap = (wire: WireMessage, message: Message): WireMessage =>
    toNotification(wire, message, own.destinationArn(message.destination));
  const local = copies.map(([stay, message]) => [stay, message && localize(message)] as const);
  // The journal can know a better position than the message does.
  const events = local.flatMap(([{ position }, message]) =>
    message && !isEnding ? { ...message, ...(position && { position }) } : [],
  );
  const target = { queue: own.clientQueue(queue), ...(isDeclared && { wrap }) };
  const warning = await copyRecovered(context, queue, events);
  const report = await sendCopies(context, { kind: "subscription", ...target }, local);
  return { ...report, ...(warning && { warning }) };
}

function sign(
  { identity }: StandbyPorts,
  { kind, wrap = (wire) => wire }: SendTarget,
  entries: readonly Omit<Outgoing, "wire">[],
): Outgoing[] {
  const sender = { ...identity, broker: identity.self };
  return toBatches(entries, { maxItems: maxSigningBatch }).flatMap((batch) => {
    const messages = batch.map(({ message }) => message);
    const wires =
      kind === "ingress" ? encodeBridged(messages, kind, sender) : encodeMessages(messages, sender);
    return batch.map((entry, index) => ({
      ...entry,
      wire: wrap(wires[index] as WireMessage, entry.message),
    }));
  });
}

/** Dispatch unpacks only the records of inbound queues. */
function getNextPackSize({ kind }: SendTarget, group: readonly Outgoing[]): number {
  if (kind !== "inbound" || group.length === 1) return 1;
  return Math.max(1, countPackable(group.slice(0, maxPackMessages).map(({ wire }) => wire)));
}

function toRequest(
  { identity: { hash } }: StandbyPorts,
  { kind, queue }: SendTarget,
  run: readonly Outgoing[],
): QueueSend {
  const { message, wire } = run[0] as Outgoing;
  const destination = toDestinationKey(message.destination);
  if (!isFifoName(queue)) return { wire, group: destination };
  const getGroup = kind === "subscription" ? getMessageGroup : getSharedQueueGroup;
  const wires = run.map((entry) => entry.wire);
  const deduplicationId = hash(run.map((entry) => getStayName(entry.message, hash)).join());
  return {
    wire: run.length === 1 ? wire : encodePack(wires, destination),
    order: { group: getGroup(message, hash), deduplicationId },
  };
}
