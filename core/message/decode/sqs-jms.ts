import { decodePhysicalName } from "../../destination/physical-name.ts";
import type { Body, Message, NativeAttribute, NativeAttributes } from "../message.ts";
import { readTextAttribute } from "../wire/attributes.ts";
import { fromBase64, toBase64 } from "../wire/text.ts";

/*
 * Reads the wire format of amazon-sqs-java-messaging-lib. Its attributes are interpreted but never
 * removed, so that a consumer using the same library receives them as they were sent.
 */

const messageTypeAttribute = "JMS_SQSMessageType";

export function readJmsHeaders(
  attributes: NativeAttributes,
): Pick<Message, "correlationId" | "replyTo" | "groupSequence" | "userId"> {
  const correlationId = readTextAttribute(attributes, "JMS_SQSCorrelationID");
  const replyQueue = readTextAttribute(attributes, "JMS_SQSReplyToQueueName");
  const userId = readTextAttribute(attributes, "JMSXUserID");
  const groupSequence = Number(attributes.JMSXGroupSeq?.value);
  return {
    ...(correlationId !== undefined && { correlationId }),
    ...(replyQueue !== undefined && { replyTo: toReplyDestination(replyQueue) }),
    ...(userId !== undefined && { userId }),
    ...(Number.isSafeInteger(groupSequence) && { groupSequence }),
  };
}

/** Decodes a BytesMessage or ObjectMessage, if encoding it again gives the same text. */
export function readJmsBytes(body: string, attributes: NativeAttributes): Body | undefined {
  const messageType = readTextAttribute(attributes, messageTypeAttribute);
  const bytes = messageType === "byte" || messageType === "object" ? fromBase64(body) : undefined;
  return bytes && toBase64(bytes) === body ? { type: "bytes", bytes } : undefined;
}

/** Returns `undefined` if the attribute is not a boolean property. */
export function readJmsBoolean({ type, value }: NativeAttribute): boolean | undefined {
  return type === "Number.Boolean" ? value === "1" : undefined;
}

/** The library knows a broker's queue only by its SQS name. */
function toReplyDestination(queueName: string): string {
  const decoded = decodePhysicalName(queueName);
  return `queue://${decoded?.kind === "q" ? decoded.name : queueName}`;
}
