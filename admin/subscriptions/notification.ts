import { encodePublish } from "../../core/message/encode/encode.ts";
import type { Message, WireMessage } from "../../core/message/message.ts";

/**
 * Encodes a topic message as SNS would deliver it, for sending to the queue of one subscription.
 * Every kind of subscriber reads this format. The envelope carries no SNS signature.
 */
export function encodeNotification(message: Message, topicArn: string): WireMessage {
  const { body, attributes, traceHeader } = encodePublish(message, "json");
  const envelope = {
    Type: "Notification",
    MessageId: message.id,
    TopicArn: topicArn,
    Subject: message.subject,
    Message: body,
    // A reader counts the time to live from here, so the expiration stays the same.
    Timestamp: new Date(message.timestamp).toISOString(),
    MessageAttributes: Object.fromEntries(
      Object.entries(attributes).map(([name, { type, value }]) => [
        name,
        { Type: type, Value: value },
      ]),
    ),
  };
  return { body: JSON.stringify(envelope), attributes: {}, ...(traceHeader && { traceHeader }) };
}
