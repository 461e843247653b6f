import type { SendMessageRequest } from "@aws-sdk/client-sqs";
import { sha256 } from "../../aws/crypto/keys.ts";
import { brokerId } from "../../core/ids.ts";
import { decodeIngress } from "../../core/message/decode/decode.ts";
import type { Message } from "../../core/message/message.ts";

/** Decodes a client's send as the broker would, if the ingress queue accepted it now. */
export function decodeSent(entry: object): Message {
  const { MessageBody: body = "", MessageAttributes = {} } = entry as SendMessageRequest;
  const attributes = Object.fromEntries(
    Object.entries(MessageAttributes).map(([name, { DataType = "", StringValue = "" }]) => [
      name,
      { type: DataType, value: StringValue },
    ]),
  );
  const arrival = decodeIngress(
    { body, attributes, ref: "sqs", id: "sqs", sentAt: Date.now(), receiveCount: 1 },
    { self: brokerId("a"), hash: sha256, verify: () => "invalid" },
  );
  if (arrival.arrival !== "message") throw new Error(JSON.stringify(arrival));
  return arrival.message;
}
