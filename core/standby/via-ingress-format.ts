import * as z from "zod";
import {
  type Destination,
  parseDestination,
  toDestinationKey,
} from "../destination/destination.ts";
import type { BrokerId } from "../ids.ts";
import { decodeDirectCopy, type LocalContext } from "../message/decode/decode.ts";
import type { Message, TransportRecord, WireMessage } from "../message/message.ts";
import {
  destinationAttribute,
  headerAttribute,
  readTextAttribute,
  toTextAttribute,
} from "../message/wire/attributes.ts";
import { idSchema, recordSchema } from "../message/wire/schema.ts";
import { parseJson, toXmlSafeJson } from "../message/wire/text.ts";
import { onFirstUse } from "../on-first-use.ts";
import type { Receipt } from "./entries.ts";
import { decodeRecord } from "./record-format.ts";

/**
 * A client that cannot reach a standby sends its receipts, its cancellations and the copies of its
 * direct sends to its own broker's ingress queue. The broker passes them on. This attribute marks
 * such a message.
 */
const markerAttribute = "SpanMQ.relay";

const attributesSchema = /* @__PURE__ */ onFirstUse(() =>
  recordSchema(z.object({ type: z.string(), value: z.string() })),
);

/** Wraps a journal record of receipts as a message for the ingress queue. */
export function encodeReceiptsViaIngress(journalRecord: string): WireMessage {
  return { body: journalRecord, attributes: { [markerAttribute]: toTextAttribute("receipts") } };
}

/** Returns the receipts to pass on, or `undefined` if the broker must route the message as usual. */
export function decodeReceiptsViaIngress(wire: WireMessage): readonly Receipt[] | undefined {
  const entries = isMarked(wire) ? decodeRecord(wire.body, "client") : undefined;
  // A standby trusts the copies that a broker sends, and a record's writer chooses all their fields.
  return entries?.every((entry) => entry.kind === "receipt") ? entries : undefined;
}

/** Wraps a direct send for the ingress queue: its attributes as a line of JSON, and then its body. */
export function encodeCopyViaIngress({ body, attributes }: WireMessage): WireMessage {
  return {
    body: `${toXmlSafeJson(attributes)}\n${body}`,
    attributes: { [markerAttribute]: toTextAttribute("copy") },
  };
}

/**
 * Returns the direct send to copy, or `undefined` for any other record. It is decoded as an unsigned
 * message, so its sender can choose no id or history that a routed send could not have.
 */
export function decodeCopyViaIngress(
  record: TransportRecord,
  { self, hash }: Pick<LocalContext, "self" | "hash">,
): Message | undefined {
  if (!isMarked(record) || readTextAttribute(record.attributes, markerAttribute) !== "copy")
    return undefined;
  const [line = ""] = record.body.split("\n", 1);
  const attributes = attributesSchema().safeParse(parseJson(line)).data;
  if (!attributes) return undefined;
  const sent = { ...record, attributes, body: record.body.slice(line.length + 1) };
  const arrival = decodeDirectCopy(sent, { self, hash, verify: () => "invalid" });
  return arrival.arrival === "message" ? arrival.message : undefined;
}

/** Asks a broker to copy one of its cancellation markers to a partner. */
export interface PendingMarker {
  readonly partner: BrokerId;
  readonly id: string;
  readonly destination: Destination;
}

const pendingMarkerSchema = /* @__PURE__ */ onFirstUse(() =>
  z.object({ partner: idSchema<BrokerId>(), id: z.string().max(64), destination: z.string() }),
);

/** Encodes the request for the ingress queue, and for the queue of pending copies. */
export function encodePendingMarker({ partner, id, destination }: PendingMarker): WireMessage {
  return {
    body: toXmlSafeJson({ partner, id, destination: toDestinationKey(destination) }),
    attributes: { [markerAttribute]: toTextAttribute("cancellation") },
  };
}

/**
 * Returns `undefined` for any other record. No client names a composite, whose key could exceed
 * DynamoDB's limit and fail the shared read of a whole batch.
 */
export function decodePendingMarker(wire: WireMessage): PendingMarker | undefined {
  if (!isMarked(wire) || readTextAttribute(wire.attributes, markerAttribute) !== "cancellation")
    return undefined;
  const fields = pendingMarkerSchema().safeParse(parseJson(wire.body)).data;
  if (!fields || fields.destination.includes(",")) return undefined;
  const destination = parseDestination(fields.destination);
  return "fault" in destination ? undefined : { ...fields, destination };
}

/**
 * A peer's message can have the marker too, and return to the ingress queue with its header. Other
 * attributes prove nothing, because an instrumented SDK adds its own to every send.
 */
function isMarked({ attributes }: WireMessage): boolean {
  return markerAttribute in attributes && !Object.keys(attributes).some(isRoutingAttribute);
}

function isRoutingAttribute(name: string): boolean {
  if (name === markerAttribute) return false;
  return name === destinationAttribute || name.startsWith(headerAttribute);
}
