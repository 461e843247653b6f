// An OpenWire message id is `connection:session:producer:sequence`. The .NET and C++ clients can
// show only that form, so the gateway wraps any other id in it, and unwraps it in a client's input.

import { sha256 } from "../../../aws/crypto/keys.ts";
import type { Message } from "../../../core/message/message.ts";
import { createIdConverter } from "../../jms/selector-ids.ts";
import type { MessageId } from "../codec/commands.ts";
import type { Dialect } from "../codec/dialect.ts";

export type ProducerNumbers = Pick<MessageId, "producerId" | "producerSequence">;

/** At most ten digits, because a client's duplicate check grows with the sequence number. */
const number = String.raw`(0|[1-9]\d{0,9})`;
const openWireId = new RegExp(`^(.+):${number}:${number}:${number}$`);
const wrapPrefix = "ID:SpanMQ:";
const wrappedId = new RegExp(String.raw`^${wrapPrefix}(.*):\d+:1:1$`, "s");

/**
 * Returns the numbers of a message's JMSMessageID. They are the same at each delivery.
 *
 * @param checksDuplicates The client refuses numbers that it has seen. A dead letter, a redrive and
 * a replay then each get their own numbers. So does a message whose producer chose an id in another
 * form than OpenWire's, because an AMQP producer may repeat its ids.
 */
export function toProducerNumbers(
  message: Message,
  checksDuplicates: boolean,
  dialect: Dialect,
): ProducerNumbers {
  const { id, jmsMessageId, burial: deadLetterId } = message;
  const text = dialect.toHeader(jmsMessageId ?? id);
  const parts = openWireId.exec(text);
  const mayRepeat = deadLetterId !== undefined || (jmsMessageId !== undefined && !parts);
  const needsOwn = checksDuplicates && mayRepeat;
  if (parts && !needsOwn) return toNumbers(parts[1] ?? "", ...parts.slice(2).map(Number));
  const copy = needsOwn ? Number.parseInt(sha256(`${id} ${deadLetterId}`).slice(0, 12), 16) : 1;
  return toNumbers(wrapPrefix + text, copy);
}

export function toNumbers(
  connectionId: string,
  sessionId = 1,
  value = 1,
  producerSequence = 1,
): ProducerNumbers {
  return { producerId: { type: "ProducerId", connectionId, sessionId, value }, producerSequence };
}

/** Unwraps an id that the gateway has wrapped for a client. Returns any other text unchanged. */
export function fromShownId(text: string): string {
  return wrappedId.exec(text)?.[1] ?? text;
}

/** Applies `fromShownId` wherever a selector compares JMSMessageID or JMSCorrelationID. */
export const unwrapSelectedIds: (selector: string) => string = createIdConverter(
  ["JMSMessageID", "JMSCorrelationID"],
  fromShownId,
);
