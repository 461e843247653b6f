import { SendMessageBatchCommand, type SQSClient } from "@aws-sdk/client-sqs";
import { deleteBatch, receiveMessages } from "../../../../aws/sqs/messages.ts";
import { toQueueFields } from "../../../../aws/transport/codec.ts";
import { type OutgoingMessage, sendToQueue } from "../../../../aws/transport/send.ts";
import { type Answer, answer } from "./server.ts";

export type Call = (sqs: SQSClient, abortSignal?: AbortSignal) => Promise<unknown>;

export interface Case {
  readonly name: string;
  readonly call: Call;
  /** The same command with a plain input. @default call */
  readonly warmUp?: Call;
  /** `abort` aborts the call. */
  readonly answers: readonly (Answer | "abort")[];
  /** Who handles the call: the lean path alone, the SDK after a lean attempt, or the SDK alone. */
  readonly path: "lean" | "handover" | "sdk";
  readonly timeoutMs?: number;
}

const url = "https://sqs.us-east-1.amazonaws.com/000000000000/q";
const wire = { body: "x", attributes: {} };
const everyCodeUnit = Array.from({ length: 0x10000 }, (_, n) => String.fromCharCode(n)).join("");

export const send: Call = (sqs) =>
  sqs.send(
    new SendMessageBatchCommand({ QueueUrl: url, Entries: [{ Id: "0", ...toQueueFields(wire) }] }),
  );
const receive: Call = (sqs, abortSignal) =>
  receiveMessages(sqs, url, {
    maxMessages: 10,
    waitSeconds: 20,
    visibilitySeconds: 30,
    ...(abortSignal && { abortSignal }),
  });

const sent = answer(200, { Successful: [{ Id: "0", MessageId: "m", MD5OfMessageBody: "5" }] });
const reset: Answer = (response) => response.destroy();
const hang: Answer = () => {};
export const unavailable = answer(503, { __type: "ServiceUnavailable" });
const throttled = fault(400, "RequestThrottled");

function fault(status: number, code: string, headers: object = {}): Answer {
  const body = { __type: `com.amazonaws.sqs#${code}`, message: "no" };
  return answer(status, body, { "x-amzn-query-error": `${code};Sender`, ...headers });
}

function halfBody(then: Answer): Answer {
  return (response) =>
    response.writeHead(200, { "content-length": 99 }).write('{"Succ', () => then(response));
}

function sending(name: string, message: OutgoingMessage, path: Case["path"] = "lean"): Case {
  const call: Call = (sqs) => sendToQueue(sqs, url, [message, { wire }]);
  return { name: `sending ${name}`, call, warmUp: send, answers: [sent], path };
}

function receiving(name: string, message: object, path: Case["path"] = "lean"): Case {
  const Messages = [{ MessageId: "m", ReceiptHandle: "r", MD5OfBody: "5", Body: "x", ...message }];
  return { name: `receiving ${name}`, call: receive, answers: [answer(200, { Messages })], path };
}

function failing(name: string, ...answers: Answer[]): Case {
  return { name, call: send, answers, path: "handover" };
}

function withAttribute(name: string, type: string, value: string): OutgoingMessage {
  return { wire: { ...wire, attributes: { [name]: { type, value } } } };
}

const text = { DataType: "String", StringValue: "é" };
const failure = { Id: "1", SenderFault: true, Code: "Invalid", Message: "no" };
const inAnHour = (): object => ({ date: new Date(Date.now() + 3_600_000).toUTCString() });

export const cases: readonly Case[] = [
  { name: "a send", call: send, answers: [sent], path: "lean" },
  sending("any characters", { wire: { ...wire, body: `${everyCodeUnit}😀` } }),
  sending("a number", withAttribute("n", "Number.int", "1")),
  ...["toJSON", "BinaryValue", "7"].map((name) =>
    sending(`an attribute named ${name}`, withAttribute(name, "String", '"é"')),
  ),
  sending("a trace header, a delay and a fair group", {
    wire: { ...wire, traceHeader: `Root=1-5759e988-${"1".repeat(24)}` },
    delaySeconds: 0,
    group: "g",
  }),
  sending("to a FIFO group", { wire, order: { group: "g", deduplicationId: "d" } }),
  sending("bytes", withAttribute("b", "Binary", "AP8="), "sdk"),
  sending("an attribute named __proto__", withAttribute("__proto__", "String", "x"), "sdk"),
  sending("an invalid delay", { wire, delaySeconds: Number.NaN }, "sdk"),

  receiving("any characters", { Body: `${everyCodeUnit}😀` }),
  receiving("attributes", {
    Attributes: { SentTimestamp: "1" },
    MessageAttributes: { a: text, Attributes: { ...text, StringListValues: [] } },
  }),
  receiving(
    "an attribute named __proto__",
    { MessageAttributes: { ["__proto__"]: text } },
    "handover",
  ),
  receiving("null members", { Attributes: null, MessageAttributes: null }),
  receiving("an unknown member", { Priority: 1 }, "handover"),
  receiving(
    "bytes",
    { MessageAttributes: { b: { DataType: "Binary", BinaryValue: "AP8=" } } },
    "handover",
  ),
  { name: "receiving nothing", call: receive, answers: [answer(200, {})], path: "lean" },
  { name: "an aborted receive", call: receive, answers: ["abort"], path: "handover" },
  {
    name: "a receive whose first body is cut off",
    call: receive,
    answers: [halfBody(reset), answer(200, { Messages: [{ MessageId: "m", Body: "x" }] })],
    path: "handover",
  },
  {
    ...sending("a batch that partly fails", { wire }),
    answers: [answer(200, { Successful: [{ Id: "0" }], Failed: [failure] })],
  },
  {
    name: "a partly failed delete",
    call: (sqs) => deleteBatch(sqs, url, ["a", "b"]),
    answers: [answer(200, { Successful: [{ Id: "0" }], Failed: [failure] })],
    path: "lean",
  },

  failing("a missing queue", fault(400, "QueueDoesNotExist")),
  failing("an expired token", fault(403, "ExpiredToken")),
  failing("throttling once", throttled, sent),
  failing("throttling each time", throttled, throttled, throttled),
  failing("a server error, then a rejection", unavailable, fault(403, "AccessDenied")),
  failing("a request that is too long", answer(413, "")),
  failing("a gateway's HTML error", answer(502, "<html>"), sent),
  failing("HTML with status 200", answer(200, "<html>")),
  failing("incomplete JSON with status 200", answer(200, '{"Successful":[{"Id":"0"}')),
  failing("null with status 200", answer(200, "null")),
  failing("a list with status 200", answer(200, [{ Id: "0" }])),
  failing("an empty body", answer(200, "")),
  failing("a redirect", answer(307, {}, { location: "/elsewhere" })),
  failing("clock skew", (response) => fault(403, "RequestExpired", inAnHour())(response), sent),
  failing("one reset", reset, sent),
  failing("a reset each time", reset, reset, reset),
  failing("a reset in the body", ...Array(3).fill(halfBody(reset))),
  { ...failing("no response", hang, sent), timeoutMs: 4_000 },
  { ...failing("a body that never ends", halfBody(hang), sent), timeoutMs: 4_000 },
];
