import { readIdList } from "../../core/jms-bridge/message.ts";
import type { PropertyValue } from "../../core/message/message.ts";
import type { BaseConnection } from "../api/base.ts";
import type { ReceivedRequest } from "../api/request.ts";
import { SpanMqError } from "../errors/errors.ts";
import type { MessageBody } from "../message/body.ts";
import { chooseSendMethod, type SendOptions } from "../message/outgoing.ts";
import { continueUnprotected } from "../standby/send-option.ts";

/** Sends a reply to the request's `replyTo`, and returns the reply's message id. */
export async function sendReply(
  connection: Pick<BaseConnection, "send" | "publish">,
  request: ReceivedRequest,
  body: MessageBody,
  options: SendOptions,
): Promise<string> {
  if (typeof request !== "object" || request === null) {
    throw new SpanMqError("reply needs the received message as its first argument", {
      code: "INVALID_ARGUMENT",
    });
  }
  const { id, replyTo } = request;
  if (!replyTo) {
    throw new SpanMqError(`message ${id} has no replyTo: check message.replyTo before replying`, {
      code: "INVALID_ARGUMENT",
    });
  }
  const correlationId = options.correlationId ?? getCorrelationId(request);
  // A rejection would fail the handler, and each redelivery of the request would reply again.
  const sendOptions = continueUnprotected({ ...options, correlationId });
  return connection[chooseSendMethod(replyTo)](replyTo, body, sendOptions);
}

/** Each JMS bridge gives the request a new id. The requester knows only the first. */
function getCorrelationId(request: ReceivedRequest): string {
  const { id, jmsMessageId, correlationId, properties = {} } = request;
  const strings = Object.entries(properties).flatMap(([name, value]): [string, PropertyValue][] =>
    typeof value === "string" ? [[name, { type: "string", value }]] : [],
  );
  const [firstId] = readIdList(Object.fromEntries(strings));
  return firstId || correlationId || jmsMessageId || id;
}
