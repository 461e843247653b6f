import type { AttributeValue } from "@aws-sdk/client-dynamodb";
import type { SendMessageBatchRequestEntry } from "@aws-sdk/client-sqs";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { parseInserts } from "../../../local/dynamodb/statements.ts";
import type { Buckets } from "./buckets.ts";
import type { Call } from "./proxy.ts";
import { type Broker, brokers } from "./queues.ts";
import type { Snapshot } from "./snapshot.ts";
import type { SteppedNetwork } from "./stepped-network.ts";

type Row = Record<string, AttributeValue>;
/** The name of a format, and one value that was written in it. */
type Sample = readonly [format: string, value: unknown];

/** Fields whose text is prose, random, or free to change. Only their type is recorded. */
const freeText =
  /(^|\.)(why|attempt|pass|sig|burialSig|batch|policy|tableId|timestamp|messageId|eventId|ref|stays\[\]|dlqDeliveryFailureCause)$/;

/**
 * Lists what the handlers and clients wrote, by format. Each line is a field path with its type, or
 * with its value if that is text: `row view` has `v.candidates[].to = link`.
 */
export function describeWrites(
  { calls, telemetry }: SteppedNetwork,
  snapshot: Snapshot,
): Record<string, string[]> {
  // Counters and partial claims are written by update expressions, so only the tables show them.
  const rows = brokers.flatMap((broker) => Object.values(snapshot[broker].tables).flat());
  // Whether a control event is retried depends on the order of concurrent writes.
  const documents = telemetry.filter(({ event, why }) => !(event && why));
  const samples = [
    ...calls.flatMap(sampleCall),
    ...rows.map(sampleRow),
    ...brokers.flatMap((broker) => sampleObjects(snapshot[broker].buckets ?? {})),
    ...documents.map(sampleTelemetry),
  ];
  const formats = new Map<string, Set<string>>();
  const digests = maskCorrectDigests(samples);
  for (const [format, value] of samples) {
    const lines = formats.get(format) ?? new Set();
    for (const line of describeValue("", value)) lines.add(digests.get(line) ?? line);
    formats.set(format, lines);
  }
  const names = [...formats.keys()].sort();
  return Object.fromEntries(names.map((name) => [name, [...(formats.get(name) ?? [])].sort()]));
}

/** A summary has the digest of its broker record. Maps each correct digest's line to a fixed one. */
function maskCorrectDigests(samples: readonly Sample[]): Map<string, string> {
  const lines = new Map<string, string>();
  for (const [format, row] of samples) {
    if (format !== "row broker") continue;
    const { slice: config, keys, peerKeys } = (row as { v: Record<string, object> }).v;
    const digest = sha256(JSON.stringify([config, keys, peerKeys]));
    lines.set(`v.content.digest = ${digest}`, "v.content.digest = that of the record");
  }
  return lines;
}

/** Returns one control event for each combination of name and fields that was sent. */
export function listControlEvents(
  calls: readonly Call[],
): { broker: Broker; event: { event: string } }[] {
  const events = new Map<string, ReturnType<typeof listControlEvents>[number]>();
  for (const call of calls) {
    const broker = /-(us|eu)-sys-control$/.exec(String(call.input.QueueUrl))?.[1] as Broker;
    if (!broker) continue;
    for (const { MessageBody = "" } of listSentMessages(call)) {
      const event = JSON.parse(MessageBody);
      const fields = new Set(MessageBody.match(/"\w+":/g));
      events.set(`${event.event} ${[...fields].sort()}`, { broker, event });
    }
  }
  return [...events.values()];
}

function sampleCall(call: Call): Sample[] {
  const { action, input } = call;
  if (action.endsWith("/invocations")) return [["drain request", input]];
  switch (action) {
    case "PutItem":
      return [sampleRow(input.Item as Row)];
    case "BatchExecuteStatement":
      return parseInserts(input as never).map(({ Item }) => sampleRow(Item as Row));
    case "BatchWriteItem":
      return Object.values(input.RequestItems as Record<string, { PutRequest: { Item: Row } }[]>)
        .flat()
        .map(({ PutRequest }) => sampleRow(PutRequest.Item));
    case "CreateQueue":
      return [["created queue", { name: input.QueueName, tags: input.tags }]];
    case "CreateTopic":
      return [["created topic", { name: input.Name }]];
    default:
      return listSentMessages(call).map((message) =>
        sampleMessage(String(input.QueueUrl), message),
      );
  }
}

function sampleRow(row: Row): Sample {
  const fields: Record<string, unknown> = {};
  for (const [name, { S, N }] of Object.entries(row)) {
    fields[name] = ["v", "plan", "outbox"].includes(name)
      ? JSON.parse(String(S))
      : (S ?? Number(N));
  }
  if (row.pk?.S?.startsWith("scheduled")) return sampleScheduledRow(fields);
  if (row.claim?.S?.startsWith("tx|")) return ["commit", fields];
  return [row.claim ? "claim" : `row ${row.pk?.S?.split("#")[0]}`, fields];
}

/** The keys, stay and digest derive from a random id, and a part holds a piece of a signed message. */
function sampleScheduledRow({ pk, sk, v, ...fields }: Record<string, unknown>): Sample {
  const kind = String(pk).split("#")[0];
  const keys = { pk: String(pk).replace(/\d$/, "*"), sk: String(sk).replace(/[^|.]+/g, "*") };
  const value = JSON.stringify(v, (key, field) =>
    ["stay", "digest", "text"].includes(key) ? typeof field : field,
  );
  return [`row ${kind}`, { ...fields, ...keys, v: JSON.parse(value) }];
}

/** `stored-types` covers the fields of the objects. */
function sampleObjects(buckets: Buckets): Sample[] {
  return Object.entries(buckets).flatMap(([bucket, objects]) =>
    Object.keys(objects).map((key): Sample => {
      const name = maskRandomIds(key).replace(/\d{12}/, "*");
      return ["object", { bucket, key: name }];
    }),
  );
}

function listSentMessages({ action, input }: Call): Partial<SendMessageBatchRequestEntry>[] {
  if (action === "SendMessageBatch") return input.Entries as SendMessageBatchRequestEntry[];
  return action === "SendMessage" ? [input] : [];
}

function sampleMessage(url: string, message: Partial<SendMessageBatchRequestEntry>): Sample {
  const { MessageBody = "", MessageAttributes = {}, MessageGroupId } = message;
  if (url.endsWith("-sys-control")) {
    const event = JSON.parse(MessageBody);
    return [`event ${event.event}`, event];
  }
  if (url.endsWith("-sys-standby-tasks")) return ["standby task", JSON.parse(MessageBody)];
  if (/-sys-(journal-|pending-copies)/.test(url)) return sampleJournalRecord(message);
  if (/-sys-bridge-.*-orders$/.test(url)) return ["bridge retry request", JSON.parse(MessageBody)];
  const attributes = Object.keys(MessageAttributes).filter((name) =>
    /^(SpanMQ|destination$)/.test(name),
  );
  if (attributes.includes("SpanMQ.pack")) {
    const elements = JSON.parse(MessageBody).map(toPackElementSample);
    const header = parseHeader(MessageAttributes.SpanMQ?.StringValue ?? "{}");
    const count = MessageAttributes["SpanMQ.pack"];
    return ["pack", { attributes, header, count, elements, MessageGroupId }];
  }
  if (attributes.some((name) => /probe/i.test(name))) {
    return ["probe", { attributes, body: JSON.parse(MessageBody) }];
  }
  const header = parseHeader(MessageAttributes.SpanMQ?.StringValue ?? "{}");
  return ["message", { attributes, header, body: MessageBody, MessageGroupId }];
}

/** Describes the first entry of a journal record, which is one line of JSON. */
function sampleJournalRecord(message: Partial<SendMessageBatchRequestEntry>): Sample {
  const { attributes = {}, ...entry } = JSON.parse(message.MessageBody?.split("\n")[0] ?? "");
  const header = attributes.SpanMQ && parseHeader(attributes.SpanMQ.value);
  const recordAttributes = Object.keys(message.MessageAttributes ?? {});
  return [`journal ${entry.kind}`, { ...entry, header, recordAttributes }];
}

/** Parses the header inside an element of a pack, so that its signature is not compared. */
function toPackElementSample(element: unknown): unknown {
  return JSON.parse(JSON.stringify(element), (_key, value) =>
    typeof value === "string" && value.startsWith('{"') ? JSON.parse(value) : value,
  );
}

/** A header is JSON or base64 of JSON. Which attributes overflow into `native` may change. */
function parseHeader(text: string): object {
  const header = JSON.parse(text.startsWith("{") ? text : Buffer.from(text, "base64").toString());
  return { ...header, native: header.native && Object.keys(header.native).length };
}

function sampleTelemetry(document: Record<string, unknown>): Sample {
  const { level: _level, sampling_rate: _samplingRate, ...fields } = document;
  return [`${"_aws" in fields ? "metrics" : "log"} ${fields.service}`, fields];
}

function describeValue(path: string, value: unknown): string[] {
  if (value === undefined) return [];
  if (Array.isArray(value)) {
    return [`${path}: array`, ...value.flatMap((item) => describeValue(`${path}[]`, item))];
  }
  if (typeof value === "object" && value !== null) {
    return Object.entries(value).flatMap(([key, field]) =>
      describeValue(path ? `${path}.${key}` : key, field),
    );
  }
  if (typeof value !== "string" || freeText.test(path)) return [`${path}: ${typeof value}`];
  // A client records its host name, and the tests must pass on any host.
  if (path.endsWith(".host")) return [`${path} = vm`];
  // A hash is the same in every run. The name of a temporary destination is not.
  const isHash = /(digest|kid|MessageGroupId)$/.test(path) && !value.includes("://ID:");
  return [`${path} = ${isHash ? value : maskRandomIds(value)}`];
}

function maskRandomIds(text: string): string {
  return text
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{13,}/g, "*")
    .replace(/(#shard#|\|counters\|)\d+/, "$1*")
    .replace(/^batch\|.*/, "batch|*");
}
